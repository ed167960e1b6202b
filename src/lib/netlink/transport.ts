/**
 * One netlink socket, in the network namespace where it was opened. An implementation
 *
 * - sets `NETLINK_EXT_ACK`, `NETLINK_CAP_ACK` and, for rtnetlink, `NETLINK_GET_STRICT_CHK`, so that
 *   errors say why and dumps are filtered in the kernel;
 * - passes on only datagrams whose sender is the kernel (`nl_pid` 0);
 * - gives each datagram whole: parts of a dump reach 32 KB.
 */
export interface Transport {
  /** The socket's own address (`nl_pid` after `bind`); replies carry it. */
  readonly portId: number;
  /**
   * Sends one datagram. rtnetlink and xfrm handle all requests in it before this returns, so their acks are
   * queued by then.
   */
  send(datagram: Uint8Array): void;
  /** Like {@linkcode send}, but off the thread, for requests that take the kernel long (deleting a link: 16 ms). */
  sendOffThread(datagram: Uint8Array): Promise<void>;
  /**
   * The next queued datagram, or null when none is queued (`MSG_DONTWAIT`). The caller may keep the
   * bytes.
   *
   * @throws {OverrunError} on `ENOBUFS`: datagrams were lost; those queued before can still be read
   */
  receive(): Uint8Array | null;
  /**
   * Calls `visit` for some queued datagrams without copying them: a large table has tens of MB. `visit` may change
   * the bytes, which are valid until it returns. It must not use any transport.
   *
   * @returns whether a datagram was queued
   * @throws {OverrunError} as {@linkcode receive}
   */
  visit(visit: (datagram: Uint8Array) => void): boolean;
  /** Frees the socket. */
  close(): void;
}

/**
 * The receive buffer was full (`ENOBUFS`), so the kernel dropped acks or notifications. It handled the
 * requests all the same. A caller that follows notifications has to dump again.
 */
export class OverrunError extends Error {
  /** Tells it from other errors. */
  override name = "OverrunError";

  /** To be made with the error of the system call as `cause`. */
  constructor(options?: ErrorOptions) {
    super(
      "The netlink socket lost messages (ENOBUFS): its receive buffer was full; dump the state again",
      options,
    );
  }
}
