/**
 * The cluster has two kinds of loan secrets. Their seeds never leave the managers, and are independent of all epochs, whose secrets
 * may be lent to an older host under X25519 alone. A restore or a recovery replaces both.
 *
 * - Each network has a **chain** with one value for each epoch. Managers and hosts keep only the newest value.
 * - **Static** secrets serve loans with hosts of 0.9.0, which cannot advance a chain. They open every loan that was made with
 *   them, so they are retired as soon as possible:
 *
 * 1. No host runs 0.9.0, and all newer ones have confirmed that they have the chains. The static secrets are withdrawn.
 * 2. These hosts have confirmed that they no longer have them. Their seed is deleted.
 *
 * A host of 0.9.0 that appears later brings static secrets back, always under the same id: as a lender, it would use X25519 alone
 * for a borrower that names a different one. That is why step 2 waits. No host may have the secrets of an earlier seed with that
 * id, or it would unmask a loan to a wrong key.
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
import type { Decide, Decision } from "../decision.ts";
import type { Pieced } from "../projection/project_keys.ts";
import type { Tables } from "../tables.ts";

/** The next change of the loan secrets. A retirement must wait until all hosts of its format level have confirmed the revision. */
export type LoanStep =
  | { readonly kind: "loans.seed" | "loans.chain" }
  | { readonly kind: "loans.retire"; readonly revision: number };

/** What the leader should write next; null: nothing. A cluster without any keys needs no seeds. */
export function nextLoanStep({ keys: { loans, secrets }, level }: Tables): LoanStep | null {
  const { chains, staticSeed, staticNodes } = loans;
  const needsStatic = level === Level.applications ||
    (level > Level.applications && staticNodes.size > 0);
  if (secrets.size > 0) {
    if (needsStatic && (staticSeed === null || chains?.isStaticWithdrawn)) {
      return { kind: "loans.seed" };
    }
    if (chains === null && level >= Level.workloads) return { kind: "loans.chain" };
  }
  if (needsStatic || staticSeed === null || chains === null) return null;
  return { kind: "loans.retire", revision: chains.revision };
}

export const seedLoans: Decide<"loans.seed"> = (tables, { id, secret }) => {
  const { loans } = tables.keys;
  const { chains, staticSeed } = loans;
  if (staticSeed !== null && !chains?.isStaticWithdrawn) return { value: {} };
  return changeAllHosts(tables, (revision) => {
    loans.setStaticSeed(staticSeed ?? { id: chains?.staticId ?? id, secret });
    loans.chains = chains && { ...chains, isStaticWithdrawn: false, revision };
  });
};

export const beginLoanChains: Decide<"loans.chain"> = (tables, { id, secret, staticId }) => {
  const { loans, secrets } = tables.keys;
  if (loans.chains !== null) return { value: {} };
  return changeAllHosts(tables, (revision) => {
    loans.chains = {
      id,
      seed: secret,
      staticId: loans.staticSeed?.id ?? staticId,
      isStaticWithdrawn: false,
      revision,
    };
    // A manager that has read a snapshot may have the networks in a different order.
    for (const networkId of [...secrets.keys()].sort()) {
      loans.advance(networkId, Math.max(...tables.keys.secretsOf(networkId).keys()));
    }
  });
};

export const retireStaticLoans: Decide<"loans.retire"> = (tables, { confirmed }) => {
  const { loans } = tables.keys;
  const [step, chains] = [nextLoanStep(tables), loans.chains];
  // The leader has decided on an earlier state.
  if (chains === null || step?.kind !== "loans.retire" || confirmed < step.revision) {
    return { value: {} };
  }
  if (!chains.isStaticWithdrawn) {
    return changeAllHosts(tables, (revision) => {
      loans.chains = { ...chains, isStaticWithdrawn: true, revision };
    });
  }
  return {
    commit: () => {
      loans.setStaticSeed(null);
      return { value: {}, touched: {} };
    },
  };
};

function changeAllHosts(
  tables: Tables,
  change: (revision: number) => void,
): Decision<"loans.seed"> {
  return {
    commit: (revision) => {
      change(revision);
      return { value: {}, touched: { nodes: tables.nodes.keys() } };
    },
  };
}

/**
 * The id of the loan chains, if a host gets their values; otherwise null.
 *
 * @param level the format level of the node, also according to the connection that will carry the secrets
 */
export function loanChainFor(tables: Tables, level: number): Id | null {
  const takesPart = level >= Level.workloads && worksOffline(tables);
  return takesPart ? tables.keys.loans.chains?.id ?? null : null;
}

/**
 * The field `loanSecrets` of a node's projection, or null if it has none.
 *
 * An older host gets none. It could not use them, and before 0.6.0 its TLS has no post-quantum key exchange: one recording
 * would then weaken the network's loans even after that host is upgraded.
 *
 * @param level as for {@linkcode loanChainFor}
 * @param keyedIds the encrypted networks and transit keys that the projection has, in order
 */
export function projectStaticSecrets(
  tables: Tables,
  level: number,
  keyedIds: readonly Id[],
): Pieced | null {
  const { clusterId, incarnation } = tables.requireCluster();
  const { chains, staticSeed, staticSecrets } = tables.keys.loans;
  const seedId = staticSeed?.id ?? chains?.staticId;
  const takesPart = level >= Level.applications && worksOffline(tables);
  if (seedId === undefined || !takesPart || keyedIds.length === 0) return null;
  if (staticSeed === null || chains?.isStaticWithdrawn) {
    return { value: { seedId, secrets: [] }, pieces: [] };
  }
  const derive = (networkId: Id): string => {
    const salt = keySalt({ clusterId, incarnation, networkId });
    return encodeBase64url(deriveLoanSecret(decodeBase64url(staticSeed.secret), salt));
  };
  const secrets = keyedIds.map((id) => ({
    id,
    secret: staticSecrets.getOrInsertComputed(id, derive),
  }));
  const pieces = cutList(secrets, ({ id }) => id);
  return { value: { seedId, secrets: namePieces(pieces) }, pieces };
}

function worksOffline(tables: Tables): boolean {
  return tables.requireCluster().settings.workAlone !== "off";
}
