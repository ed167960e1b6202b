/** What a link does to packets outside netfilter: queueing disciplines and filters of tc, and XDP. Read only. */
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

/** A queueing discipline, or a filter. */
export interface TcObject {
  /** Ifindex of its link. */
  readonly index: number;
  /** As `tc` calls it: `netem`, `clsact`, `u32`, `bpf`. */
  readonly kind: string;
}

/** Asks for the queueing disciplines of all links. */
export function dumpQdiscs(): Dump<TcObject> {
  return dumpOf("queueing disciplines", c.RTM_GETQDISC, 0, 0);
}

/** Asks for the filters at one place of a link. The discipline `ingress` gives its filters for `egress`, too. */
export function dumpTcFilters(index: number, at: "ingress" | "egress" | "root"): Dump<TcObject> {
  const parents = {
    ingress: c.TC_H_MAJ_MASK + c.TC_H_MIN_INGRESS,
    egress: c.TC_H_MAJ_MASK + c.TC_H_MIN_EGRESS,
    root: 0,
  };
  return dumpOf(`${at} filters of link ${index}`, c.RTM_GETTFILTER, index, parents[at]);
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
    payload: new Uint8Array(Uint32Array.of(0, index, 0, parent, 0).buffer),
    decode: ({ payload }) => {
      const index = headView(payload, TCMSG_BYTES, "tcmsg").getInt32(4, true);
      const kind = seek(new AttributeReader(payload, TCMSG_BYTES), c.TCA_KIND)?.string();
      return kind === undefined ? null : { index, kind };
    },
  };
}

function seek(reader: AttributeReader, type: number): AttributeReader | null {
  while (reader.next()) if (reader.type === type) return reader;
  return null;
}
