/** Reads and changes how far conntrack believes a flow has come. */
import { AttributeReader } from "../attribute_reader.ts";
import type { AttributeWriter } from "../attribute_writer.ts";
import { NLM_F_ACK, NLM_F_REQUEST } from "../constants.ts";
import type { Message } from "../message.ts";
import { NFGENMSG_BYTES } from "../nft/nfgenmsg.ts";
import type { Dump, Request } from "../request.ts";
import * as c from "./constants.ts";
import { dumpAllFlows, type Flow, type FlowId, readTuple, writeFlowId } from "./flow.ts";

/**
 * | phase       | state in conntrack                                                       |
 * |-------------|--------------------------------------------------------------------------|
 * | `stateless` | the flow is not TCP                                                      |
 * | `opening`   | `SYN_SENT`                                                               |
 * | `open`      | any other, including those in which only the server has sent a FIN       |
 * | `closing`   | `FIN_WAIT` or `CLOSE_WAIT` after a FIN from the client, and `LAST_ACK`   |
 * | `closed`    | `TIME_WAIT` and `CLOSE`, the only states that `ct count` does not count  |
 */
export type FlowPhase = "stateless" | "opening" | "open" | "closing" | "closed";

/** A flow, with what conntrack knows about its progress. */
export interface FlowState extends Flow {
  /** How far it has come. */
  readonly phase: FlowPhase;
  /** When the entry expires, unless a packet renews it. */
  readonly timeoutSeconds: number;
  /** The source port after any translation. */
  readonly answeredToPort: number;
}

/** Asks for the flows with ports, in both families. It decodes the state only of those that `isWanted` accepts. */
export function dumpFlowStates(isWanted: (flow: Flow) => boolean): Dump<FlowState> {
  const dump = dumpAllFlows();
  return {
    ...dump,
    decode(message) {
      const flow = dump.decode(message);
      return flow !== null && isWanted(flow) ? { ...flow, ...decodeState(message) } : null;
    },
  };
}

/**
 * Moves a TCP flow to `TIME_WAIT`, as `conntrack -U --state TIME_WAIT` does. The kernel still forwards and translates its packets
 * in both directions, and each packet renews it with that state's timeout. `ENOENT` when there is no such flow.
 */
export function markFlowClosed(flow: FlowId): Request {
  return changeFlow(flow, (writer) =>
    writer.flaggedNest(c.CTA_PROTOINFO, () =>
      writer.flaggedNest(
        c.CTA_PROTOINFO_TCP,
        () => writer.u8(c.CTA_PROTOINFO_TCP_STATE, c.TCP_CONNTRACK_TIME_WAIT),
      )));
}

/** Makes a flow expire after this time, unless a packet renews it. `ENOENT` when there is no such flow. */
export function setFlowTimeout(flow: FlowId, seconds: number): Request {
  return changeFlow(flow, (writer) => writer.u32be(c.CTA_TIMEOUT, seconds));
}

function changeFlow(flow: FlowId, write: (writer: AttributeWriter) => void): Request {
  const writer = writeFlowId(flow);
  write(writer);
  return {
    describe: () =>
      `change flow from ${flow.source} to port ${flow.destinationPort} of ${flow.destination}`,
    type: c.IPCTNL_MSG_CT_NEW,
    flags: NLM_F_REQUEST | NLM_F_ACK,
    payload: writer.finish(),
  };
}

function decodeState({ payload }: Message): Omit<FlowState, keyof Flow> {
  const reader = new AttributeReader(payload, NFGENMSG_BYTES);
  let phase: FlowPhase = "stateless";
  let [timeoutSeconds, answeredToPort] = [0, 0];
  while (reader.next()) {
    if (reader.type === c.CTA_TIMEOUT) timeoutSeconds = reader.u32be();
    else if (reader.type === c.CTA_TUPLE_REPLY) {
      answeredToPort = readTuple(reader.nest())?.destinationPort ?? 0;
    } else if (reader.type === c.CTA_PROTOINFO) {
      const info = reader.nest();
      if (info.next() && info.type === c.CTA_PROTOINFO_TCP) phase = readTcpPhase(info.nest());
    }
  }
  return { phase, timeoutSeconds, answeredToPort };
}

function readTcpPhase(reader: AttributeReader): FlowPhase {
  let [state, clientFlags] = [0, 0];
  while (reader.next()) {
    if (reader.type === c.CTA_PROTOINFO_TCP_STATE) state = reader.u8();
    // `struct nf_ct_tcp_flags` has the flags, and then a mask.
    else if (reader.type === c.CTA_PROTOINFO_TCP_FLAGS_ORIGINAL) clientFlags = reader.u16be() >> 8;
  }
  switch (state) {
    case c.TCP_CONNTRACK_SYN_SENT:
      return "opening";
    case c.TCP_CONNTRACK_FIN_WAIT:
    case c.TCP_CONNTRACK_CLOSE_WAIT:
      return (clientFlags & c.IP_CT_TCP_FLAG_CLOSE_INIT) === 0 ? "open" : "closing";
    case c.TCP_CONNTRACK_LAST_ACK:
      return "closing";
    case c.TCP_CONNTRACK_TIME_WAIT:
    case c.TCP_CONNTRACK_CLOSE:
      return "closed";
    default:
      return "open";
  }
}
