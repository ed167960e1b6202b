import { AF_INET, SOCK_CLOEXEC, SOCK_DGRAM } from "../constants.ts";
import { closeDescriptor } from "../descriptor.ts";
import { check } from "../errors.ts";
import { libc } from "../libc.ts";
import { DatagramBatch } from "./datagram_batch.ts";
import { encodeAddress } from "./inet_socket.ts";

/** Sends UDP datagrams to a port of this host, many with one system call. */
export class LoopbackSender {
  readonly #fd: number;
  readonly #batch = new DatagramBatch("none");

  /** Opens its socket. @throws {SyscallError} */
  constructor(port: number) {
    this.#fd = check(libc.socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0), "socket", "inet");
    try {
      const address = encodeAddress("127.0.0.1", port);
      check(libc.connect(this.#fd, address, address.length), "connect", `127.0.0.1:${port}`);
    } catch (error) {
      closeDescriptor(this.#fd);
      throw error;
    }
  }

  /** Sends each body behind the same head. What the kernel refuses is dropped. */
  send(head: Uint8Array, bodies: readonly Uint8Array[]): void {
    for (const body of bodies) this.#batch.queueParts(this.#fd, head, body);
    this.#batch.flush(this.#fd);
  }

  /** Call it once. */
  close(): void {
    closeDescriptor(this.#fd);
  }
}
