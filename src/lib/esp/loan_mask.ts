/**
 * Hides an epoch's secret while one host lends it to another, in a datagram that anyone on the wire can record.
 *
 * The mask depends on the X25519 agreement of the two hosts and on the network's loan secret. A quantum computer could recover
 * the agreement from a recording. It could not recover the loan secret, which travels only inside TLS with a post-quantum key exchange.
 *
 * A network's loan secrets form a hash chain with one value for each epoch, like the symmetric ratchet of Signal's Double Ratchet
 * (section 2.2). A host that has missed epochs can compute the later values, but nobody can compute an earlier one.
 */
import { createHmac, hkdfSync } from "node:crypto";
import { type Bytes, concatBytes, encodeUtf8, type SecretBytes } from "../../base/mod.ts";
import { AGREED_BYTES, fixed, type KeyContext, NETWORK_SECRET_BYTES } from "./key_schedule.ts";

const LOAN_SECRET_BYTES = 32;
const LOAN_SECRET_LABEL = encodeUtf8("agent/loan-secret/1");
const FIRST_LABEL = encodeUtf8("agent/loan-chain/first/1");
const NEXT_LABEL = encodeUtf8("agent/loan-chain/next/1");
/** The label of a mask without a loan secret, which is the only form that hosts before 0.9.0 know. */
const CLASSICAL_LABEL = encodeUtf8("agent/loan/1");
const HYBRID_LABEL = encodeUtf8("agent/loan/2");

/** The secrets from which a mask is derived. */
export interface MaskKeys {
  /** The X25519 agreement of the two hosts, from `agreeKey`. */
  readonly agreed: SecretBytes;
  /** The network's loan secret, or null if one of the two hosts does not have it. */
  readonly loanSecret: SecretBytes | null;
}

/**
 * Derives a network's static loan secret, the only kind that 0.9.0 knows, with HKDF-SHA256 (RFC 5869). The result reveals neither
 * the seed nor another network's secret.
 *
 * @param seed the cluster's loan seed, which only the managers have
 * @param salt the network's salt, from `keySalt`
 * @throws {RangeError} when the seed is not 32 bytes long
 */
export function deriveLoanSecret(seed: Uint8Array, salt: Bytes): Bytes {
  const material = fixed("loan seed", seed, LOAN_SECRET_BYTES);
  return new Uint8Array(hkdfSync("sha256", material, salt, LOAN_SECRET_LABEL, LOAN_SECRET_BYTES));
}

/**
 * Derives the first value of a network's chain, and the seed for the next chain. Neither reveals the other, or the given seed.
 *
 * @throws {RangeError} when the seed is not 32 bytes long
 */
export function beginLoanChain(
  seed: Uint8Array,
): { readonly first: Bytes; readonly nextSeed: Bytes } {
  const key = fixed("loan seed", seed, LOAN_SECRET_BYTES);
  return { first: hmac(key, FIRST_LABEL), nextSeed: hmac(key, NEXT_LABEL) };
}

/**
 * Derives the loan secret of a later epoch. It takes one HMAC-SHA256 for each epoch, so the caller must limit their number.
 *
 * @throws {RangeError} when the secret is not 32 bytes long, or the number of epochs is negative
 */
export function advanceLoanSecret(secret: Uint8Array, epochs: number): Bytes {
  if (!(epochs >= 0)) throw new RangeError(`Cannot advance a loan secret by ${epochs} epochs`);
  let result = new Uint8Array(fixed("loan secret", secret, LOAN_SECRET_BYTES));
  for (let left = epochs; left > 0; left--) result = hmac(result, NEXT_LABEL);
  return result;
}

function hmac(key: Uint8Array, label: Bytes): Bytes {
  return new Uint8Array(createHmac("sha256", key).update(label).digest());
}

/**
 * Hides an epoch's secret from everyone but the receiver of a context, where the same call reveals it. Each mask hides only one
 * secret, because the context names the network and the epoch. The result is not authenticated, so the caller must sign it.
 *
 * @throws {RangeError} when a secret is not 32 bytes long
 */
export function maskSecret(
  secret: Uint8Array,
  { agreed, loanSecret }: MaskKeys,
  { salt, info }: KeyContext,
): Bytes {
  const text = fixed("secret of the network", secret, NETWORK_SECRET_BYTES);
  const classical = fixed("agreed secret", agreed.reveal(), AGREED_BYTES);
  const [label, material] = loanSecret === null ? [CLASSICAL_LABEL, classical] : [
    HYBRID_LABEL,
    concatBytes(fixed("loan secret", loanSecret.reveal(), LOAN_SECRET_BYTES), classical),
  ];
  const mask = hkdfSync("sha256", material, salt, concatBytes(label, info), text.length);
  return new Uint8Array(mask).map((byte, at) => byte ^ (text[at] ?? 0));
}
