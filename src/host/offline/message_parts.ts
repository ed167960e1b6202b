/**
 * A signed message that is too large for one packet travels in parts, because paths drop IP fragments (RFC 8085, section 3.2):
 *
 *     agent-<kind>-parts/1 {"from":…,"to":…,"first":<digest of part 1>}      signed, as any message
 *     agent-part/1 <from> <digest of part 2> <text>
 *     agent-part/1 <from> - <text>
 *
 * The texts together are the message's first line. One signature thus covers all parts, and the receiver keeps a part only if
 * a peer's signature leads to it. The line is cut from its end. So a repeated message with the same end has the same last
 * parts, and the receiver needs each of those only once.
 *
 * A host of release 0.4.0 ignores parts. Each message says that its sender takes them. Pure: time is a port.
 */
import {
  type Bytes,
  type Clock,
  decodeUtf8,
  encodeBase64url,
  encodeUtf8,
  type Id,
  isId,
  isObject,
  sha256,
} from "../../base/mod.ts";
import type { NodeSigner } from "../../lib/ca/mod.ts";
import {
  type Addressed,
  decodeSigned,
  encodeSigned,
  type Realm,
  type Unverified,
} from "./signed_datagram.ts";

/** Maximum size of a datagram. With all headers, it fits into the smallest MTU of IPv6. */
const MAX_DATAGRAM_BYTES = 1_200;
/** Maximum length of the text in a part. Messages are ASCII. */
const TEXT_BYTES = 1_100;
/** Maximum number of parts that are kept for one peer. They hold more than a UDP datagram does. */
const MAX_PARTS = 64;
/** Maximum number of messages that a silent peer gets only in parts: it may have gone back to release 0.4.0. */
const UNANSWERED_MESSAGES = 4;
/** How long anything is kept of a silent peer. */
const KEPT_MS = 300_000;
const PART_HEAD = "agent-part/1";
const PART = /^agent-part\/1 (\w+) (-|[\w-]{43}) ([ -~]+)$/;
const LAST = "-";

/** A message that can travel in parts. */
export interface Divisible extends Addressed {
  /** True: the sender takes parts. */
  readonly parts?: unknown;
}

/** The signed datagram that precedes the parts. */
interface Announcement extends Addressed {
  readonly first: string;
}

interface Part {
  readonly next: string;
  readonly text: string;
}

/** What is kept of a peer whose signature was checked. */
interface Sender {
  heardAtMs: number;
  /** Number of further messages that it gets only in parts. Null: it takes none. */
  credit: number | null;
  /** The announcement whose parts have not all come. */
  awaited: Unverified<Announcement> | null;
  /** By digest, in the order of their last use. */
  readonly parts: Map<string, Part>;
}

/** One kind of message. */
export interface MessagePartsOptions<Message> {
  readonly kind: "statement" | "keys";
  readonly clock: Pick<Clock, "monotonicMs">;
  encode(message: Message, realm: Realm, signer: NodeSigner): Bytes;
  decode(datagram: Uint8Array): Unverified<Message> | null;
  /** Whether a peer has signed this datagram, which has come from this IP address. */
  isOfPeer(unverified: Unverified<Addressed>, address: string): boolean;
}

/** Turns messages of one kind into datagrams, and back. */
export class MessageParts<Message extends Divisible> {
  readonly #options: MessagePartsOptions<Message>;
  readonly #head: string;
  /** In the order in which they were last heard. */
  readonly #senders = new Map<Id, Sender>();

  constructor(options: MessagePartsOptions<Message>) {
    this.#options = options;
    this.#head = `agent-${options.kind}-parts/1`;
  }

  /** Signs a message. Call the result for the datagrams, each time that the message is sent. */
  encode(message: Message, realm: Realm, signer: NodeSigner): () => readonly Bytes[] {
    const whole = this.#options.encode({ parts: true, ...message }, realm, signer);
    if (whole.length <= MAX_DATAGRAM_BYTES) return () => [whole];
    const { from, to } = message;
    const [line = ""] = decodeUtf8(whole).split("\n");
    const { first, parts } = divide(from, line);
    if (parts.length > MAX_PARTS) return () => [whole];
    const announcement: Announcement = { from, to, first };
    const divided = [encodeSigned(this.#head, announcement, realm, signer), ...parts];
    return () => {
      const receiver = this.#senders.get(to);
      if (receiver?.credit === null) return [whole];
      if (receiver === undefined || receiver.credit === 0) return [...divided, whole];
      receiver.credit--;
      return divided;
    };
  }

  /** The message that a datagram is, or completes; null: none. Never throws. */
  decode(datagram: Uint8Array, address: string): Unverified<Message> | null {
    const unverified = this.#options.decode(datagram) ??
      this.#takeAnnouncement(datagram, address) ?? this.#takePart(datagram);
    if (unverified === null) return null;
    const { message } = unverified;
    const isSignedBy = (nodeKey: string, realm: Realm): boolean => {
      if (!unverified.isSignedBy(nodeKey, realm)) return false;
      this.#heardFrom(message.from).credit = message.parts === true ? UNANSWERED_MESSAGES : null;
      return true;
    };
    return { ...unverified, isSignedBy };
  }

  #takeAnnouncement(datagram: Uint8Array, address: string): Unverified<Message> | null {
    const announcement = decodeSigned(this.#head, datagram, isAnnouncement);
    if (announcement === null || !this.#options.isOfPeer(announcement, address)) return null;
    const sender = this.#heardFrom(announcement.message.from);
    sender.awaited = announcement;
    return this.#assemble(sender);
  }

  #takePart(datagram: Uint8Array): Unverified<Message> | null {
    if (datagram.length > MAX_DATAGRAM_BYTES) return null;
    const [, from = "", next = "", text = ""] = PART.exec(String.fromCharCode(...datagram)) ?? [];
    const sender = this.#senders.get(from);
    if (!sender?.awaited) return null;
    const { missing, texts } = follow(sender.parts, sender.awaited.message.first);
    if (texts.length >= MAX_PARTS || missing !== digestOf(datagram)) return null;
    sender.parts.set(missing, { next, text });
    const message = this.#assemble(sender);
    for (const digest of sender.parts.keys()) {
      if (sender.parts.size > MAX_PARTS) sender.parts.delete(digest);
    }
    return message;
  }

  #assemble(sender: Sender): Unverified<Message> | null {
    const { awaited, parts } = sender;
    if (awaited === null) return null;
    const { missing, texts } = follow(parts, awaited.message.first);
    if (missing !== LAST) return null;
    sender.awaited = null;
    parts.clear();
    const message = this.#options.decode(encodeUtf8(texts.join("")))?.message;
    return message?.from === awaited.message.from ? { ...awaited, message } : null;
  }

  #heardFrom(nodeId: Id): Sender {
    const heardAtMs = this.#options.clock.monotonicMs();
    for (const [id, other] of this.#senders) {
      if (heardAtMs - other.heardAtMs < KEPT_MS) break;
      this.#senders.delete(id);
    }
    const before = this.#senders.get(nodeId) ?? { credit: 0, awaited: null, parts: new Map() };
    const sender: Sender = { ...before, heardAtMs };
    this.#senders.delete(nodeId);
    this.#senders.set(nodeId, sender);
    return sender;
  }
}

function divide(from: Id, line: string): { readonly first: string; readonly parts: Bytes[] } {
  const parts: Bytes[] = [];
  let first = LAST;
  for (let end = line.length; end > 0; end -= TEXT_BYTES) {
    const text = line.slice(Math.max(0, end - TEXT_BYTES), end);
    const part = encodeUtf8(`${PART_HEAD} ${from} ${first} ${text}`);
    parts.unshift(part);
    first = digestOf(part);
  }
  return { first, parts };
}

/** The texts from this part on, and the digest of the first part that is missing. The parts on the way count as used. */
function follow(
  parts: Map<string, Part>,
  first: string,
): { readonly missing: string; readonly texts: readonly string[] } {
  const texts: string[] = [];
  let missing = first;
  for (let part = parts.get(missing); part !== undefined; part = parts.get(missing)) {
    parts.delete(missing);
    parts.set(missing, part);
    texts.push(part.text);
    missing = part.next;
  }
  return { missing, texts };
}

function digestOf(part: Uint8Array): string {
  return encodeBase64url(sha256(part));
}

function isAnnouncement(value: unknown): value is Announcement {
  return isObject(value) && typeof value.first === "string" &&
    [value.from, value.to].every((id) => typeof id === "string" && isId(id));
}
