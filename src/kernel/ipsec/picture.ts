import { addressBits, type Cidr, type IpAddress } from "../../base/mod.ts";
import { decodeSpi, slotOfReqid, SLOTS } from "../../lib/esp/mod.ts";
import { IPPROTO_ESP, type Policy, type PolicyDirection, type Sa } from "../../lib/netlink/mod.ts";
import { type Wear, wearOf } from "./limits.ts";
import { type Block, IPPROTO_UDP, type PeerPolicy } from "./operation.ts";
import type { SaPlace } from "./slots/desired_sa.ts";

/** An address as a map key, equal for equal addresses. It is quicker to compute than the text. */
export type AddressKey = number | bigint;

/** The key of an address. */
export function addressKey({ family, value }: IpAddress): AddressKey {
  return family === 4 ? Number(value) : value;
}

/** Priority of blocks: they drop what no peer's policy lets pass. */
export const BLOCK_PRIORITY = 1000;

/** Priority of peers' policies. The lowest number wins, so they come before the blocks. */
export const PEER_PRIORITY = 100;

/** The kernel's names for the ciphers, and the lengths of their key material and ICV. */
export const SA_ALGORITHM = {
  names: { "aes-gcm": "rfc4106(gcm(aes))", "chacha20-poly1305": "rfc7539esp(chacha20,poly1305)" },
  keyBits: 288,
  icvBits: 128,
} as const;

/** The journal says which of them an SA has: it is part of the key's context. */
const ALGORITHM_NAMES: ReadonlySet<string> = new Set(Object.values(SA_ALGORITHM.names));

/** Size of the replay window, in packets. */
export const REPLAY_WINDOW = 1024;

/** An SA of ours in the kernel: it has the reqid of one of our slots. */
export interface PictureSa extends SaPlace, Wear {
  /** From its reqid. */
  readonly slot: number;
  readonly larval: boolean;
  /** The network's port; null when anything but the key differs from how we make it. */
  readonly port: number | null;
}

/** A policy in the kernel that is ours, or that is at a place where one of ours could be. */
export type PicturePolicy =
  & {
    /** From its template's reqid or, for a block, from its index. Null when neither marks it as ours. */
    readonly slot: number | null;
    /** Whether it is as we make it. */
    readonly right: boolean;
  }
  & (
    | { readonly kind: "block"; readonly place: Omit<Block, "slot"> }
    | { readonly kind: "peer"; readonly place: Omit<PeerPolicy, "slot"> }
    | {
      readonly kind: "stray";
      readonly place: { readonly direction: PolicyDirection; readonly index: number };
    }
  );

/**
 * Marks in the upper half of a block's index: "AG" and the next number, one for each end. The index is the
 * kernel's number for a policy, and its creator may choose it. Blocks have no template, so no reqid. The mark
 * shows that they are ours, even after a different program has changed them.
 */
const BLOCK_MARKS = { to: 0x4147, from: 0x4148 } as const;

/** The index of a block: its mark, its slot, and the direction in the lowest 3 bits (0 in, 1 out). */
export function blockIndex({ end, slot, direction }: Block): number {
  return ((BLOCK_MARKS[end] << 16) | (slot << 3) | (direction === "out" ? 1 : 0)) >>> 0;
}

function slotOfBlockIndex(index: number): number | null {
  const mark = index >>> 16;
  const slot = (index & 0xffff) >>> 3;
  return (mark === BLOCK_MARKS.to || mark === BLOCK_MARKS.from) && slot < SLOTS ? slot : null;
}

/** The relevant facts of an SA; null when it is not ours. */
export function readPictureSa(sa: Sa): PictureSa | null {
  const slot = slotOfReqid(sa.reqid);
  if (slot === null || sa.protocol !== IPPROTO_ESP) return null;
  const { source, destination, spi, larval } = sa;
  return { source, destination, spi, slot, larval, port: rightPort(sa, slot), ...wearOf(sa) };
}

function rightPort(sa: Sa, slot: number): number | null {
  const { selector, aead, replay, source, destination } = sa;
  if (selector === null || aead === null || replay === null || !sa.esn) return null;
  const right = sa.mode === "transport" && ALGORITHM_NAMES.has(aead.name) &&
    aead.keyBits === SA_ALGORITHM.keyBits && aead.icvBits === SA_ALGORITHM.icvBits &&
    replay.windowPackets === REPLAY_WINDOW && sa.mark === null && sa.interfaceId === null &&
    decodeSpi(sa.spi)?.slot === slot && selector.protocol === IPPROTO_UDP &&
    selector.index === null && isOnly(selector.source, source) &&
    isOnly(selector.destination, destination) && selector.sourcePort === selector.destinationPort;
  return right && typeof selector.sourcePort === "number" ? selector.sourcePort : null;
}

function isOnly(prefix: Cidr, address: IpAddress): boolean {
  return prefix.prefixLength === addressBits(address.family) && prefix.address.equals(address);
}

/** The relevant facts of a policy; null when it does not concern us. */
export function readPicturePolicy(policy: Policy): PicturePolicy | null {
  const { direction, index, selector } = policy;
  const marked = slotOfBlockIndex(index);
  const [template] = policy.templates;
  const slot = template === undefined ? marked : slotOfReqid(template.reqid) ?? marked;
  const plain = policy.mark === null && policy.interfaceId === null && selector.index === null &&
    selector.protocol === IPPROTO_UDP;
  if (plain && direction !== "fwd") {
    const found = readBlock(policy, direction, marked) ?? readPeer(policy, direction, slot);
    if (found !== null) return found;
  }
  if (slot === null) return null;
  return { kind: "stray", slot, right: false, place: { direction, index } };
}

function readBlock(
  policy: Policy,
  direction: "in" | "out",
  slot: number | null,
): PicturePolicy | null {
  const { source, destination, sourcePort, destinationPort } = policy.selector;
  if (source.prefixLength !== 0 || destination.prefixLength !== 0) return null;
  if ((sourcePort === null) === (destinationPort === null)) return null;
  const port = sourcePort ?? destinationPort;
  if (typeof port !== "number") return null;
  const end = sourcePort === null ? "to" : "from";
  const right = policy.action === "block" && policy.priority === BLOCK_PRIORITY &&
    policy.templates.length === 0 && policy.icmp === (direction === "out") && !policy.localOk;
  return { kind: "block", slot, right, place: { family: source.family, port, direction, end } };
}

function readPeer(
  policy: Policy,
  direction: "in" | "out",
  slot: number | null,
): PicturePolicy | null {
  const { selector, templates } = policy;
  const port = selector.sourcePort;
  if (typeof port !== "number" || port !== selector.destinationPort) return null;
  const { address: source } = selector.source;
  const { address: destination } = selector.destination;
  if (!isOnly(selector.source, source) || !isOnly(selector.destination, destination)) return null;
  const [template] = templates;
  const right = policy.action === "allow" && policy.priority === PEER_PRIORITY &&
    policy.icmp === (direction === "out") && !policy.localOk && templates.length === 1 &&
    template?.protocol === IPPROTO_ESP && template.mode === "transport" && !template.optional &&
    template.source.equals(source) && template.destination.equals(destination) &&
    slotOfReqid(template.reqid) !== null && (template.spi !== null) === (direction === "out");
  const spi = template?.spi ?? null;
  return { kind: "peer", slot, right, place: { direction, source, destination, port, spi } };
}

/** The place of a policy: equal for two policies when one would replace the other. */
export function policyKey(policy: PicturePolicy): string {
  switch (policy.kind) {
    case "block":
      return blockKey(policy.place);
    case "peer":
      return peerKey(policy.place);
    case "stray":
      return `stray ${policy.place.index}`;
  }
}

/** The key of a block. */
export function blockKey({ direction, end, family, port }: Omit<Block, "slot">): string {
  return `${direction} ${end} ${family} ${port}`;
}

/** The key of a peer's policy. */
export function peerKey(
  { direction, source, destination, port }: Omit<PeerPolicy, "slot" | "spi">,
): string {
  return `${direction} ${addressKey(source)} ${addressKey(destination)} ${port}`;
}

/** The key of an SA: the kernel identifies SAs by destination, SPI and protocol, which is always ESP here. */
export function saKey({ destination, spi }: Omit<SaPlace, "source">): string {
  return `${spi} ${addressKey(destination)}`;
}

/** Our SAs and policies in the kernel, as far as they were read or reported. */
export class IpsecPicture {
  readonly #sas = new Map<number, Map<string, PictureSa>>();
  /** Number of SAs by slot and tag in the SPI, with keys by {@linkcode tagKey}. */
  readonly #tags = new Map<number, number>();
  readonly #policies = new Map<number, Map<string, PicturePolicy>>();
  readonly #strays = new Map<string, PicturePolicy>();
  #changes = 0;

  /** SAs with the reqid of this slot, by {@linkcode saKey}. */
  sas(slot: number): ReadonlyMap<string, PictureSa> {
    return this.#sas.get(slot) ?? NONE;
  }

  /** Whether this slot has SAs with a tag in their SPIs that is not one of these. */
  hasOtherTags(slot: number, tags: ReadonlyMap<number, unknown>): boolean {
    let others = this.sas(slot).size;
    for (const tag of tags.keys()) others -= this.#tags.get(tagKey(slot, tag)) ?? 0;
    return others > 0;
  }

  /** Policies for this port, by {@linkcode policyKey}. */
  policies(port: number): ReadonlyMap<string, PicturePolicy> {
    return this.#policies.get(port) ?? NONE;
  }

  /** Our policies that are neither a block nor a peer's policy. */
  get strays(): Iterable<PicturePolicy> {
    return this.#strays.values();
  }

  /** Slots that have SAs. */
  get slots(): readonly number[] {
    return [...this.#sas.keys()];
  }

  /** Ports that have policies. */
  get ports(): readonly number[] {
    return [...this.#policies.keys()];
  }

  /** Grows with every change of the picture. */
  get changes(): number {
    return this.#changes;
  }

  /** Whether the kernel has no SA and no policy of ours. */
  get isEmpty(): boolean {
    return this.#sas.size === 0 && this.#strays.size === 0 &&
      [...this.#policies.values()].every((ofPort) =>
        [...ofPort.values()].every(({ slot }) => slot === null)
      );
  }

  /** A picture that can be changed without changing this one. */
  copy(): IpsecPicture {
    const copy = new IpsecPicture();
    for (const [slot, sas] of this.#sas) copy.#sas.set(slot, new Map(sas));
    for (const [key, count] of this.#tags) copy.#tags.set(key, count);
    for (const [port, policies] of this.#policies) copy.#policies.set(port, new Map(policies));
    for (const [key, policy] of this.#strays) copy.#strays.set(key, policy);
    return copy;
  }

  /** Adds or replaces an SA. */
  setSa(sa: PictureSa): void {
    this.#changes++;
    if (put(this.#sas, sa.slot, saKey(sa), sa)) this.#countTag(sa.slot, sa.spi, 1);
  }

  /** Removes the SA of this slot at a place. */
  removeSa(slot: number, place: Omit<SaPlace, "source">): void {
    this.#changes++;
    if (drop(this.#sas, slot, saKey(place))) this.#countTag(slot, place.spi, -1);
  }

  #countTag(slot: number, spi: number, change: number): void {
    const key = tagKey(slot, decodeSpi(spi)?.tag ?? 0);
    this.#tags.set(key, (this.#tags.get(key) ?? 0) + change);
  }

  /** Adds or replaces a policy. */
  setPolicy(policy: PicturePolicy): void {
    this.#changes++;
    if (policy.kind === "stray") this.#strays.set(policyKey(policy), policy);
    else put(this.#policies, policy.place.port, policyKey(policy), policy);
  }

  /** Removes a policy. */
  removePolicy(policy: PicturePolicy): void {
    this.#changes++;
    if (policy.kind === "stray") this.#strays.delete(policyKey(policy));
    else drop(this.#policies, policy.place.port, policyKey(policy));
  }
}

const NONE: ReadonlyMap<string, never> = new Map<string, never>();

function tagKey(slot: number, tag: number): number {
  return slot * 8 + tag;
}

/** @returns whether there was nothing at that key */
function put<T>(maps: Map<number, Map<string, T>>, number: number, key: string, value: T): boolean {
  const found = maps.get(number) ?? new Map<string, T>();
  const { size } = found;
  maps.set(number, found.set(key, value));
  return found.size > size;
}

/** @returns whether there was something at that key */
function drop<T>(maps: Map<number, Map<string, T>>, number: number, key: string): boolean {
  const found = maps.get(number);
  const dropped = found?.delete(key) === true;
  if (dropped && found.size === 0) maps.delete(number);
  return dropped;
}
