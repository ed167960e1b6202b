import { AttributeReader, headView } from "../attribute_reader.ts";
import { NLM_F_ACK, NLM_F_REQUEST } from "../constants.ts";
import { checkRange } from "../attribute_writer.ts";
import type { Query, Request } from "../request.ts";
import * as c from "../xfrm/constants.ts";

/** Number of policies of a namespace. */
export interface PolicyCount {
  /** For packets that are received. */
  readonly in: number;
  /** For packets that are sent. */
  readonly out: number;
  /** For packets that are forwarded. */
  readonly fwd: number;
  /** Policies of single sockets, for both directions. */
  readonly ofSockets: number;
}

/** The payload begins with flags (u32), which the kernel returns but does not read. */
const FLAGS_BYTES = 4;
const ANY_FLAGS = Uint8Array.of(0xff, 0xff, 0xff, 0xff);

/** Asks how many SAs there are, without reading them. */
export function countSas(): Query<number> {
  return {
    answer: "one",
    describe: () => "count SAs",
    type: c.XFRM_MSG_GETSADINFO,
    flags: NLM_F_REQUEST,
    payload: ANY_FLAGS,
    decode({ payload }) {
      headView(payload, FLAGS_BYTES, "flags");
      let count = 0;
      const reader = new AttributeReader(payload, FLAGS_BYTES);
      while (reader.next()) {
        if (reader.type === c.XFRMA_SAD_CNT) count = reader.u32();
      }
      return count;
    },
  };
}

/** Asks how many policies there are, without reading them. */
export function countPolicies(): Query<PolicyCount> {
  return {
    answer: "one",
    describe: () => "count policies",
    type: c.XFRM_MSG_GETSPDINFO,
    flags: NLM_F_REQUEST,
    payload: ANY_FLAGS,
    decode({ payload }) {
      headView(payload, FLAGS_BYTES, "flags");
      let count: PolicyCount = { in: 0, out: 0, fwd: 0, ofSockets: 0 };
      const reader = new AttributeReader(payload, FLAGS_BYTES);
      while (reader.next()) {
        if (reader.type === c.XFRMA_SPD_INFO) count = readPolicyCounts(reader);
      }
      return count;
    },
  };
}

/** `struct xfrmu_spdinfo`: in, out, fwd, then the same of sockets; each u32. */
function readPolicyCounts(reader: AttributeReader): PolicyCount {
  const view = headView(reader.bytes(), 24, "xfrmu_spdinfo");
  const u32 = (offset: number) => view.getUint32(offset, true);
  return { in: u32(0), out: u32(4), fwd: u32(8), ofSockets: u32(12) + u32(16) + u32(20) };
}

/**
 * Deletes all SAs of the namespace, or all of one protocol, also those of other programs. Succeeds when there
 * are none.
 *
 * @throws {RangeError}
 */
export function flushSas(protocol?: number): Request {
  if (protocol !== undefined) checkRange("protocol", protocol, 1, 255);
  return {
    describe: () => "flush SAs",
    type: c.XFRM_MSG_FLUSHSA,
    flags: NLM_F_REQUEST | NLM_F_ACK,
    // `struct xfrm_usersa_flush` is the protocol, one byte; 0 is all.
    payload: Uint8Array.of(protocol ?? 0),
  };
}

/** Deletes all policies of the namespace, also those of other programs. Succeeds when there are none. */
export function flushPolicies(): Request {
  return {
    describe: () => "flush policies",
    type: c.XFRM_MSG_FLUSHPOLICY,
    flags: NLM_F_REQUEST | NLM_F_ACK,
    payload: new Uint8Array(),
  };
}
