import assert from "node:assert/strict";
import { Connection, decodeMessages, type Request } from "../../../src/lib/netlink/mod.ts";
import { readRecording, ReplayTransport } from "./replay.ts";
import type { Conversation } from "./transcript.ts";

/** The datagram with which requests are sent as a batch. */
export function batch(requests: readonly Request[]): Uint8Array {
  const transport = new ReplayTransport({ command: "it never answers", datagrams: [] });
  assert.throws(() => new Connection(transport).transact(requests), /reply was lost/);
  return transport.sent[0]?.bytes ?? assert.fail("nothing was sent");
}

/** A message or an attribute: its type, and its value in hexadecimal or what is nested in it. */
type Tree = readonly [number, string | readonly Tree[]];

/** Everything in a batch, with flagged nests taken apart. */
export function outline(datagram: Uint8Array, program: "nft" | "ours"): Tree[] {
  return decodeMessages(datagram).map(({ type, flags, payload }) => {
    // nft asks for no acks: it reads only refusals.
    const asked = program === "nft" && type > 0xff ? flags | 4 : flags;
    const head = hex(payload.subarray(0, 4));
    const leftOut = OF_NFT.get(type) ?? [];
    return [type, [[asked, head], ...attributes(payload.subarray(4), leftOut)]];
  });
}

/** nft numbers its sets beside their names, and notes how to print them. Ours have the number 0. */
const OF_NFT: ReadonlyMap<number, readonly number[]> = new Map([
  // Of NFT_MSG_NEWSET NFTA_SET_ID and NFTA_SET_USERDATA.
  [0x0a09, [10, 13]],
  // Of NFT_MSG_NEWSETELEM NFTA_SET_ELEM_LIST_SET_ID.
  [0x0a0c, [4]],
]);
/** Attributes that only one of the two programs sends, by the name of their expression. */
const OF_EXPRESSION: ReadonlyMap<string, readonly number[]> = new Map([
  // `NFTA_LOOKUP_SET_ID` of nft; `NFTA_LOOKUP_FLAGS` of ours, which say that the lookup is not inverted.
  ["lookup\0", [4, 5]],
  // `NFTA_DYNSET_SET_ID`.
  ["dynset\0", [2]],
  // `NFTA_BITWISE_OP`, whose default nft states for some masks.
  ["bitwise\0", [6]],
]);

function attributes(bytes: Uint8Array, leftOut: readonly number[] = []): Tree[] {
  const trees: Tree[] = [];
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let ofExpression: readonly number[] | undefined;
  for (let offset = 0; offset < bytes.length;) {
    const [length, flagged] = [view.getUint16(offset, true), view.getUint16(offset + 2, true)];
    const [value, type] = [bytes.subarray(offset + 4, offset + length), flagged & 0x3fff];
    offset += (length + 3) & ~3;
    if (leftOut.includes(type)) continue;
    ofExpression ??= OF_EXPRESSION.get(new TextDecoder().decode(value));
    const isNest = flagged !== type;
    trees.push([
      type,
      isNest ? attributes(value, ofExpression) : hex(value),
    ]);
  }
  return trees;
}

/** In hexadecimal. */
export function hex(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
}

/** The recording of the command that begins like this. */
export function conversation(command: string): Conversation {
  const all = [...readRecording("nftables").values()];
  return all.find((one) => one.command.startsWith(command)) ?? assert.fail(`not recorded: ${command}`);
}

/** What the command that begins like this has sent. */
export function recorded(command: string): Uint8Array {
  return conversation(command).datagrams[0]?.bytes ?? assert.fail("nothing was sent");
}
