/**
 * Tests the two transports of encrypted traffic without any keys: ESP within a site, and the UDP port between sites.
 *
 * A probe has a 4-byte marker, 4 random bytes, the payload, and one byte that tells a request from a reply. In ESP, the
 * first two are the SPI and the sequence number.
 */
import {
  type Bytes,
  type Cancel,
  type Clock,
  concatBytes,
  equalBytes,
  type IpAddress,
  type IpFamily,
  pause,
  type Random,
  scheduleTimeout,
  type SocketAddress,
  socketAddress,
} from "../../base/mod.ts";
import type { ProbedTransport, TransportResult } from "../../model/mod.ts";
import { probeAddress } from "./address_probe.ts";

/** No SA has this SPI (RFC 4303, section 2.1), and no VXLAN header begins with it (RFC 7348, section 5). */
const MARKER = 255;
const PAYLOAD_AT = 8;
const [REQUEST, REPLY] = [1, 2];

/** When a request is repeated. */
const RESEND_AFTER_MS = [100, 250, 450, 700];
/** How long to wait for a reply. */
const TIMEOUT_MS = 1_000;
/** How long to wait for the control probe. */
const CONTROL_TIMEOUT_MS = 1_200;
/** How long a reply may lag behind that of the control probe, which a different thread receives. */
const CONTROL_LAG_MS = 100;

/** Receives a packet with its source, and its destination address if that is known. */
export type ProbeListener = (packet: Bytes, from: SocketAddress, to?: string) => void;

/** An open socket. */
export interface ProbeChannel {
  /** Returns false if the packet could not be sent. */
  send(packet: Uint8Array, to: SocketAddress, from?: string): boolean;
  /** Closes the socket. */
  close(): void;
}

/** Opens raw sockets, which receive only what the host's firewall has let in. */
export interface ProbeSockets {
  /** Receives the ESP packets with this SPI. */
  openEsp(selector: { address: IpAddress; spi: number }, listener: ProbeListener): ProbeChannel;
  /** Receives the datagrams that begin with `magic`, whoever holds the port. */
  openSharedPort(
    port: { namespace: null; family: IpFamily; port: number; magic: number },
    listener: ProbeListener,
  ): ProbeChannel;
}

/** This host's end of a probe. */
export interface TransportEnd {
  /** What to test. */
  readonly transport: ProbedTransport;
  /** An address of this host. */
  readonly source: IpAddress;
  /** Random bytes that both ends know. */
  readonly payload: Uint8Array;
}

/** What {@linkcode TransportProbes} needs. */
export interface TransportProbesOptions {
  /** The sockets. */
  readonly sockets: ProbeSockets;
  /** The UDP port between sites. */
  readonly udpPort: number;
  /** Time. */
  readonly clock: Clock;
  /** Randomness. */
  readonly random: Random;
}

/** Sends and answers the probes. */
export class TransportProbes {
  readonly #options: TransportProbesOptions;
  readonly #answering = new Set<Cancel>();
  #espReceived = 0;

  /** Opens nothing yet. */
  constructor(options: TransportProbesOptions) {
    this.#options = options;
  }

  /** Number of ESP probes and replies that have arrived. The kernel has counted them as packets without a key. */
  get espReceived(): number {
    return this.#espReceived;
  }

  /** Replies to requests with this payload until cancelled, or until the time is over. @throws if the socket cannot be opened */
  answer(end: TransportEnd, durationMs?: number): Cancel {
    const channel = this.#open(end, REQUEST, (from, to) => {
      channel.send(this.#encode(end, REPLY), from, to);
    });
    const stop = (): void => {
      this.#answering.delete(stop);
      cancel?.();
      channel.close();
    };
    const cancel = durationMs === undefined ? null : this.#options.clock.schedule(durationMs, stop);
    this.#answering.add(stop);
    return stop;
  }

  /** Stops answering. */
  close(): void {
    for (const stop of this.#answering) stop();
  }

  /**
   * Probes a host that is answering.
   *
   * @param controlPort a UDP port at which that host echoes the payload. Silence then counts as `blocked` only if a
   * later datagram is echoed, so a stalled host is not mistaken for a firewall
   * @throws if the socket cannot be opened
   */
  async probe(
    end: TransportEnd,
    address: IpAddress,
    controlPort?: number,
  ): Promise<TransportResult> {
    const { clock, udpPort } = this.#options;
    const { transport, source, payload } = end;
    const ended = Promise.withResolvers<void>();
    let hasPassed = false;
    const channel = this.#open(end, REPLY, () => {
      hasPassed = true;
      ended.resolve();
    });
    const peer = socketAddress(`${address}`, transport === "udp" ? udpPort : 0);
    const send = (): void => void channel.send(this.#encode(end, REQUEST), peer, `${source}`);
    const cancels = [
      ...RESEND_AFTER_MS.map((delayMs) => clock.schedule(delayMs, send)),
      scheduleTimeout(clock, TIMEOUT_MS, ended.resolve),
    ];
    try {
      send();
      await ended.promise;
      if (hasPassed) return "passed";
      if (controlPort === undefined) return "blocked";
      const control = { source, address, payload, clock, port: controlPort };
      const echo = await probeAddress({ ...control, patienceMs: CONTROL_TIMEOUT_MS });
      await pause(clock, CONTROL_LAG_MS);
      if (hasPassed) return "passed";
      return echo === "answered" ? "blocked" : "unknown";
    } finally {
      for (const cancel of cancels) cancel();
      channel.close();
    }
  }

  #open(
    { transport, source, payload }: TransportEnd,
    kind: number,
    onProbe: (from: SocketAddress, to?: string) => void,
  ): ProbeChannel {
    const { sockets, udpPort: port } = this.#options;
    const expected = concatBytes(payload, Uint8Array.of(kind));
    const listener: ProbeListener = (packet, from, to) => {
      if (!equalBytes(packet.subarray(PAYLOAD_AT), expected)) return;
      if (transport === "esp") this.#espReceived++;
      onProbe(from, to);
    };
    return transport === "esp"
      ? sockets.openEsp({ address: source, spi: MARKER }, listener)
      : sockets.openSharedPort(
        { namespace: null, family: source.family, port, magic: MARKER },
        listener,
      );
  }

  #encode({ payload }: TransportEnd, kind: number): Bytes {
    const marker = Uint8Array.of(0, 0, 0, MARKER);
    return concatBytes(marker, this.#options.random.bytes(4), payload, Uint8Array.of(kind));
  }
}
