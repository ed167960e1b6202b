/**
 * How the frames look that hosts send each other on a network. `check/frame.ts` and `check/echo.ts` have their formats.
 *
 * Their sources are group addresses. A bridge drops each frame with such a source before all other checks (`br_handle_frame`), but a
 * VXLAN device does not check it. So such a frame never reaches a workload, though it is addressed to one. And no workload can
 * send one to a different host.
 */
import type { MacText } from "../../base/mod.ts";

/** Source of every probe. */
export const PROBE_SOURCE: MacText = "07:41:47:50:00:00";

/** IEEE Std 802 local experimental EtherType 2. */
export const ECHO_ETHER_TYPE = 0x88b6;

/** A `notice` is for the peer's agent, and is not sent back. */
export type EchoKind = "request" | "reply" | "notice";

/** The source of an echo frame tells its kind. */
export const ECHO_SOURCES: Readonly<Record<EchoKind, MacText>> = {
  request: "07:41:47:50:00:01",
  reply: "07:41:47:50:00:02",
  notice: "07:41:47:50:00:03",
};

/** Where an echo frame has the MAC address of an endpoint on the host that has sent it. */
export const ECHO_SENDER_AT: Readonly<Record<EchoKind, number>> = {
  request: 14,
  reply: 20,
  notice: 14,
};
