import { formatPrincipal, newId, type Principal, type Random } from "../../base/mod.ts";
import type { Command, CommandKind, Moment, Outcome, WriteRequest } from "../../model/mod.ts";
import { type ClusterState, type CommandValues, propose, valueOf } from "../state/mod.ts";
import { type Leadership, NotLeaderError } from "../store/mod.ts";
import { RoleChanges, type RoleChangesOptions } from "./managers/role_changes.ts";
import { RejectedError } from "./rejected_error.ts";
import { answerOf, UnavailableError } from "./unavailable_error.ts";

/** What {@linkcode LeaderLog} needs. */
export interface LeaderLogOptions extends RoleChangesOptions {
  readonly leadership: Leadership;
  readonly random: Random;
}

/**
 * How the parts of the leader read and change the cluster's state. All writes are bound to one term: if a
 * different manager has led in between, the decisions made here may be outdated, and the store refuses them.
 *
 * Errors of the store reach the caller as `UnavailableError`.
 */
export class LeaderLog {
  readonly #options: LeaderLogOptions;
  readonly #roleChanges: RoleChanges;
  /** Steady time minus this process's monotonic time. */
  readonly #steadyOffsetMs: number;
  #isClosed = false;

  constructor(options: LeaderLogOptions) {
    this.#options = options;
    this.#roleChanges = new RoleChanges(options);
    this.#steadyOffsetMs = this.state.now.steadyMs - Math.floor(options.clock.monotonicMs());
  }

  /** The state as of the last applied entry. */
  get state(): ClusterState {
    return this.#options.state();
  }

  /** The moment that the next entry would carry. Steady time goes on from the last entry before this leadership. */
  now(): Moment {
    const steadyMs = this.#steadyOffsetMs + Math.floor(this.#options.clock.monotonicMs());
    return { timeMs: this.stateTimeMs(), steadyMs };
  }

  /** The state time that the next entry would carry. */
  stateTimeMs(): number {
    return this.#options.clock.nowMs();
  }

  /** Resolves when the state includes every write that was acknowledged before the call. */
  async read(): Promise<void> {
    const { store } = this.#options;
    await this.#answered(async () => {
      await store.read();
      // The streams and checks of this leadership have ended: new ones would never end.
      if (this.#isClosed) throw new NotLeaderError(store.leader);
    });
  }

  /** Writes a client's command; resolves when it is durable and applied. */
  async write({ principal, answered, ...request }: WriteRequest): Promise<Outcome> {
    if (answered !== undefined) return answered;
    // A command may wait behind the demotion or the removal of its own caller.
    const requireRole = () => {
      if (
        principal.kind !== "node" || this.state.nodes.get(principal.id)?.role === principal.role
      ) return;
      throw new UnavailableError(
        "unavailable",
        "This host's role has just changed. Try again",
      );
    };
    return await this.#write({ ...request, principal: formatPrincipal(principal) }, requireRole);
  }

  /**
   * Writes a command that is safe to repeat, and returns its value.
   *
   * @throws {RejectedError} when the state rejects it
   */
  async commit<Kind extends CommandKind>(
    principal: Principal | "leader",
    command: Command & { readonly kind: Kind },
  ): Promise<CommandValues[Kind]> {
    const requestId = newId(this.#options.random);
    const outcome = await this.#write({
      command,
      principal: principal === "leader" ? principal : formatPrincipal(principal),
      requestId,
      from: this.now().steadyMs,
      bodyHash: requestId,
    });
    if (!outcome.ok) throw new RejectedError(outcome.rejection);
    return valueOf(command.kind, outcome.value);
  }

  /** The leadership is over. */
  close(): void {
    this.#isClosed = true;
  }

  async #write(
    { command, ...envelope }: Omit<WriteRequest, "principal"> & { readonly principal: string },
    requireRole: () => void = () => {},
  ): Promise<Outcome> {
    const { store, leadership } = this.#options;
    const append = async (): Promise<Outcome> => {
      requireRole();
      const { timeMs: at, steadyMs } = this.now();
      const proposal = propose(this.state, command, { ...envelope, at, steadyMs });
      if ("rejection" in proposal) return { ok: false, rejection: proposal.rejection };
      return (await store.propose(proposal.entry, leadership)).outcome;
    };
    const isNew = () => {
      requireRole();
      return this.state.answered(envelope) === null;
    };
    return await this.#answered(() => this.#roleChanges.write(command, append, isNew));
  }

  async #answered<Result>(work: () => Promise<Result>): Promise<Result> {
    try {
      return await work();
    } catch (error) {
      throw answerOf(error, this.#options.store.status().id);
    }
  }
}
