/** What a link does to packets outside netfilter: queueing disciplines and filters of tc, and XDP. Read only. */
import type { Bytes } from "../../../base/mod.ts";
import { AttributeReader, headView } from "../attribute_reader.ts";
import { NLM_F_DUMP, NLM_F_REQUEST } from "../constants.ts";
import type { Message } from "../message.ts";
import type { Dump, Query } from "../request.ts";
import * as c from "./constants.ts";
import { IFINFOMSG_BYTES } from "./ifinfomsg.ts";
import { getLink } from "./link.ts";

/**
 * `struct tcmsg`:
 *
 * | offset | bytes | field          |
 * |--------|-------|----------------|
 * | 0      | 1     | address family |
 * | 4      | 4     | ifindex        |
 * | 8      | 4     | handle         |
 * | 12     | 4     | parent         |
 * | 16     | 4     | info           |
 */
const TCMSG_BYTES = 20;

/** The attribute `TCA_ACT_KIND` with the text "mirred", at a multiple of four bytes, in hex. */
const MIRRED = /^(?:.{8})*?0b0001006d697272656400/;

/** A queueing discipline, or a filter. */
export interface TcObject {
  /** Ifindex of its link. */
  readonly index: number;
  /** As `tc` calls it: `netem`, `clsact`, `u32`, `bpf`. */
  readonly kind: string;
  /** Of a filter: its place among those of its link. */
  readonly priority: number;
  /** Only of a filter of classic BPF. */
  readonly program?: Uint8Array;
  /** Only of a filter with the action `mirred`, which redirects or copies packets to a different link. */
  readonly isMirred?: true;
}

/** The places of a link that can have filters. */
export const TC_PARENTS = {
  ingress: c.TC_H_MAJ_MASK + c.TC_H_MIN_INGRESS,
  egress: c.TC_H_MAJ_MASK + c.TC_H_MIN_EGRESS,
  root: 0,
} as const;

/** Absent fields are 0. */
export function encodeTcmsg(
  { index = 0, handle = 0, parent = 0, info = 0 }: Partial<
    Record<"index" | "handle" | "parent" | "info", number>
  >,
): Bytes {
  return new Uint8Array(Uint32Array.of(0, index, handle, parent, info).buffer);
}

/** Asks for the queueing disciplines of all links. */
export function dumpQdiscs(): Dump<TcObject> {
  return dumpOf("queueing disciplines", c.RTM_GETQDISC, 0, 0);
}

/** Asks for the filters at one place of a link. The discipline `ingress` gives its filters for `egress`, too. */
export function dumpTcFilters(index: number, at: "ingress" | "egress" | "root"): Dump<TcObject> {
  return dumpOf(`${at} filters of link ${index}`, c.RTM_GETTFILTER, index, TC_PARENTS[at]);
}

/** Asks whether a link has a program of XDP. */
export function getHasXdp(index: number): Query<boolean> {
  const decode = ({ payload }: Message): boolean => {
    const xdp = seek(new AttributeReader(payload, IFINFOMSG_BYTES), c.IFLA_XDP)?.nest();
    return xdp !== undefined && (seek(xdp, c.IFLA_XDP_ATTACHED)?.u8() ?? 0) !== 0;
  };
  return { ...getLink(index), decode };
}

function dumpOf(what: string, type: number, index: number, parent: number): Dump<TcObject> {
  return {
    answer: "many",
    describe: () => `dump ${what}`,
    type,
    flags: NLM_F_REQUEST | NLM_F_DUMP,
    payload: encodeTcmsg({ index, parent }),
    decode: ({ payload }) => {
      const head = headView(payload, TCMSG_BYTES, "tcmsg");
      const attribute = (type: number) => seek(new AttributeReader(payload, TCMSG_BYTES), type);
      const kind = attribute(c.TCA_KIND)?.string();
      if (kind === undefined) return null;
      const options = kind === "bpf" ? attribute(c.TCA_OPTIONS)?.nest() : undefined;
      const program = options && seek(options, c.TCA_BPF_OPS)?.bytes().slice();
      const [index, priority] = [head.getInt32(4, true), head.getUint16(18, true)];
      // Each kind of filter nests its actions under a different attribute, but all name them in the same way.
      const isMirred = MIRRED.test(attribute(c.TCA_OPTIONS)?.bytes().toHex() ?? "");
      return { index, kind, priority, ...(program && { program }), ...(isMirred && { isMirred }) };
    },
  };
}

function seek(reader: AttributeReader, type: number): AttributeReader | null {
  while (reader.next()) if (reader.type === type) return reader;
  return null;
}
