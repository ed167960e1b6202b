import { type Clock, IpAddress } from "../../base/mod.ts";
import { ClientSocket, type NetworkNamespace, SyscallError } from "../../lib/sys/mod.ts";
import type { TracedConnection, TraceProbe } from "../../model/mod.ts";
import { firstSequenceOf } from "./packets.ts";

/** How long the FIN waits, so that a server that turns the client away closes first. */
const LISTEN_MS = 30;
/** How errors begin in the protocols of Redis, POP3, SMTP, FTP, HTTP and MySQL. */
const REFUSAL = /^(-|[45]\d\d[ -]|HTTP\/\S+ [45]|[^]{4}\xff)/;

/**
 * A connection from a port that the source's kernel chooses. It sends no data, and soon a FIN. The acknowledgement of that
 * FIN proves that the server has the last packet of the handshake. For UDP, it only takes a port.
 */
export class TrialConnection {
  #socket: ClientSocket | null = null;
  #stage: TracedConnection["stage"] = "unsent";
  #error: string | null = null;
  readonly #clock: Pick<Clock, "monotonicMs">;
  #openedAtMs: number | null = null;
  #hasFinished = false;
  /** The first bytes of the server. */
  #said = "";
  #isTurnedAway = false;

  constructor(namespace: NetworkNamespace, probe: TraceProbe, clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
    const to = { address: IpAddress.parse(probe.destination), port: probe.port };
    this.#noting(() => {
      if (probe.protocol !== "tcp") {
        return new ClientSocket(namespace, { ...to, protocol: "udp" }).close();
      }
      this.#socket = new ClientSocket(namespace, {
        ...to,
        protocol: "tcp",
        firstSequence: firstSequenceOf(probe),
      });
      this.#stage = "sent";
    });
  }

  /** Whether the server has closed before this side, with an error or without a word. */
  get isTurnedAway(): boolean {
    return this.#isTurnedAway;
  }

  /** Takes the next step, if the server has answered. */
  advance(): TracedConnection {
    const socket = this.#socket;
    if (socket !== null && this.#error === null && this.#stage !== "served") {
      this.#noting(() => {
        const state = socket.tcpState();
        if (state === "established") this.#stage = "established";
        else if (state === "fin-wait-2") this.#stage = "acknowledged";
        let bytes = socket.receive();
        if (bytes !== null && bytes.length > 0) {
          this.#said ||= String.fromCharCode(...bytes.subarray(0, 16));
          bytes = socket.receive();
        }
        const isClosed = bytes?.length === 0;
        if (isClosed && !this.#hasFinished) {
          this.#isTurnedAway = this.#said === "" || REFUSAL.test(this.#said);
        }
        const nowMs = this.#clock.monotonicMs();
        if (state === "established" && nowMs - (this.#openedAtMs ??= nowMs) >= LISTEN_MS) {
          socket.finish();
          this.#hasFinished = true;
        }
        if (isClosed || (this.#said !== "" && this.#hasFinished)) this.#stage = "served";
      });
    }
    return { stage: this.#stage, error: this.#error };
  }

  close(): void {
    if (this.#stage === "established") this.#socket?.abort();
    else this.#socket?.close();
  }

  #noting(action: () => void): void {
    try {
      action();
    } catch (error) {
      if (!(error instanceof SyscallError)) throw error;
      this.#error = error.errnoName;
    }
  }
}
