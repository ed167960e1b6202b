/**
 * The loan seed is one random value, from which each network's loan secret is derived. It never leaves the managers.
 *
 * It does not rotate, because a host needs its loan secrets precisely when it has missed rotations. Only a restore or a recovery
 * replaces it. It is independent of all epochs, whose secrets may be lent to an older host under X25519 alone.
 */
import {
  cutList,
  decodeBase64url,
  encodeBase64url,
  type Id,
  namePieces,
} from "../../../base/mod.ts";
import { deriveLoanSecret, keySalt } from "../../../lib/esp/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import type { Decide } from "../decision.ts";
import type { Pieced } from "../projection/project_keys.ts";
import type { Tables } from "../tables.ts";

/** Whether the leader should create the seed now. A cluster without any keys needs none. */
export function needsLoanSeed({ keys, level }: Tables): boolean {
  return keys.loanSeed === null && keys.secrets.size > 0 && level >= Level.applications;
}

export const seedLoans: Decide<"loans.seed"> = (tables, { id, secret }) => {
  if (tables.keys.loanSeed !== null) return { value: {} };
  return {
    commit: () => {
      tables.keys.setLoanSeed({ id, secret });
      return { value: {}, touched: { nodes: tables.nodes.keys() } };
    },
  };
};

/**
 * The field `loanSecrets` of a node's projection, or null if it has none.
 *
 * An older host gets none. It could not use them, and before 0.6.0 its TLS has no post-quantum key exchange: one recording
 * would then weaken the network's loans even after that host is upgraded.
 *
 * @param level the format level of the node, also according to the connection that will carry the secrets
 * @param keyedIds the encrypted networks and transit keys that the projection has, in order
 */
export function projectLoanSecrets(
  tables: Tables,
  level: number,
  keyedIds: readonly Id[],
): Pieced | null {
  const { clusterId, incarnation, settings } = tables.requireCluster();
  const seed = tables.keys.loanSeed;
  const takesPart = level >= Level.applications && settings.workAlone !== "off";
  if (seed === null || !takesPart || keyedIds.length === 0) return null;
  const derive = (networkId: Id): string => {
    const salt = keySalt({ clusterId, incarnation, networkId });
    return encodeBase64url(deriveLoanSecret(decodeBase64url(seed.secret), salt));
  };
  const secrets = keyedIds.map((id) => ({
    id,
    secret: tables.keys.loanSecrets.getOrInsertComputed(id, derive),
  }));
  const pieces = cutList(secrets, ({ id }) => id);
  return { value: { seedId: seed.id, secrets: namePieces(pieces) }, pieces };
}
