/** A node signs a message for a peer that has the hash of one of its keys on record. No authority and no date takes part. */
import { createPrivateKey, createPublicKey, sign } from "node:crypto";
import { decodeBase64url, encodeBase64url, sha256 } from "../../base/mod.ts";
import { isSignedBy } from "./encoding/signature.ts";
import { isLaterKey, keysOfLink, signNextKey } from "./key_succession.ts";

/** Maximum number of links in a proof. With them, a message still fits into one packet. Older hosts refuse more. */
const MAX_LINKS = 2;

/** Signs as a node. */
export interface NodeSigner {
  /** `<SPKI> <signature> <link> …`, in base64url. The bytes must begin with a label of their purpose. */
  prove(bytes: Uint8Array): string;
}

/** The private keys of a node, in PEM. */
export interface NodeKeys {
  /** The key of its certificate. */
  readonly current: string;
  /** The key for which it has asked for a certificate, or null. The cluster may have that one on record already. */
  readonly pending: string | null;
  /** From its earlier keys to the current one, oldest first. */
  readonly links: readonly string[];
}

/** Signs with the newest key. */
export function nodeSigner({ current, pending, links }: NodeKeys): NodeSigner {
  const key = createPrivateKey(pending ?? current);
  const spki = createPublicKey(pending ?? current).export({ format: "der", type: "spki" });
  const last = pending === null ? [] : [signNextKey(current, encodeBase64url(sha256(spki)))];
  const shown = [...links, ...last].slice(-MAX_LINKS);
  return {
    prove: (bytes) =>
      [...[spki, sign("sha256", bytes, key)].map(encodeBase64url), ...shown].join(" "),
  };
}

/** Whether the key with this hash, or a successor of it, has made the proof for these bytes. Never throws. */
export function isProofOf(proof: string, bytes: Uint8Array, spkiHash: string): boolean {
  const [key = "", signature = "", ...links] = proof.split(" ");
  if (links.length > MAX_LINKS) return false;
  try {
    const spki = decodeBase64url(key);
    return isLaterKey(links, spkiHash, encodeBase64url(sha256(spki))) &&
      isSignedBy({ tbs: bytes, signature: decodeBase64url(signature) }, spki);
  } catch {
    return false;
  }
}

/**
 * The hashes of the keys from which a proof claims to lead to its signer, oldest first. Null unless it has as many links as it
 * can, so that its host may have further ones. Nothing is verified. Never throws.
 */
export function keysOfFullProof(proof: string): readonly string[] | null {
  const links = proof.split(" ").slice(2);
  if (links.length !== MAX_LINKS) return null;
  return [...new Set(links.map(keysOfLink).flatMap(({ from, to }) => [from, to]))];
}
