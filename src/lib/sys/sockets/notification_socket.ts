import type { Bytes } from "../../../base/mod.ts";
import {
  BPF_JMP_JEQ_K,
  BPF_LD_W_ABS,
  BPF_RET_K,
  NETLINK_ADD_MEMBERSHIP,
  NETLINK_LISTEN_ALL_NSID,
  SOL_NETLINK,
} from "../constants.ts";
import { closeDescriptor } from "../descriptor.ts";
import { isErrno } from "../errors.ts";
import { receiveDatagrams } from "./netlink_receiver.ts";
import { type NetlinkSocketOptions, openNetlinkDescriptor } from "./netlink_socket.ts";
import { setSocketOption } from "./socket_options.ts";
import { attachFilter } from "./socket_filter.ts";

/** The notifications to receive. */
export interface SubscriptionOptions extends NetlinkSocketOptions {
  /** Numbers of multicast groups: `RTNLGRP_…`, `XFRMNLGRP_…`. */
  readonly groups: readonly number[];
  /**
   * `all`: also the notifications of all other namespaces that have an nsid in the socket's own
   * (`RTM_NEWNSID` assigns one).
   */
  readonly namespaces: "own" | "all";
  /**
   * Port ID of a socket whose own changes are left out. The kernel filters them by the port ID in the
   * message's header, which some notifications do not have.
   */
  readonly notCausedBy?: number;
}

/** Callbacks for notifications. */
export interface NotificationListener {
  /**
   * A datagram was received.
   *
   * @param datagram one or more netlink messages
   * @param nsid id of the namespace that it is about; null for the socket's own, unless that has an nsid in
   *   itself
   */
  onDatagram(datagram: Uint8Array, nsid: number | null): void;
  /** Notifications were lost: the listener has to read the state again. */
  onOverrun(): void;
}

/** A datagram of a {@linkcode NotificationSocket}, or the loss of some. */
export type SocketNotification =
  | { readonly kind: "datagram"; readonly datagram: Bytes; readonly nsid: number | null }
  | { readonly kind: "overrun" };

const OVERRUN: SocketNotification = { kind: "overrun" };

/** A netlink socket in multicast groups. */
export class NotificationSocket {
  readonly fd: number;

  /** @throws {SyscallError} */
  constructor(options: SubscriptionOptions) {
    this.fd = openNetlinkDescriptor(options);
    try {
      if (options.namespaces === "all") {
        setSocketOption(
          this.fd,
          SOL_NETLINK,
          NETLINK_LISTEN_ALL_NSID,
          1,
          "NETLINK_LISTEN_ALL_NSID",
        );
      }
      // Before joining the first group, so that no unfiltered message arrives.
      if (options.notCausedBy !== undefined) leaveOut(this.fd, options.notCausedBy);
      for (const group of options.groups) {
        setSocketOption(
          this.fd,
          SOL_NETLINK,
          NETLINK_ADD_MEMBERSHIP,
          group,
          `NETLINK_ADD_MEMBERSHIP of group ${group}`,
        );
      }
    } catch (error) {
      closeDescriptor(this.fd);
      throw error;
    }
  }

  /** Up to 16 queued notifications, oldest first; none when the queue is empty. @throws {SyscallError} */
  receive(): readonly SocketNotification[] {
    try {
      return receiveDatagrams(this.fd).map(({ bytes, length, nsid }) =>
        // A truncated datagram counts as lost.
        length > bytes.length ? OVERRUN : { kind: "datagram", datagram: bytes, nsid }
      );
    } catch (error) {
      if (isErrno(error, "ENOBUFS")) return [OVERRUN];
      throw error;
    }
  }
}

/** Filters out messages that have this port ID in their header (`nlmsg_pid`, the u32 at 12). */
function leaveOut(fd: number, portId: number): void {
  attachFilter(fd, [
    { code: BPF_LD_W_ABS, otherwise: 0, operand: 12 },
    { code: BPF_JMP_JEQ_K, otherwise: 1, operand: networkOrder(portId) },
    { code: BPF_RET_K, otherwise: 0, operand: 0 },
    { code: BPF_RET_K, otherwise: 0, operand: 0xffffffff },
  ]);
}

/** BPF loads numbers in network order, but the header is in host order. */
function networkOrder(value: number): number {
  const view = new DataView(new ArrayBuffer(4));
  view.setUint32(0, value, true);
  return view.getUint32(0);
}
