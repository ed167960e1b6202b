import { AttributeWriter, checkRange, putU32 } from "../attribute_writer.ts";
import { NLM_F_ACK, NLM_F_DUMP, NLM_F_REQUEST } from "../constants.ts";
import { DecodeError } from "../errors.ts";
import type { ComparableDump, Query, Request } from "../request.ts";
import * as c from "./constants.ts";
import { type Lifetimes, putLifetimes } from "./lifetime.ts";
import { type Mark, writeMark } from "./mark.ts";
import {
  blankPolicyUse,
  decodePolicy,
  type Policy,
  type PolicyAction,
  type PolicyDirection,
  USERPOLICY_INFO_BYTES,
} from "./policy_message.ts";
import { describeSelector, putSelector, type Selector, SELECTOR_BYTES } from "./selector.ts";
import { encodeTemplates, type NewTemplate } from "./template.ts";

/** A policy to make. */
export interface NewPolicy {
  /** Whether it is for packets that this host receives, sends or forwards. */
  readonly direction: PolicyDirection;
  /** Which of these packets it is for. */
  readonly selector: Selector;
  /** Among the policies that match a packet, the one with the lowest priority is used. */
  readonly priority: number;
  /** Whether the packet passes, as the templates say, or is dropped. */
  readonly action: PolicyAction;
  /** The SAs that must encapsulate a packet, the innermost first. Without any, it passes as it is. */
  readonly templates?: readonly NewTemplate[];
  /**
   * The policy is also for ICMP errors about such packets (`XFRM_POLICY_ICMP`). They quote the packet, and
   * would otherwise leave in the clear.
   */
  readonly icmp?: boolean;
  /** A socket may have a policy of its own instead (`XFRM_POLICY_LOCALOK`). */
  readonly localOk?: boolean;
  /** The kernel's id of the policy; by default the kernel chooses it. Its lowest 3 bits are the direction. */
  readonly index?: number;
  /** The policy is only for packets with this mark. */
  readonly mark?: Mark | null;
  /** Its limits; by default none. */
  readonly lifetimes?: Partial<Lifetimes>;
}

/** Identifies a policy by its selector or by its index. A decoded {@linkcode Policy} can be used too. */
export type PolicyId =
  & { readonly direction: PolicyDirection; readonly mark?: Mark | null }
  & ({ readonly selector: Selector } | { readonly index: number });

const DIRECTIONS: Readonly<Record<PolicyDirection, number>> = {
  in: c.XFRM_POLICY_IN,
  out: c.XFRM_POLICY_OUT,
  fwd: c.XFRM_POLICY_FWD,
};

/**
 * Makes a policy; `EEXIST` when there is one with the same direction, selector and mark.
 *
 * @throws {RangeError}
 */
export function addPolicy(policy: NewPolicy): Request {
  return makePolicy("add", c.XFRM_MSG_NEWPOLICY, policy);
}

/**
 * Makes a policy, and replaces an existing one with the same direction, selector and mark. The kernel does it
 * in one step, so that every packet finds a policy.
 *
 * @throws {RangeError}
 */
export function replacePolicy(policy: NewPolicy): Request {
  return makePolicy("replace", c.XFRM_MSG_UPDPOLICY, policy);
}

function makePolicy(verb: string, type: number, policy: NewPolicy): Request {
  const { direction, selector, priority, action, templates = [], mark } = policy;
  checkRange("priority", priority, 0, 0xffffffff);
  const head = new Uint8Array(USERPOLICY_INFO_BYTES);
  putSelector(head, 0, selector);
  putLifetimes(head, SELECTOR_BYTES, policy.lifetimes ?? {});
  putU32(head, 152, priority);
  putPolicyIndex(head, 156, policy.index);
  head[160] = DIRECTIONS[direction];
  head[161] = action === "allow" ? c.XFRM_POLICY_ALLOW : c.XFRM_POLICY_BLOCK;
  head[162] = (policy.icmp === true ? c.XFRM_POLICY_ICMP : 0) |
    (policy.localOk === true ? c.XFRM_POLICY_LOCALOK : 0);
  // Room for one template and a mark, each with its header.
  const writer = new AttributeWriter(head, 68 + 12);
  if (templates.length > 0) writer.bytes(c.XFRMA_TMPL, encodeTemplates(templates));
  writeMark(writer, mark);
  return {
    describe: () => `${verb} ${direction} policy for ${describeSelector(selector)}`,
    type,
    flags: NLM_F_REQUEST | NLM_F_ACK,
    payload: writer.finish(),
  };
}

function putPolicyIndex(bytes: Uint8Array, offset: number, index: number | undefined): void {
  if (index === undefined) return;
  checkRange("index of a policy", index, 1, 0xffffffff);
  putU32(bytes, offset, index);
}

/**
 * Deletes a policy; `ENOENT` when there is none.
 *
 * @throws {RangeError}
 */
export function deletePolicy(id: PolicyId): Request {
  return {
    describe: () => `delete ${describePolicy(id)}`,
    type: c.XFRM_MSG_DELPOLICY,
    flags: NLM_F_REQUEST | NLM_F_ACK,
    payload: encodePolicyId(id),
  };
}

/**
 * Asks for one policy; `ENOENT` when there is none.
 *
 * @throws {RangeError}
 */
export function getPolicy(id: PolicyId): Query<Policy> {
  return {
    answer: "one",
    describe: () => `get ${describePolicy(id)}`,
    type: c.XFRM_MSG_GETPOLICY,
    flags: NLM_F_REQUEST,
    payload: encodePolicyId(id),
    decode(message) {
      const policy = decodePolicy(message.payload);
      if (policy === null) {
        throw new DecodeError(`The reply to get ${describePolicy(id)} is not a policy`);
      }
      return policy;
    },
  };
}

/** Asks for all policies of the namespace, except those of single sockets. */
export function dumpPolicies(): ComparableDump<Policy> {
  return {
    answer: "many",
    describe: () => "dump policies",
    type: c.XFRM_MSG_GETPOLICY,
    flags: NLM_F_REQUEST | NLM_F_DUMP,
    payload: new Uint8Array(),
    decode: (message) => decodePolicy(message.payload),
    blank: blankPolicyUse,
  };
}

/** `struct xfrm_userpolicy_id`: selector (56 bytes), index (u32), direction (u8), padding. */
export const USERPOLICY_ID_BYTES = 64;

function encodePolicyId(id: PolicyId): Uint8Array {
  const head = new Uint8Array(USERPOLICY_ID_BYTES);
  // The kernel prefers an index to the selector. A decoded policy has both, so send only one.
  if ("selector" in id) putSelector(head, 0, id.selector);
  else putPolicyIndex(head, SELECTOR_BYTES, id.index);
  head[SELECTOR_BYTES + 4] = DIRECTIONS[id.direction];
  const writer = new AttributeWriter(head);
  writeMark(writer, id.mark);
  return writer.finish();
}

function describePolicy(id: PolicyId): string {
  const which = "selector" in id
    ? `for ${describeSelector(id.selector)}`
    : `with index ${id.index}`;
  return `${id.direction} policy ${which}`;
}
