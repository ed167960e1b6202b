/** Which secret protects a loan against a quantum computer, beside the X25519 agreement of the two hosts. All pure. */
import { decodeBase64url, findOrdered, type Id, SecretBytes } from "../../../base/mod.ts";
import { advanceLoanSecret } from "../../../lib/esp/mod.ts";
import type { ProjectedEpoch, Projection } from "../../../model/mod.ts";
import { encryptionIn } from "./peers.ts";

/**
 * Maximum number of epochs that a borrower can have missed: 22 years of default rotations. Each costs one HMAC of about
 * 13 µs, so this also limits the work that a false loan can cause.
 */
export const MAX_MISSED_EPOCHS = 16_384;

/**
 * - `chained`: the lent epoch's value of the network's chain. No later value reveals it.
 * - `static`: the network's static secret, for a pair in which one host has no chain.
 * - `classical`: X25519 alone, for a pair in which one host has no loan secrets at all.
 */
export type LoanForm = "chained" | "static" | "classical";

/** The public ids of a host's loan secrets. Null or absent: it has none of that kind. */
export interface LoanNames {
  readonly seedId?: Id | null;
  readonly chainId?: Id | null;
}

/** All peers lend the same epoch, so a borrower advances its chain only once. */
const advanced = new WeakMap<ProjectedEpoch, { epoch: number; secret: SecretBytes }>();

/** The ids that this host names in its requests. */
export function loanNamesOf(
  { loanSecrets, loanChainId }: Projection,
): { readonly seedId?: Id; readonly chainId?: Id } {
  return {
    ...(loanSecrets && { seedId: loanSecrets.seedId }),
    ...(loanChainId !== undefined && { chainId: loanChainId }),
  };
}

/** The strongest form that two hosts share. Null if both have loan secrets but no common ones: then neither lends. */
export function commonForm(projection: Projection, theirs: LoanNames): LoanForm | null {
  const own = loanNamesOf(projection);
  if (theirs.chainId && theirs.chainId === own.chainId) return "chained";
  if (theirs.seedId && theirs.seedId === own.seedId) return "static";
  return (theirs.chainId ?? theirs.seedId) && (own.chainId ?? own.seedId) ? null : "classical";
}

/** The secret that masks the loan of an epoch in this form; null: this host does not have it. */
export function loanSecretOf(
  projection: Projection,
  form: Exclude<LoanForm, "classical">,
  { networkId, epoch }: { readonly networkId: Id; readonly epoch: number },
): SecretBytes | null {
  if (form === "static") {
    const found = findOrdered(projection.loanSecrets?.secrets ?? [], ({ id }) => id, networkId);
    return found && new SecretBytes(decodeBase64url(found.secret));
  }
  const newest = encryptionIn(projection, networkId)?.epochs[0];
  if (newest?.loanSecret === undefined) return null;
  const missed = epoch - newest.epoch;
  if (missed < 0 || missed > MAX_MISSED_EPOCHS) return null;
  const known = advanced.get(newest);
  if (known?.epoch === epoch) return known.secret;
  const secret = new SecretBytes(advanceLoanSecret(decodeBase64url(newest.loanSecret), missed));
  advanced.set(newest, { epoch, secret });
  return secret;
}
