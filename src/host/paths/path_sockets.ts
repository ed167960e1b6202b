import { type IpFamily, parseSocketAddress } from "../../base/mod.ts";
import type { Host } from "../../kernel/mod.ts";
import { DATAGRAM_MAGIC, familyOfPlace, sparePortOf, type UdpFlow } from "../../lib/paths/mod.ts";
import type { SharedPortChannel, Watcher } from "../../lib/sys/mod.ts";
import { CARRIER_PORT } from "../../protocol/mod.ts";

/** Maximum length of a packet at the carrier's port, where the statements of peers come, too. */
const MAX_STATEMENT_BYTES = 65_535;

/** Ports of {@linkcode PathSockets}. */
export interface PathSocketsOptions {
  readonly host: Pick<Host, "holdPort">;
  readonly watcher: Pick<Watcher, "openSharedPort">;
  /** The flow's source is the spare port, or else the address at which the datagram has arrived. */
  readonly onDatagram: (datagram: Uint8Array, flow: UdpFlow) => void;
}

/**
 * The sockets for path discovery in one family: on the outer tunnel's port, and on the spare ports.
 *
 * They are raw sockets, because the outer tunnel owns the port. The kernel clones each arriving UDP packet for such a socket
 * before it runs the socket's filter. An nftables rule could redirect the probes to an ordinary UDP socket instead, and save
 * about a twentieth of the instructions. We have no such rule, for three reasons:
 *
 * - Every arriving packet would visit one more chain.
 * - Paths would depend on a table that other programs can flush.
 * - While the agent is stopped, its host would answer each probe with an ICMP error.
 */
export class PathSockets {
  readonly #options: PathSocketsOptions;
  readonly #family: IpFamily;
  readonly #channels = new Map<number, SharedPortChannel>();

  /** Opens the carrier's port. @throws {SyscallError} */
  constructor(family: IpFamily, options: PathSocketsOptions) {
    this.#options = options;
    this.#family = family;
    this.#channels.set(CARRIER_PORT, this.#share(CARRIER_PORT));
  }

  /** Does nothing for a flow of the other family, or of a port that is not open. */
  send(datagram: Uint8Array, flow: UdpFlow): void {
    if (familyOfPlace(flow.place) !== this.#family) return;
    const from = typeof flow.source === "string" ? flow.source : undefined;
    this.#channels.get(sparePortOf(flow) ?? CARRIER_PORT)
      ?.send(datagram, parseSocketAddress(flow.place), from);
  }

  /**
   * Opens a spare port. It is held, so that no program gets it and the kernel answers with no ICMP error.
   *
   * @returns false if a different program has it
   * @throws {SyscallError}
   */
  open(port: number): boolean {
    if (this.#channels.has(port)) return true;
    const hostAddress = this.#family === 4 ? null : "::";
    const held = this.#options.host.holdPort({ protocol: "udp", hostAddress, hostPort: port });
    if (typeof held === "string") return false;
    using opened = new DisposableStack();
    opened.defer(() => held.close());
    const { send, close } = this.#share(port);
    opened.defer(close);
    const kept = opened.move();
    this.#channels.set(port, { send, close: () => kept.dispose() });
    return true;
  }

  closePort(port: number): void {
    this.#channels.get(port)?.close();
    this.#channels.delete(port);
  }

  close(): void {
    for (const port of [...this.#channels.keys()]) this.closePort(port);
  }

  #share(port: number): SharedPortChannel {
    const { watcher, onDatagram } = this.#options;
    return watcher.openSharedPort(
      {
        namespace: null,
        family: this.#family,
        port,
        magic: DATAGRAM_MAGIC,
        ...(port === CARRIER_PORT && { maxPacketBytes: MAX_STATEMENT_BYTES }),
      },
      (datagram, from, to) =>
        onDatagram(datagram, { place: from.address, source: port === CARRIER_PORT ? to : port }),
    );
  }
}
