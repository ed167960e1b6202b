import { concatBytes } from "../../../base/mod.ts";
import { AttributeWriter } from "../attribute_writer.ts";
import { NLM_F_ACK, NLM_F_CREATE, NLM_F_REQUEST } from "../constants.ts";
import type { Request } from "../request.ts";
import * as c from "./constants.ts";
import { writeBareExpression } from "./expression.ts";
import { type NftField, PAYLOAD_BASES } from "./field.ts";
import { describeTable, encodeNfgenmsg, type NftTableId } from "./nfgenmsg.ts";
import {
  isInHostOrder,
  keyBytes,
  keyTypeId,
  type NftKey,
  type NftType,
  valueBytes,
} from "./value.ts";

/** Identifies a set or a map of a table, with the types of its elements. */
export interface NftSetId {
  /** Its name in the table. */
  readonly name: string;
  /** Types of the values that make an element's key, in their order. */
  readonly key: readonly NftType[];
  /** Only of a map: types of the values that it has for each key, in their order. */
  readonly data?: readonly NftType[];
  /** Whether it holds ranges. Its elements are then their bounds, ascending, and are added all at once. */
  readonly isInterval?: true;
}

/** A set or a map that rules look up. */
export interface NftSet extends NftSetId {
  /** Whether each element counts the packets that match it. */
  readonly counting: boolean;
  /** Only of a set that rules fill: the maximum number of its elements. */
  readonly maxElements?: number;
  /** Only of such a set: how long it keeps an element. Absent: for good. */
  readonly timeoutMs?: number;
  /** Each element has its own timeout. The owner adds them with `addExpiringNftElements`, and declares none. */
  readonly isExpiring?: true;
  /** Its first elements. */
  readonly elements: readonly NftKey[];
  /** Promises that no two of them are equal. A change then looks only at those that are new objects. */
  readonly isDistinct?: true;
  /** The fields that its elements are values of, if `nft` has no type for one of them. */
  readonly typeOf?: readonly Extract<NftField, { offset: number }>[];
  /** The same for the data of such a map. */
  readonly dataTypeOf?: Extract<NftField, { offset: number }>;
}

/** Makes a set without elements. @throws {RangeError} */
export function createSet(table: NftTableId, set: NftSet): Request {
  const { name, key, data, counting, maxElements, timeoutMs } = set;
  const flags = (data === undefined ? 0 : c.NFT_SET_MAP) |
    (set.isInterval ? c.NFT_SET_INTERVAL : 0) | (maxElements === undefined ? 0 : c.NFT_SET_EVAL) |
    (timeoutMs === undefined && !set.isExpiring ? 0 : c.NFT_SET_TIMEOUT);
  const writer = new AttributeWriter(encodeNfgenmsg(table.family))
    .string(c.NFTA_SET_TABLE, table.name)
    .string(c.NFTA_SET_NAME, name)
    .u32be(c.NFTA_SET_FLAGS, flags)
    .u32be(c.NFTA_SET_KEY_TYPE, keyTypeId(key))
    .u32be(c.NFTA_SET_KEY_LEN, keyBytes(key));
  if (data !== undefined) {
    writer.u32be(c.NFTA_SET_DATA_TYPE, keyTypeId(data)).u32be(c.NFTA_SET_DATA_LEN, keyBytes(data));
  }
  if (timeoutMs !== undefined) writer.u64be(c.NFTA_SET_TIMEOUT, timeoutMs);
  // The kernel demands an id, although our rules refer to sets by name.
  writer.u32be(c.NFTA_SET_ID, 0);
  if (maxElements !== undefined) {
    writer.flaggedNest(c.NFTA_SET_DESC, () => writer.u32be(c.NFTA_SET_DESC_SIZE, maxElements));
  }
  writer.bytes(c.NFTA_SET_USERDATA, encodeUserData(set));
  if (counting) {
    writer.flaggedNest(c.NFTA_SET_EXPR, () => writeBareExpression(writer, "counter", () => {}));
  }
  return {
    describe: () => `create set ${name} of ${describeTable(table)}`,
    type: c.NFT_MSG_NEWSET,
    flags: NLM_F_REQUEST | NLM_F_ACK | NLM_F_CREATE,
    payload: writer.finish(),
  };
}

/**
 * Tells `nft` how to print the keys of a set. Otherwise `nft list ruleset` prints text that `nft` cannot load, and an
 * administrator who saves the ruleset that way has no firewall after the next boot.
 *
 * The format is records of u8 type, u8 length and value, with numbers in host byte order (`NFTNL_UDATA_SET_…` of
 * libnftnl, `expr_…_build_udata` of nftables).
 */
function encodeUserData({ key, typeOf, dataTypeOf }: NftSet): Uint8Array {
  const [NO_ORDER, HOST_ENDIAN, BIG_ENDIAN] = [0, 1, 2];
  // A concatenation has no byte order of its own.
  const order = key.length > 1 ? NO_ORDER : key.some(isInHostOrder) ? HOST_ENDIAN : BIG_ENDIAN;
  if (typeOf === undefined) return number(0, order);
  const ofData = dataTypeOf && [number(1, BIG_ENDIAN), record(4, encodeTypeOf([dataTypeOf]))];
  return concatBytes(number(0, order), record(3, encodeTypeOf(typeOf)), ...ofData ?? []);
}

/** The expression of a declaration such as `typeof ip saddr . @th,96,24`. */
function encodeTypeOf(fields: NonNullable<NftSet["typeOf"]>): Uint8Array {
  const PAYLOAD = 7;
  const CONCATENATION = 13;
  const payloads = fields.map((field) =>
    concatBytes(number(0, PAYLOAD), record(1, encodePayload(field)))
  );
  const [first, ...others] = payloads;
  if (first !== undefined && others.length === 0) return first;
  const parts = concatBytes(...payloads.map((payload, place) => record(place, payload)));
  return concatBytes(number(0, CONCATENATION), record(1, parts));
}

function encodePayload(
  { from, offset, type, named }: Extract<NftField, { offset: number }>,
): Uint8Array {
  if (named !== undefined) return concatBytes(number(0, named.header), number(1, named.field));
  return concatBytes(
    number(0, 0),
    number(1, 0),
    // `nft` counts its own bases from 1, and offsets and lengths in bits.
    number(2, PAYLOAD_BASES[from] + 1),
    number(3, 8 * offset),
    number(4, 8 * valueBytes(type)),
  );
}

function record(type: number, value: Uint8Array): Uint8Array {
  return concatBytes(Uint8Array.of(type, value.length), value);
}

function number(type: number, value: number): Uint8Array {
  return record(type, new Uint8Array(Uint32Array.of(value).buffer));
}
