import { createSocket, type Socket } from "node:dgram";
import { equalBytes, hostOf, IpAddress, messageOf } from "../../base/mod.ts";
import { answerToProbe } from "../../lib/probe/mod.ts";
import type { NodeFacts } from "../../model/mod.ts";
import { JoinError } from "../../protocol/trust/mod.ts";

/**
 * Echoes the manager's probe, which proves to the manager that it can reach this host's addresses. A host
 * that is joining has no overlay network yet, so the port is free.
 */
export class ProbeResponder {
  readonly #sockets: readonly Socket[];

  private constructor(sockets: readonly Socket[]) {
    this.#sockets = sockets;
  }

  /**
   * Answers only datagrams that equal `probe`.
   *
   * @throws {JoinError} `port-busy` or `not-our-address`
   */
  static async start(facts: NodeFacts, port: number, probe: Uint8Array): Promise<ProbeResponder> {
    const { controlAddress, vtepAddress } = facts;
    const sockets: Socket[] = [];
    const responder = new ProbeResponder(sockets);
    for (const text of new Set([hostOf(controlAddress), vtepAddress])) {
      const socket = createSocket(IpAddress.parse(text).family === 4 ? "udp4" : "udp6");
      sockets.push(socket);
      socket.on("message", (message: Uint8Array, sender) => {
        if (!equalBytes(message, probe)) return;
        socket.send(answerToProbe(message, sender.address), sender.port, sender.address, () => {});
      });
      try {
        await bind(socket, port, text);
      } catch (cause) {
        responder.close();
        if (isErrno(cause, "EADDRNOTAVAIL")) {
          throw new JoinError(
            "not-our-address",
            `${text} is not an address of this host. Pass a local address to --advertise ` +
              "or --vtep",
            { cause },
          );
        }
        const reason = messageOf(cause);
        throw new JoinError(
          "port-busy",
          `UDP port ${port} at ${text} is needed for overlay networks and cannot be used: ${reason}`,
          { cause },
        );
      }
    }
    return responder;
  }

  /** Stops answering. */
  close(): void {
    for (const socket of this.#sockets) socket.close();
  }
}

function bind(socket: Socket, port: number, address: string): Promise<void> {
  return new Promise((resolve, reject) => {
    // Keep this listener: an unhandled `error` would end the process. The manager reports a missing answer.
    socket.on("error", reject);
    socket.bind(port, address, resolve);
  });
}

function isErrno(error: unknown, code: string): boolean {
  return error instanceof Error && "code" in error && error.code === code;
}
