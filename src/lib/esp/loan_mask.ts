/**
 * Hides an epoch's secret while one host lends it to another, in a datagram that anyone on the wire can record.
 *
 * The mask depends on the X25519 agreement of the two hosts and on the network's loan secret. A quantum computer could recover
 * the agreement from a recording. It could not recover the loan secret, which travels only inside TLS with a post-quantum key exchange.
 */
import { hkdfSync } from "node:crypto";
import { type Bytes, concatBytes, encodeUtf8, type SecretBytes } from "../../base/mod.ts";
import { AGREED_BYTES, fixed, type KeyContext, NETWORK_SECRET_BYTES } from "./key_schedule.ts";

const LOAN_SECRET_BYTES = 32;
const LOAN_SECRET_LABEL = encodeUtf8("agent/loan-secret/1");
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
 * Derives a network's loan secret with HKDF-SHA256 (RFC 5869). The result reveals neither the seed nor another network's secret.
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
