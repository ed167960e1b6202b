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

/** The sockets of the search for paths in one family: at the carrier's port, and at the spare ones. */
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
