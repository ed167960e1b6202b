/**
 * A host signs each new key with the key before it. A peer that has slept through renewals follows these
 * links from the key that it has on record. The authority takes no part, so its key cannot forge a link.
 */
import { createPublicKey, sign } from "node:crypto";
import {
  type Bytes,
  decodeBase64url,
  encodeBase64url,
  encodeUtf8,
  sha256,
} from "../../base/mod.ts";
import { isSignedBy } from "./encoding/signature.ts";

/**
 * Maximum number of links that a host keeps, and that a peer reads. They cover 15 years of certificates of 90
 * days, in 34 KB.
 */
export const MAX_KEY_LINKS = 128;

/**
 * Makes a link: `<SPKI of the old key>.<SHA-256 of the next SPKI>.<signature>`, each part in base64url.
 *
 * @param privateKeyPem the old key
 */
export function signNextKey(privateKeyPem: string, nextSpkiHash: string): string {
  const spki = createPublicKey(privateKeyPem).export({ format: "der", type: "spki" });
  const signature = sign("sha256", statementOf(nextSpkiHash), privateKeyPem);
  return `${encodeBase64url(spki)}.${nextSpkiHash}.${encodeBase64url(signature)}`;
}

/** The newest links with one more. A renewal that is tried again and again takes only one place. */
export function withLink(links: readonly string[], link: string): readonly string[] {
  const keys = link.slice(0, link.lastIndexOf("."));
  return [...links.filter((other) => !other.startsWith(keys)), link].slice(-MAX_KEY_LINKS);
}

/** Whether the host may have dropped older links. If these lead nowhere, it need not be a forger then. */
export function mayLackLinks(links: readonly string[]): boolean {
  return links.length >= MAX_KEY_LINKS;
}

/**
 * Whether the links, oldest first, lead from one key to the other. Both keys are SPKI hashes. Links that are
 * malformed or forged lead nowhere.
 */
export function isLaterKey(links: readonly string[], from: string, to: string): boolean {
  const reached = new Set([from]);
  for (const link of links.slice(-MAX_KEY_LINKS)) {
    const [key = "", next = "", signed = ""] = link.split(".");
    const [spki, signature] = [bytesOf(key), bytesOf(signed)];
    // A manager's links are public, and one has many spellings. Repeating it must not cost a check each time.
    if (reached.has(next) || !reached.has(encodeBase64url(sha256(spki)))) continue;
    // An honest host has no forged link, and each check costs a third of a millisecond.
    if (!isSignedBy({ tbs: statementOf(next), signature }, spki)) return false;
    reached.add(next);
  }
  return reached.has(to);
}

/** The hash of the key that has signed a link, and of the one that it names. Nothing is verified. */
export function keysOfLink(link: string): { readonly from: string; readonly to: string } {
  const [key = "", to = ""] = link.split(".");
  return { from: encodeBase64url(sha256(bytesOf(key))), to };
}

/** Of a host's own links, those that lead from this key to its newest one. None if the key is not among its earlier ones. */
export function linksAfter(links: readonly string[], key: string): readonly string[] {
  const path: string[] = [];
  let wanted: string | undefined;
  // Backwards, to leave out a key that the host has signed but never used.
  for (const link of links.toReversed()) {
    const { from, to } = keysOfLink(link);
    if (to !== (wanted ?? to)) continue;
    path.unshift(link);
    if (from === key) return path;
    wanted = from;
  }
  return [];
}

/**
 * What a host's last link names when it asks for a certificate of this key without showing one. The key's own hash
 * would not do: a former leader has the CSRs and links of ordinary renewals, and could send them again.
 */
export function claimOfKey(spkiHash: string): string {
  return `claim:${spkiHash}`;
}

/** The prefix keeps this signature apart from those of TLS handshakes and CSRs. */
function statementOf(nextSpkiHash: string): Bytes {
  return encodeUtf8(`agent/succession/1 ${nextSpkiHash}`);
}

function bytesOf(text: string): Bytes {
  try {
    return decodeBase64url(text);
  } catch {
    return new Uint8Array();
  }
}
