import { AttributeReader } from "../attribute_reader.ts";
import { decodeMessages, type Message } from "../message.ts";
import * as c from "./constants.ts";
import { decodeFamily, NFGENMSG_BYTES, type NftTableId } from "./nfgenmsg.ts";

/** Something that happened to the tables of a namespace. */
export type NftNotification =
  /** A table, or an object in it, was made, changed or deleted. */
  | { readonly kind: "table"; readonly table: NftTableId }
  /** The changes before this notification took effect together. This process made them. */
  | { readonly kind: "commit"; readonly processId: number; readonly processName: string };

/**
 * Decodes one datagram of the group `NFNLGRP_NFTABLES`. Changes to tables of unknown families are left out.
 *
 * @throws {DecodeError}
 */
export function decodeNftNotifications(datagram: Uint8Array): NftNotification[] {
  return decodeMessages(datagram).flatMap((message) => decodeNotification(message) ?? []);
}

function decodeNotification(message: Message): NftNotification | null {
  if (message.type >>> 8 !== c.NFNL_SUBSYS_NFTABLES) return null;
  const family = decodeFamily(message);
  const reader = new AttributeReader(message.payload, NFGENMSG_BYTES);
  if (message.type === c.NFT_MSG_NEWGEN) {
    let [processId, processName] = [0, ""];
    while (reader.next()) {
      if (reader.type === c.NFTA_GEN_PROC_PID) processId = reader.u32be();
      else if (reader.type === c.NFTA_GEN_PROC_NAME) processName = reader.string();
    }
    return { kind: "commit", processId, processName };
  }
  while (family !== null && reader.next()) {
    // The first attribute of every kind of object is the name of its table.
    if (reader.type === c.NFTA_TABLE_NAME) {
      return { kind: "table", table: { family, name: reader.string() } };
    }
  }
  return null;
}
