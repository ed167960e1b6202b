import { IpAddress } from "../../base/mod.ts";
import { ClientSocket, type NetworkNamespace, SyscallError } from "../../lib/sys/mod.ts";
import type { TracedConnection, TraceProbe } from "../../model/mod.ts";
import { firstSequenceOf } from "./packets.ts";

/**
 * A connection from a port that the source's kernel chooses. It sends no data, and a FIN at once. The acknowledgement of that
 * FIN proves that the server has the last packet of the handshake. For UDP, it only takes a port.
 */
export class TrialConnection {
  #socket: ClientSocket | null = null;
  #stage: TracedConnection["stage"] = "unsent";
  #error: string | null = null;

  constructor(namespace: NetworkNamespace, probe: TraceProbe) {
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

  /** Takes the next step, if the server has answered. */
  advance(): TracedConnection {
    const socket = this.#socket;
    if (socket !== null && this.#error === null && this.#stage !== "served") {
      this.#noting(() => {
        const state = socket.tcpState();
        if (state === "established") {
          this.#stage = "established";
          socket.finish();
        } else if (state === "fin-wait-2") this.#stage = "acknowledged";
        if (socket.receive() !== null) this.#stage = "served";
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
