import type { IpAddress, MacText } from "../../../base/mod.ts";
import { AttributeReader, type Filling } from "../attribute_reader.ts";
import { AttributeWriter, checkRange } from "../attribute_writer.ts";
import {
  AF_BRIDGE,
  NLM_F_ACK,
  NLM_F_APPEND,
  NLM_F_CREATE,
  NLM_F_DUMP,
  NLM_F_REPLACE,
  NLM_F_REQUEST,
} from "../constants.ts";
import type { Message } from "../message.ts";
import type { ComparableDump, Query, Request } from "../request.ts";
import { checkIfindex } from "./check.ts";
import * as c from "./constants.ts";
import { blankUse, decodeNdmsg, encodeNdmsg, NDMSG_BYTES } from "./ndmsg.ts";

/**
 * The table that has an FDB entry: the device's own (`NTF_SELF`; in a VXLAN device, MAC → VTEP), or the
 * table of its bridge (`NTF_MASTER`: MAC → port). Never set both in one message: the bridge's entry then
 * becomes `permanent`, a local address of the bridge.
 */
export type FdbTable = "self" | "master";

/** Identifies an FDB entry. */
export interface FdbKey {
  /** Ifindex of the VXLAN device, or of the bridge's port. */
  readonly index: number;
  /** The table that has it. */
  readonly table: FdbTable;
  /** In a VXLAN device, the all-zero address matches every address without an entry. */
  readonly mac: MacText;
  /** Only frames of this VLAN. */
  readonly vlan?: number;
  /** In a VXLAN device: the VTEP. A MAC address may have several, so a deletion can name one. */
  readonly destination?: IpAddress;
  /** In a VXLAN device: the UDP port of the VTEP. Absent: the device's own. */
  readonly port?: number;
}

/** An FDB entry to set. */
export interface NewFdbEntry extends FdbKey {
  /**
   * In a VXLAN device, a "permanent" entry never ages. In a bridge, it is an address of the bridge itself,
   * whose frames go to the host: an entry that forwards to a port is "static".
   */
  readonly state: "permanent" | "static";
  /** In a bridge: learning does not move it to a different port, as it does even with a static entry. */
  readonly isSticky?: true;
}

/** An FDB entry. */
export interface FdbEntry {
  /** Ifindex of the VXLAN device, or of the bridge's port. */
  readonly index: number;
  /** The table that has it. */
  readonly table: FdbTable;
  /** Destination address of the frames. */
  readonly mac: MacText;
  /** "dynamic" is neither permanent nor static: the entry was learned, and ages. */
  readonly state: "permanent" | "static" | "dynamic";
  /** Only frames of this VLAN. */
  readonly vlan: number | null;
  /** Ifindex of the bridge, in the bridge's entries. */
  readonly master: number | null;
  /** The VTEP, in a VXLAN device's entries. */
  readonly destination: IpAddress | null;
  /** The UDP port of the VTEP. Absent: the VXLAN device's own. */
  readonly port?: number;
  /** Added by a control plane, not learned by the kernel. */
  readonly externallyLearned: boolean;
}

/** Limits a dump of FDB entries. */
export interface FdbFilter {
  /** Only entries of this bridge, its ports' own tables included. */
  readonly master?: number;
  /** Only entries of this device. */
  readonly index?: number;
}

/**
 * Adds an FDB entry, or replaces an existing one. (Without `NLM_F_REPLACE` a VXLAN device answers 0 for
 * a MAC address that it has, and goes on sending to the old VTEP.)
 *
 * @throws {RangeError}
 */
export function replaceFdbEntry(entry: NewFdbEntry): Request {
  return setEntry("replace", NLM_F_REPLACE, entry);
}

/**
 * Gives an entry of a VXLAN device one more VTEP, which gets a copy of each frame. Only the all-zero address and group
 * addresses can have several.
 *
 * @throws {RangeError}
 */
export function appendFdbEntry(entry: NewFdbEntry): Request {
  return setEntry("append", NLM_F_APPEND, entry);
}

function setEntry(verb: string, flag: number, entry: NewFdbEntry): Request {
  const state = entry.state === "permanent"
    ? c.NUD_NOARP | c.NUD_PERMANENT
    : c.NUD_NOARP | c.NUD_REACHABLE;
  return {
    describe: () => `${verb} ${describeEntry(entry)}`,
    type: c.RTM_NEWNEIGH,
    flags: NLM_F_REQUEST | NLM_F_ACK | NLM_F_CREATE | flag,
    payload: encodeEntry(entry, state, entry.isSticky ? c.NTF_STICKY : 0),
  };
}

/**
 * Deletes an FDB entry; `ENOENT` when there is none.
 *
 * @throws {RangeError}
 */
export function deleteFdbEntry(key: FdbKey): Request {
  return {
    describe: () => `delete ${describeEntry(key)}`,
    type: c.RTM_DELNEIGH,
    flags: NLM_F_REQUEST | NLM_F_ACK,
    // The kernel ignores the state; iproute2 sends this one.
    payload: encodeEntry(key, c.NUD_NOARP | c.NUD_PERMANENT),
  };
}

/**
 * Asks for the FDB entries of bridges and VXLAN devices, filtered in the kernel.
 *
 * @throws {RangeError}
 */
export function dumpFdb(filter: FdbFilter = {}): ComparableDump<FdbEntry> {
  const { index } = filter;
  if (index !== undefined) checkIfindex(index);
  const writer = new AttributeWriter(encodeNdmsg({ family: AF_BRIDGE, index: index ?? 0 }));
  if (filter.master !== undefined) {
    checkIfindex(filter.master);
    writer.u32(c.NDA_MASTER, filter.master);
  }
  return {
    answer: "many",
    describe: () => "dump forwarding entries",
    type: c.RTM_GETNEIGH,
    flags: NLM_F_REQUEST | NLM_F_DUMP,
    payload: writer.finish(),
    decode: decodeFdbEntry,
    blank: blankUse,
  };
}

/** Asks how long ago a bridge has used or made an entry; `ENOENT` when there is none. Since Linux 5.0. */
export function getFdbIdleMs(key: FdbKey): Query<number> {
  return {
    answer: "one",
    describe: () => `get ${describeEntry(key)}`,
    type: c.RTM_GETNEIGH,
    flags: NLM_F_REQUEST,
    payload: encodeEntry(key, 0),
    decode: ({ payload }) => {
      for (const reader = new AttributeReader(payload, NDMSG_BYTES); reader.next();) {
        if (reader.type !== c.NDA_CACHEINFO || reader.length < 8) continue;
        // `ndm_used` is the second word of `struct nda_cacheinfo`, in hundredths of a second.
        const { buffer, byteOffset } = reader.bytes();
        return 10 * new DataView(buffer, byteOffset).getUint32(4, true);
      }
      return Infinity;
    },
  };
}

function encodeEntry(key: FdbKey, state: number, moreFlags = 0): Uint8Array {
  checkIfindex(key.index);
  const flags = (key.table === "self" ? c.NTF_SELF : c.NTF_MASTER) | moreFlags;
  const writer = new AttributeWriter(
    encodeNdmsg({ family: AF_BRIDGE, index: key.index, state, flags }),
  );
  writer.mac(c.NDA_LLADDR, key.mac);
  if (key.destination !== undefined) writer.ip(c.NDA_DST, key.destination);
  if (key.vlan !== undefined) {
    checkRange("VLAN id", key.vlan, 1, 4094);
    writer.u16(c.NDA_VLAN, key.vlan);
  }
  if (key.port !== undefined) {
    checkRange("UDP port", key.port, 1, 65535);
    writer.u16be(c.NDA_PORT, key.port);
  }
  return writer.finish();
}

function describeEntry(key: FdbKey): string {
  const to = key.destination === undefined ? "" : ` to ${key.destination}`;
  return `forwarding entry ${key.mac}${to} (${key.table}) on ifindex ${key.index}`;
}

/**
 * Decodes `RTM_NEWNEIGH` and `RTM_DELNEIGH` of bridges and VXLAN devices; null for other families
 * and for entries that are not for an Ethernet address.
 *
 * @throws {DecodeError}
 */
export function decodeFdbEntry(message: Message): FdbEntry | null {
  const { family, index, state, flags } = decodeNdmsg(message.payload);
  if (family !== AF_BRIDGE) return null;
  let mac: MacText | null = null;
  const entry: Filling<Omit<FdbEntry, "mac">> = {
    index,
    // A bridge's entries have no flag, although requests for them need NTF_MASTER.
    table: (flags & c.NTF_SELF) !== 0 ? "self" : "master",
    state: (state & c.NUD_PERMANENT) !== 0
      ? "permanent"
      : (state & c.NUD_NOARP) !== 0
      ? "static"
      : "dynamic",
    vlan: null,
    master: null,
    destination: null,
    externallyLearned: (flags & c.NTF_EXT_LEARNED) !== 0,
  };
  const reader = new AttributeReader(message.payload, NDMSG_BYTES);
  while (reader.next()) {
    switch (reader.type) {
      case c.NDA_LLADDR:
        mac = reader.length === 6 ? reader.mac() : null;
        break;
      case c.NDA_DST:
        entry.destination = reader.ip();
        break;
      case c.NDA_VLAN:
        entry.vlan = reader.u16();
        break;
      case c.NDA_PORT:
        entry.port = reader.u16be();
        break;
      case c.NDA_MASTER:
        entry.master = reader.u32();
        break;
    }
  }
  return mac === null ? null : { ...entry, mac };
}
