/** Makes the kernel's events of one namespace into passages of hooks. Pure. */
import { IpAddress } from "../../base/mod.ts";
import { IPPROTO, type NftTableId, type NftTraceEvent } from "../../lib/netlink/mod.ts";
import type { DroppingRule, TraceSighting } from "../../model/mod.ts";
import { IP_BYTES } from "./packets.ts";
import { chainOf, TRACED_HOOKS, type TraceMark } from "./table.ts";

/** A rule that a packet has matched, or the policy of a chain. */
export type MetRule = Pick<NftTraceEvent, "table" | "chain" | "handle">;

/** A marked packet at one hook. */
export interface Passage extends TraceMark {
  readonly hook: TraceSighting["hook"];
  readonly head: Head;
  hasPassed: boolean;
  drop: MetRule | null;
  /** The headers after its destination has changed. */
  translation: { readonly head: Head; readonly rule: MetRule | null } | null;
  program: DroppingRule["program"];
}

/** What is kept of a packet's outermost headers. */
export interface Head {
  readonly protocol: number;
  readonly packetBytes: number;
  readonly source: IpAddress;
  readonly destination: IpAddress;
  /** The first three words after the IP header, which have the ports, or the identifier of a ping. */
  readonly words: readonly number[];
  readonly inIndex: number | undefined;
  readonly outIndex: number | undefined;
}

/** What is known of a packet that the kernel traces. */
interface Followed {
  head: Head | null;
  mark: (TraceMark & { readonly protocol: number | undefined }) | null;
  passage: Passage | null;
  /** The rule of its last event; null: that was the end of a chain. */
  rule: MetRule | null;
}

/** Events of packets that something else has marked leave no passage. */
export class Passages {
  readonly all: Passage[] = [];
  readonly #table: NftTableId;
  readonly #marks: ReadonlyMap<string, TraceMark>;
  readonly #packets = new Map<number, Followed>();

  constructor(table: NftTableId, marks: readonly TraceMark[]) {
    this.#table = table;
    this.#marks = new Map(marks.map((mark) => [chainOf(mark), mark]));
  }

  take(event: NftTraceEvent): void {
    const { packetId, table, chain, handle, isDropped } = event;
    const packet = this.#packets.get(packetId) ??
      { head: null, mark: null, passage: null, rule: null };
    this.#packets.set(packetId, packet);
    const isOwn = table.name === this.#table.name && table.family === this.#table.family;
    if (!isOwn || chain.endsWith("_last")) noteTranslation(event, packet);
    packet.rule = handle === null ? null : event;
    if (isOwn) return this.#takeOwn(event, packet);
    const { passage } = packet;
    if (passage === null) return;
    if (table.name === "firewalld") passage.program = "firewalld";
    else if (/^ufw6?-/.test(chain)) passage.program = "ufw";
    if (!isDropped) return;
    // A chain with the highest priority comes after our last one.
    passage.hasPassed = false;
    passage.drop = { table, chain, handle };
    packet.passage = null;
  }

  #takeOwn(event: NftTraceEvent, packet: Followed): void {
    const { chain, isPolicy, isDropped } = event;
    packet.head = headOf(event) ?? packet.head;
    const { head } = packet;
    const mark = this.#marks.get(chain);
    if (mark !== undefined) packet.mark = { ...mark, protocol: head?.protocol };
    const [, name, end] = /^(\w+)_(first|last)$/.exec(chain) ?? [];
    // Our own drop comes before the end of the first chain.
    const hook = isDropped ? "prerouting" : TRACED_HOOKS.find((one) => one === name);
    if (hook === undefined || !(isPolicy || isDropped)) return;
    if (end === "last") {
      if (packet.passage?.hook === hook) packet.passage.hasPassed = true;
      return;
    }
    // Some ESP was decrypted, and is no packet of ours.
    if (packet.mark?.packet === "sealed" && packet.mark.protocol !== head?.protocol) {
      packet.mark = null;
    }
    packet.passage = packet.mark === null || head === null ? null : {
      packet: packet.mark.packet,
      round: packet.mark.round,
      isWrapped: packet.mark.isWrapped,
      hook,
      head,
      hasPassed: false,
      drop: null,
      translation: null,
      program: null,
    };
    if (packet.passage !== null) this.all.push(packet.passage);
  }
}

/** A rule of NAT ends its base chain, and the first event of the next one has the new headers. */
function noteTranslation(event: NftTraceEvent, { passage, rule }: Followed): void {
  if (passage?.packet !== "probe" || passage.hasPassed || passage.translation !== null) return;
  const head = headOf(event);
  if (head?.protocol !== passage.head.protocol) return;
  const isSame = head.destination.equals(passage.head.destination) &&
    portOf(head) === portOf(passage.head);
  if (!isSame) passage.translation = { head, rule };
}

/** The destination port; null: the protocol has none. */
export function portOf({ protocol, words }: Head): number | null {
  return protocol === IPPROTO.tcp || protocol === IPPROTO.udp ? words[1] ?? null : null;
}

function headOf(event: NftTraceEvent): Head | null {
  const { networkHeader: ip, transportHeader = new Uint8Array(), inIndex, outIndex } = event;
  const wordOf = (bytes: Uint8Array, at: number) => (bytes[at] ?? 0) << 8 | (bytes[at + 1] ?? 0);
  const family = (ip?.[0] ?? 0) >> 4;
  if (ip === undefined || (family !== 4 && family !== 6) || ip.length < IP_BYTES[family]) {
    return null;
  }
  return {
    protocol: ip[family === 4 ? 9 : 6] ?? 0,
    packetBytes: family === 4 ? wordOf(ip, 2) : IP_BYTES[6] + wordOf(ip, 4),
    source: IpAddress.fromBytes(family === 4 ? ip.subarray(12, 16) : ip.subarray(8, 24)),
    destination: IpAddress.fromBytes(family === 4 ? ip.subarray(16, 20) : ip.subarray(24, 40)),
    words: [0, 2, 4].map((at) => wordOf(transportHeader, at)),
    inIndex,
    outIndex,
  };
}
