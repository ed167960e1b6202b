import type { Clock, Id } from "../../base/mod.ts";
import { type Dialer, type DialResponse, TlsDialError } from "../../lib/tls/mod.ts";
import type { ManagerKeys, ManagerRoutes, ShownKey } from "../../protocol/trust/mod.ts";

/** Only the leader answers this request with success. A node that is not a member is refused. */
export const READINESS = { method: "GET", path: "/readyz", timeoutMs: 2_000 } as const;
/** How long a claimant is not accepted while the other managers name no leader: they may be electing one. */
const PATIENCE_MS = 10_000;

/** A manager that answers as if it were the leader. */
export interface Claimant extends ShownKey {
  /** Address at which it answers. */
  readonly address: string;
  /** Whether it says that this node is not a member. If accepted, the node takes its networks down. */
  readonly refuses: boolean;
}

/**
 * What the other managers say of a claimant:
 *
 * - `confirmed`: more of them say that it leads than object, or this node knows of no other;
 * - `unopposed`: none of them confirms or objects;
 * - `disputed`: they name a different leader, do not know its key, or may be electing one.
 */
export type ClaimVerdict = "confirmed" | "unopposed" | "disputed";

/** The leader's address, as a manager on record has named it. */
export interface NamedLeader {
  readonly address: string;
  readonly by: Id;
}

/** Result of a check. */
export interface Finding {
  readonly verdict: ClaimVerdict;
  /** The leader that a different manager names. */
  readonly named: NamedLeader | null;
}

/** Answer of one manager. `absent`: there is no other manager at the address. */
interface Reply {
  /** `stranger`: the claimant is not even a manager. `refuses`: it refuses this node, too. */
  readonly says: "yes" | "no" | "stranger" | "refuses" | "unclear" | "absent";
  /** The manager that has answered, if its key is on record. */
  readonly witness?: Id;
  readonly named?: Finding["named"];
}

/** Ports of {@linkcode LeaderCheck}. */
export interface LeaderCheckOptions {
  readonly dialer: Dialer;
  readonly keys: ManagerKeys;
  readonly routes: ManagerRoutes;
  readonly clock: Clock;
  /** Sent with each request: they tell a leader of an earlier incarnation that it is outdated. */
  readonly headers: () => Readonly<Record<string, string>>;
  /** Further time that a manager gets for an answer. */
  readonly slackMs: () => number;
  /** Addresses of managers that have reported the election of this one, and can be asked without a handshake. */
  readonly connectedWitnessesOf: (id: Id) => readonly string[];
}

/**
 * Asks the other managers whether a claimant leads. A node that was off during a removal still has the removed
 * manager on record. That manager can forge any number of certificates, but only one of its keys is on record.
 * So each manager on record has one voice, and other voices count only while no such manager answers.
 */
export class LeaderCheck {
  readonly #options: LeaderCheckOptions;
  /** Monotonic time at which each address first claimed to lead. */
  readonly #sinceMs = new Map<string, number>();

  constructor(options: LeaderCheckOptions) {
    this.#options = options;
  }

  /** Whether a redirect alone confirms the claimant, so that no manager has to be asked. */
  isConfirmedBy({ address, by }: NamedLeader, claimant: Claimant): boolean {
    return address === claimant.address && this.#suffice(claimant, [by]) &&
      !this.#options.keys.isDisownedBy(by, claimant);
  }

  /**
   * Resolves as soon as a majority of the managers on record confirms, otherwise when all have answered.
   *
   * @param known managers that this node has heard of from a leader
   * @param unknown addresses of possible managers: they can confirm, but not object
   */
  async check(
    claimant: Claimant,
    known: readonly string[],
    unknown: readonly string[],
  ): Promise<Finding> {
    if (known.length === 0) return { verdict: "confirmed", named: null };
    const connected = claimant.refuses ? [] : this.#options.connectedWitnessesOf(claimant.id);
    if (connected.length > 0 && await this.#isConfirmedAt(connected, claimant)) {
      this.#sinceMs.clear();
      return { verdict: "confirmed", named: null };
    }
    const replies: Reply[] = [];
    const enough = Promise.withResolvers<void>();
    const asked = [...known, ...unknown].map(async (address) => {
      const reply = await this.#ask(address, claimant);
      if (reply.says === "yes" || known.includes(address)) replies.push(reply);
      if (this.#suffice(claimant, witnessesOf(replies, "yes"))) {
        enough.resolve();
      }
    });
    await Promise.race([enough.promise, Promise.all(asked)]);
    const verdict = this.#judge(claimant, replies);
    if (verdict === "confirmed") this.#sinceMs.clear();
    const named = replies.find(({ says, named }) => says !== "yes" && named)?.named ?? null;
    return { verdict, named };
  }

  /** Asks on open connections. Only a majority on record counts here; anything less is left to the full check. */
  async #isConfirmedAt(addresses: readonly string[], claimant: Claimant): Promise<boolean> {
    const replies = await Promise.all(
      addresses.map((address) => this.#askOnce(address, claimant, "pooled")),
    );
    return this.#suffice(claimant, witnessesOf(replies, "yes"));
  }

  #suffice(claimant: Claimant, witnesses: readonly Id[]): boolean {
    return this.#voicesFor(claimant, witnesses) >= Math.max(2, this.#options.keys.majority);
  }

  #voicesFor(claimant: Claimant, witnesses: readonly Id[]): number {
    return new Set([...witnesses, ...(this.#options.keys.has(claimant) ? [claimant.id] : [])]).size;
  }

  #judge(claimant: Claimant, replies: readonly Reply[]): ClaimVerdict {
    const ayes = this.#voicesFor(claimant, witnessesOf(replies, "yes"));
    // An honest manager calls each false claimant a stranger, so slander cannot take its voice.
    const rivals = witnessesOf(replies, "no").filter((id) =>
      !this.#options.keys.isCalledFormer(id)
    );
    const noes = new Set([...rivals, ...witnessesOf(replies, "stranger")]).size;
    if (ayes >= 2 && ayes > noes) return "confirmed";
    if (noes > 0) return "disputed";
    if (this.#voicesFor(claimant, witnessesOf(replies, "refuses")) >= 2) return "confirmed";
    const nowMs = this.#options.clock.monotonicMs();
    const sinceMs = this.#sinceMs.get(claimant.address) ?? nowMs;
    this.#sinceMs.set(claimant.address, sinceMs);
    const isEarly = nowMs - sinceMs < PATIENCE_MS;
    const isUnclear = replies.some(({ says }) => says === "unclear");
    // A refusal cannot be undone. It counts only after `PATIENCE_MS`, and only if no other manager exists.
    if (claimant.refuses) return isEarly || isUnclear ? "disputed" : "unopposed";
    if (isEarly && isUnclear) return "disputed";
    const areOthersGone = witnessesOf(replies, "unclear").length === 0;
    return areOthersGone && replies.some(({ says }) => says === "yes") ? "confirmed" : "unopposed";
  }

  async #ask(address: string, claimant: Claimant): Promise<Reply> {
    const reply = await this.#askOnce(address, claimant);
    if (claimant.refuses || reply.says !== "no" || !reply.named) return reply;
    // The named manager may have led before a recovery, and may know by now that it no longer leads: ask it.
    const own = await this.#askOnce(reply.named.address, claimant);
    return own.says === "unclear" && own.witness !== undefined ? own : reply;
  }

  async #askOnce(
    address: string,
    claimant: Claimant,
    connection: "fresh" | "pooled" = "fresh",
  ): Promise<Reply> {
    const { dialer, keys, headers, slackMs } = this.#options;
    try {
      const answer = await dialer.request({
        ...READINESS,
        timeoutMs: READINESS.timeoutMs + slackMs(),
        address,
        headers: headers(),
        // A node with an expired certificate is recognized by its key, which only a full handshake proves.
        freshConnection: connection === "fresh",
      });
      const { peer } = answer;
      // The claimant may answer at several addresses, but it cannot confirm itself.
      if (peer.spkiHash === claimant.spkiHash) return { says: "absent" };
      const says = this.#read(answer, claimant);
      if (!keys.has(peer)) return { says: says === "yes" || says === "refuses" ? says : "unclear" };
      const leader = this.#options.routes.leaderIn(answer.headers);
      const named = leader === null ? null : { address: leader, by: peer.id };
      return { says, witness: peer.id, named };
    } catch (error) {
      if (!(error instanceof TlsDialError)) throw error;
      return { says: error.code === "timeout" || error.code === "closed" ? "unclear" : "absent" };
    }
  }

  #read(answer: DialResponse, claimant: Claimant): Reply["says"] {
    const { keys } = this.#options;
    const isRefused = answer.status === 401 || answer.status === 403;
    if (isRefused) return claimant.refuses ? "refuses" : "unclear";
    keys.hear(answer);
    if (keys.isDisownedBy(answer.peer.id, claimant)) return "stranger";
    if (answer.status === 503 && !claimant.refuses) return "unclear";
    return this.#options.routes.leaderIn(answer.headers) === claimant.address ? "yes" : "no";
  }
}

/** The managers on record that have given this answer, each once. */
function witnessesOf(replies: readonly Reply[], answer: Reply["says"]): Id[] {
  const found = replies.filter(({ says }) => says === answer);
  return [...new Set(found.flatMap(({ witness }) => witness ?? []))];
}
