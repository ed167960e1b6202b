import { AttributeReader, type Filling } from "../attribute_reader.ts";
import { decodeMessages, type Message } from "../message.ts";
import type { Dump } from "../request.ts";
import { decodeHandle, dumpChain } from "./chain_dump.ts";
import * as c from "./constants.ts";
import { decodeFamily, NFGENMSG_BYTES, type NftTableId } from "./nfgenmsg.ts";

/** A traced packet has matched a rule, or has come to the end of a chain. */
export interface NftTraceEvent {
  /** The same for a packet while it passes the chains of one hook. */
  readonly packetId: number;
  /** The table of the chain. */
  readonly table: NftTableId;
  /** Name of the chain. */
  readonly chain: string;
  /** Handle of the rule; null: the end of the chain. */
  readonly handle: bigint | null;
  /** Whether it is the end of a base chain, where the policy applies. The end of that chain's rules is an event, too. */
  readonly isPolicy: boolean;
  /** Whether the rule, or the chain's policy, has dropped or rejected the packet. */
  readonly isDropped: boolean;
  /** Ifindex of the interface that has received it. This and the following are only in the first event of a base chain. */
  readonly inIndex?: number;
  /** Ifindex of the interface that it leaves by. */
  readonly outIndex?: number;
  /** The first bytes of its IP header. */
  readonly networkHeader?: Uint8Array;
  /** The first bytes after that header. */
  readonly transportHeader?: Uint8Array;
}

/**
 * Decodes one datagram of the group `NFNLGRP_NFTRACE`. Events in tables of unknown families are left out.
 *
 * @throws {DecodeError}
 */
export function decodeNftTrace(datagram: Uint8Array): NftTraceEvent[] {
  return decodeMessages(datagram).flatMap((message) => decodeEvent(message) ?? []);
}

function decodeEvent(message: Message): NftTraceEvent | null {
  const family = message.type === c.NFT_MSG_TRACE ? decodeFamily(message) : null;
  if (family === null) return null;
  const event: Filling<NftTraceEvent> = {
    packetId: 0,
    table: { family, name: "" },
    chain: "",
    handle: null,
    isPolicy: false,
    isDropped: false,
  };
  const reader = new AttributeReader(message.payload, NFGENMSG_BYTES);
  while (reader.next()) {
    const { type } = reader;
    if (type === c.NFTA_TRACE_ID) event.packetId = reader.u32be();
    else if (type === c.NFTA_TRACE_TABLE) event.table = { family, name: reader.string() };
    else if (type === c.NFTA_TRACE_CHAIN) event.chain = reader.string();
    else if (type === c.NFTA_TRACE_RULE_HANDLE) event.handle = reader.u64be();
    else if (type === c.NFTA_TRACE_TYPE) event.isPolicy = reader.u32be() === c.NFT_TRACETYPE_POLICY;
    else if (type === c.NFTA_TRACE_POLICY) event.isDropped = reader.u32be() === c.NF_DROP;
    else if (type === c.NFTA_TRACE_VERDICT) event.isDropped = isDrop(reader.nest());
    else if (type === c.NFTA_TRACE_IIF) event.inIndex = reader.u32be();
    else if (type === c.NFTA_TRACE_OIF) event.outIndex = reader.u32be();
    else if (type === c.NFTA_TRACE_NETWORK_HEADER) event.networkHeader = reader.bytes();
    else if (type === c.NFTA_TRACE_TRANSPORT_HEADER) event.transportHeader = reader.bytes();
  }
  return event;
}

function isDrop(verdict: AttributeReader): boolean {
  while (verdict.next()) {
    // The upper bits may hold an errno. The verdicts of nf_tables itself are negative, and end in other bytes.
    if (verdict.type === c.NFTA_VERDICT_CODE) {
      return (verdict.u32be() & c.NF_VERDICT_MASK) === c.NF_DROP;
    }
  }
  return false;
}

/** Asks for the handles of a chain's rules, in their order. */
export function dumpNftHandles(table: NftTableId, chain: string): Dump<bigint> {
  return dumpChain(table, chain, decodeHandle);
}
