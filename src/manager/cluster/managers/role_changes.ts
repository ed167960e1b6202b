import { type Clock, pause } from "../../../base/mod.ts";
import type { Command, Node, Outcome } from "../../../model/mod.ts";
import { paceOf, spreadMsOf } from "../../../protocol/mod.ts";
import { type Applied, type ClusterState, dueLevel, meetsConditions } from "../../state/mod.ts";
import { NotLeaderError, type Store, StoreRefusedError } from "../../store/mod.ts";
import { hostnameOf } from "../nodes/lookup.ts";
import { RejectedError } from "../rejected_error.ts";
import type { Voters } from "./voters.ts";

/** How long a change waits for the one before it. */
const PATIENCE_MS = 5_000;
const LOOK_AGAIN_MS = 20;
/** How long nodes may take to find a new leader, and to have a second manager confirm it, once it is their turn. */
const CONFIRMATION_MS = 3_000;
/** The node is not in the membership of Raft, or it is the only manager, which the state refuses to remove. */
const NOTHING_TO_TAKE: readonly StoreRefusedError["code"][] = [
  "not-a-member",
  "last-voter",
  "alone",
];

/** What {@linkcode RoleChanges} needs. */
export interface RoleChangesOptions {
  readonly store: Store<Applied>;
  readonly state: () => ClusterState;
  readonly clock: Clock;
  readonly voters: Voters;
}

/**
 * Writes the commands that add or remove managers, one after the other. Whether a manager can be spared
 * depends on the previous change. So the check and the command are one step, and the next step begins when
 * the voters are the managers in the state.
 *
 * A manager loses its vote first, and its role second. The others refuse its streams as soon as it has lost its role.
 * In the opposite order, a leader that died in between would leave a voter that no manager listens to.
 */
export class RoleChanges {
  readonly #options: RoleChangesOptions;
  /** Monotonic time at which this leadership began. */
  readonly #sinceMs: number;
  #turn: Promise<unknown> = Promise.resolve();

  constructor(options: RoleChangesOptions) {
    this.#options = options;
    this.#sinceMs = options.clock.monotonicMs();
  }

  /**
   * Writes a command, at once if it changes no role.
   *
   * @param isNew whether the state has no answer to the request yet
   * @throws {RejectedError} `quorum-at-risk`, with what to do instead
   * @throws {NotLeaderError} when a different manager leads now
   */
  write(command: Command, propose: () => Promise<Outcome>, isNew: () => boolean): Promise<Outcome> {
    // The entry has the new root's key, which must not reach a former manager.
    if (command.kind === "ca.rotate") return this.#inTurn(() => this.#settle().then(propose));
    if (command.kind === "cluster.raise") {
      return this.#inTurn(() => this.#raise(command.body.level, propose));
    }
    if (command.kind === "node.join" && command.body.node.role === "manager") {
      return this.#inTurn(propose);
    }
    const changesRole = command.kind === "node.remove" ||
      (command.kind === "node.update" && command.body.role !== undefined);
    if (!changesRole) return propose();
    const { id } = command.body;
    const wanted = command.kind === "node.update" ? command.body.role : null;
    return this.#inTurn(async () => {
      const node = this.#options.state().nodes.get(id);
      const willChange = node !== undefined && node.role !== wanted &&
        meetsConditions(node, command.body) && isNew();
      if (willChange && node.role === "manager") {
        await this.#settle();
        await this.#keepLastWitness(node);
        return await this.#options.voters.pausedFor(() => this.#takeVote(node).then(propose));
      }
      if (willChange && wanted === "manager") requireNoVote(node, this.#options.store);
      return await propose();
    });
  }

  /** An older manager stops at this entry even if it is rejected. So none may have come since it was decided. */
  async #raise(level: number, propose: () => Promise<Outcome>): Promise<Outcome> {
    await this.#settle();
    if ((dueLevel(this.#options.state(), () => level) ?? 0) >= level) return await propose();
    return {
      ok: false,
      rejection: { code: "upgrade-needed", message: "The managers have changed" },
    };
  }

  #inTurn(work: () => Promise<Outcome>): Promise<Outcome> {
    const done = this.#turn.then(work);
    this.#turn = done.catch(() => {});
    return done;
  }

  /** After the last other manager has gone, none can confirm this leader. Nodes would then keep the old root. */
  async #keepLastWitness({ id }: Node): Promise<void> {
    const { store, state, clock } = this.#options;
    const { id: self, voters } = store.status();
    const { nodes, level } = state();
    const members = nodes.size;
    if (id === self || voters.length !== 2 || members <= 2) return;
    const spreadMs = nodes.values().reduce(
      (most, node) => Math.max(most, spreadMsOf(paceOf(node, { level, members }), members)),
      0,
    );
    const leftMs = this.#sinceMs + spreadMs + CONFIRMATION_MS - clock.monotonicMs();
    if (leftMs > 0) await pause(clock, leftMs);
  }

  async #takeVote(node: Node): Promise<void> {
    const { store, state, clock } = this.#options;
    const endMs = clock.monotonicMs() + PATIENCE_MS;
    for (;;) {
      await requireQuorumWithout(node, store, state());
      try {
        return await store.remove(node.id);
      } catch (error) {
        if (!(error instanceof StoreRefusedError)) throw error;
        if (NOTHING_TO_TAKE.includes(error.code)) return;
        if (error.code !== "change-pending" || clock.monotonicMs() >= endMs) throw error;
      }
      await pause(clock, LOOK_AGAIN_MS);
    }
  }

  /** Waits until no former manager has a vote or gets the log. */
  async #settle(): Promise<void> {
    const { store, state, clock } = this.#options;
    const endMs = clock.monotonicMs() + PATIENCE_MS;
    for (;;) {
      const { nodes } = state();
      const { voters, learners } = store.status();
      const former = [...voters, ...learners].find((id) => nodes.get(id)?.role !== "manager");
      if (former === undefined) return;
      if (clock.monotonicMs() >= endMs) {
        throw stillVotes(hostnameOf(state(), former));
      }
      await pause(clock, LOOK_AGAIN_MS);
    }
  }
}

/**
 * Prevents votes from a wiped disk: a demoted host deletes its log. So it gets the certificate of a worker,
 * and may become a manager again, only when it no longer has a vote.
 *
 * @throws {RejectedError} `quorum-at-risk`
 */
export function requireNoVote({ id, facts }: Node, store: Store<Applied>): void {
  const { voters, learners } = store.status();
  if (voters.includes(id) || learners.includes(id)) throw stillVotes(facts.hostname);
}

/**
 * Checks that the other managers have a quorum without this node, before the command that removes it is
 * written: without a quorum the command could not be undone. Only managers that answer now count. A leader
 * that is to be removed hands the leadership over first, and the next leader does the rest.
 */
async function requireQuorumWithout(
  { id, facts }: Node,
  store: Store<Applied>,
  state: ClusterState,
): Promise<void> {
  const { id: self, voters } = store.status();
  const others = [...state.nodes.values()].filter((one) => one.role === "manager" && one.id !== id);
  // The state itself refuses to remove the only manager.
  if (others.length === 0 || !voters.includes(id)) return;
  const rest = voters.filter((voter) => voter !== id);
  if (rest.length === 0) {
    throw atRisk(
      `${facts.hostname} is currently the only voting manager. ` +
        "Wait until a second one has caught up (agent status)",
    );
  }
  const silent = await store.missingAmong(rest);
  if (silent.length === 0) {
    if (id !== self) return;
    await store.transferLeadership();
    throw new NotLeaderError(store.leader);
  }
  const names = silent.map((voter) => hostnameOf(state, voter)).sort();
  const [answer, them] = names.length === 1 ? ["does not answer", "it"] : ["do not answer", "them"];
  throw atRisk(
    `Without ${facts.hostname} the managers would have no quorum, because ` +
      `${names.join(", ")} ${answer}. Start ${them}, or remove ${them} first (agent node rm)`,
    silent,
  );
}

function stillVotes(hostname: string): RejectedError {
  return atRisk(
    `${hostname} was a manager a moment ago and still has a vote. Try again in a second`,
  );
}

function atRisk(message: string, silent: readonly string[] = []): RejectedError {
  return new RejectedError({ code: "quorum-at-risk", message, details: { silent } });
}
