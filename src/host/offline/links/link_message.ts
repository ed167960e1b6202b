/** The two datagrams of the exchange of key links. A host of release 0.7.0 ignores both. */
import { type Bytes, decodeUtf8, encodeUtf8, isId, isObject } from "../../../base/mod.ts";
import type { NodeSigner } from "../../../lib/ca/mod.ts";
import {
  type Addressed,
  decodeSigned,
  encodeSigned,
  type Realm,
  type Unverified,
} from "../signed_datagram.ts";

const REQUEST_HEAD = "agent-links-wanted/1";
const REPLY_HEAD = "agent-links/1";
/** Maximum number of links in a reply. With them, it stays below 1,200 bytes. */
export const LINKS_PER_REPLY = 3;
/** Minimum size of a datagram with a full proof. A shorter one would let a stranger amplify traffic. */
const MIN_FULL_BYTES = 750;
const HEAD = /^agent-[a-z-]+\/\d+(?= )/;
const HEAD_BYTES = 40;

/** A signed request for the receiver's links. */
export interface LinksRequest extends Addressed {
  /** The sender's VTEP address. */
  readonly address: string;
  /** Hash of the receiver's newest key that the sender knows. */
  readonly after: string;
}

/** The next links, oldest first. It needs no signature: each link has its own. */
export interface LinksReply extends Addressed {
  readonly links: readonly string[];
}

/** The datagram of a request. */
export function encodeRequest(request: LinksRequest, realm: Realm, signer: NodeSigner): Bytes {
  return encodeSigned(REQUEST_HEAD, request, realm, signer);
}

/** The datagram of a reply. */
export function encodeReply(reply: LinksReply): Bytes {
  return encodeUtf8(`${REPLY_HEAD} ${JSON.stringify(reply)}`);
}

/** What a datagram is to this exchange. `other` is a signed message of a different one. */
export type LinkDatagram =
  | ({ readonly kind: "request" } & Unverified<LinksRequest>)
  | ({ readonly kind: "other" } & Unverified<Addressed>)
  | { readonly kind: "reply"; readonly message: LinksReply };

/** Null for a datagram that does not concern this exchange. Never throws. */
export function decodeLinkDatagram(datagram: Uint8Array): LinkDatagram | null {
  const [head] = HEAD.exec(String.fromCharCode(...datagram.subarray(0, HEAD_BYTES))) ?? [];
  if (head === REPLY_HEAD) {
    const message = parseReply(datagram.subarray(head.length));
    return message && { kind: "reply", message };
  }
  if (head === REQUEST_HEAD) {
    const request = decodeSigned(head, datagram, isRequest);
    return request && { kind: "request", ...request };
  }
  if (head === undefined || datagram.length < MIN_FULL_BYTES) return null;
  const other = decodeSigned(head, datagram, isAddressed);
  return other && { kind: "other", ...other };
}

function parseReply(bytes: Uint8Array): LinksReply | null {
  try {
    const value: unknown = JSON.parse(decodeUtf8(bytes));
    return isReply(value) ? value : null;
  } catch {
    return null;
  }
}

function isAddressed(value: unknown): value is Addressed {
  return isObject(value) &&
    [value.from, value.to].every((id) => typeof id === "string" && isId(id));
}

function isRequest(value: unknown): value is LinksRequest {
  return isObject(value) && typeof value.address === "string" && typeof value.after === "string" &&
    isAddressed(value);
}

function isReply(value: unknown): value is LinksReply {
  return isObject(value) && Array.isArray(value.links) && value.links.length <= LINKS_PER_REPLY &&
    value.links.every((link) => typeof link === "string") && isAddressed(value);
}
