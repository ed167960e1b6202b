import { decodeBase64url, encodeBase64url, type Id } from "../../../base/mod.ts";
import { advanceLoanSecret, beginLoanChain } from "../../../lib/esp/mod.ts";
import type { Node } from "../../../model/mod.ts";
import { Level } from "../../../protocol/mod.ts";

/** The random value from which all static loan secrets are derived, with its public id. */
export interface LoanSeed {
  readonly id: Id;
  readonly secret: string;
}

/** What the loan chains of all networks have in common. */
export interface LoanChains {
  /** Their public id. */
  readonly id: Id;
  /** The seed of the next chain. It is replaced when that chain begins, so it reveals no existing one. */
  readonly seed: string;
  /** The id of every static seed in this incarnation. */
  readonly staticId: Id;
  /** True while hosts get no static secrets, although their seed may still exist. */
  readonly isStaticWithdrawn: boolean;
  /** The revision at which hosts last got or lost a kind of loan secret. */
  readonly revision: number;
}

/** The present value of a network's chain. */
export interface ChainValue {
  readonly epoch: number;
  readonly secret: string;
}

/** The loan secrets of the cluster. `loan_seed.ts` has their rules. */
export class LoanTables {
  /** Null until the leader has begun them. */
  chains: LoanChains | null = null;
  /** By network. Once the chains have begun, it has the value of each newest epoch, and no earlier one. */
  readonly values: Map<Id, ChainValue> = new Map();
  /** The static secrets that have been derived so far, by network. This is a cache, and is not replicated. */
  readonly staticSecrets: Map<Id, string> = new Map();
  /** The nodes that run 0.9.0, and so know only static secrets. */
  readonly staticNodes: Set<Id> = new Set();
  #staticSeed: LoanSeed | null = null;

  /** Null until a host needs it, and after it was retired. */
  get staticSeed(): LoanSeed | null {
    return this.#staticSeed;
  }

  setStaticSeed(seed: LoanSeed | null): void {
    this.#staticSeed = seed;
    this.staticSecrets.clear();
  }

  /** Moves a network's chain to its newest epoch, or begins the chain there. Does nothing before the chains have begun. */
  advance(networkId: Id, epoch: number): void {
    if (this.chains === null) return;
    const before = this.values.get(networkId);
    if (before !== undefined) {
      const secret = advanceLoanSecret(decodeBase64url(before.secret), epoch - before.epoch);
      this.values.set(networkId, { epoch, secret: encodeBase64url(secret) });
      return;
    }
    const { first, nextSeed } = beginLoanChain(decodeBase64url(this.chains.seed));
    this.values.set(networkId, { epoch, secret: encodeBase64url(first) });
    this.chains = { ...this.chains, seed: encodeBase64url(nextSeed) };
  }

  /** A network no longer has keys. */
  forget(networkId: Id): void {
    this.values.delete(networkId);
    this.staticSecrets.delete(networkId);
  }

  /** Deletes all seeds and secrets. */
  clear(): void {
    this.chains = null;
    this.values.clear();
    this.setStaticSeed(null);
  }

  /** A node has joined, changed or left. */
  replaceNode(before: Node | undefined, after: Node | undefined): void {
    if (before !== undefined) this.staticNodes.delete(before.id);
    if (after?.facts.featureLevel === Level.applications) this.staticNodes.add(after.id);
  }
}
