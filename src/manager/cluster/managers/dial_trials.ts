import { type Clock, type Id, newId, type Random } from "../../../base/mod.ts";
import type {
  CommandBodies,
  DialOrder,
  DialReport,
  DialResult,
  DialTarget,
  JoinRequest,
  Node,
} from "../../../model/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import type { ClusterState } from "../../state/mod.ts";
import type { HostQuestions } from "../nodes/host_questions.ts";
import { RejectedError } from "../rejected_error.ts";
import { UnavailableError } from "../unavailable_error.ts";

/** How long a host that has joined as a manager may take to start, before it counts as switched off. */
const START_MS = 30_000;
/** How long to wait for a report: the dials take up to 2.5 s. A joining host's connection lasts only 5 s. */
const PATIENCE_MS = 4_000;

/** What {@linkcode DialTrials} needs. */
export interface DialTrialsOptions {
  readonly state: () => Pick<ClusterState, "nodes" | "siteMembers">;
  readonly questions: Pick<HostQuestions, "askOne">;
  readonly clock: Clock;
  readonly random: Random;
  /** Whether the node has a stream to this leader. */
  readonly isConnected: (nodeId: Id) => boolean;
  /** Whether this leader has waited in vain for a report of the node. */
  readonly isSilent: (nodeId: Id) => boolean;
  /** Whether the manager takes part in Raft now. */
  readonly isHeard: (nodeId: Id) => boolean;
}

/** A manager, or a host that is to become one. */
type Party = Pick<JoinRequest, "facts" | "publicAddresses">;

/**
 * Refuses a change after which two managers could not dial each other. Such a cluster may work until its next election.
 * No rule can tell what routers let pass, so the hosts really dial, in both directions.
 *
 * A manager that is switched off takes no part: its replacement must not wait for it. Hosts of a cluster with one site
 * have proved at their joins that they reach each other.
 */
export class DialTrials {
  readonly #options: DialTrialsOptions;
  #turn: Promise<unknown> = Promise.resolve();

  constructor(options: DialTrialsOptions) {
    this.#options = options;
  }

  /**
   * Calls `write` unless the update fails its trial.
   *
   * @throws {RejectedError | UnavailableError} with the pair that has failed, or the host that takes no part
   */
  update<Result>(
    body: CommandBodies["node.update"],
    write: () => Promise<Result>,
  ): Promise<Result> {
    if (this.#trialOf(body) === null) return write();
    return this.#inTurn(async () => {
      await this.#trialOf(body)?.();
      return await write();
    });
  }

  /**
   * Calls `admit` unless the new manager fails its trial.
   *
   * @throws {RejectedError | UnavailableError} as `update`, or `trial-needed` with the managers to dial
   */
  join<Result>(request: JoinRequest, site: string, admit: () => Promise<Result>): Promise<Result> {
    if (!this.#needsTrial(request, site)) return admit();
    return this.#inTurn(async () => {
      const managers = this.#runningManagers();
      const results = managers.flatMap(({ id }) =>
        request.dials?.find((one) => one.id === id) ?? []
      );
      if (results.length < managers.length) {
        throw new RejectedError({
          code: "trial-needed",
          message:
            "A new manager must first connect to the other managers, but they have just changed. Join again",
          details: {
            targets: managers.map(({ id, ...one }) => ({ id, addresses: addressesOf(one) })),
          },
        });
      }
      requireReached(request, managers, results);
      await this.#requireCalled(request, request.probe, managers, "join with --public ADDRESS");
      return await admit();
    });
  }

  /** The next trial must include the manager of the one before. */
  #inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    const done = this.#turn.then(work);
    this.#turn = done.catch(() => {});
    return done;
  }

  /** The state refuses an older program as a manager of several sites, with a better reason. */
  #needsTrial({ facts }: Party, site: string | undefined): boolean {
    const sites = new Set(this.#options.state().siteMembers.keys());
    if (site !== undefined) sites.add(site);
    return sites.size > 1 && facts.featureLevel >= Level.sites;
  }

  #trialOf(body: CommandBodies["node.update"]): (() => Promise<void>) | null {
    const node = this.#options.state().nodes.get(body.id);
    if (node === undefined || (body.role ?? node.role) !== "manager") return null;
    const { publicAddresses: before = [] } = node;
    const { publicAddresses = before } = body;
    const after = { ...node, publicAddresses };
    if (node.role === "worker") {
      return this.#needsTrial(node, body.site) ? () => this.#tryPromotion(after) : null;
    }
    return `${before}` === `${publicAddresses}` ? null : () => this.#tryAddresses(node, after);
  }

  async #tryPromotion(node: Node): Promise<void> {
    const { random, isSilent, isConnected } = this.#options;
    const { hostname } = node.facts;
    if (isSilent(node.id) && !isConnected(node.id)) {
      throw refusal(
        node,
        "it is not reporting to the leader, so its connectivity cannot be tested. Start its agent",
      );
    }
    const managers = this.#runningManagers();
    const mark = newId(random);
    const stop = () => this.#ask(node.id, { mark: null, targets: [] });
    try {
      const targets = managers.map((one) => targetOf(one));
      const report = await this.#ask(node.id, { mark, targets });
      if (report === null) throw takesNoPart(node);
      if (report.listenFault !== null) {
        throw refusal(node, `it cannot listen on its control port: ${report.listenFault}`);
      }
      requireReached(node, managers, report.results);
      const remedy = `run \`agent node update ${hostname} --public ADDRESS\``;
      await this.#requireCalled(node, mark, managers, remedy);
    } catch (error) {
      void stop();
      throw error;
    }
    // Its manager needs the port.
    if (await stop() === null) throw takesNoPart(node);
  }

  /** Lets the managers dial a host that shows this mark. */
  async #requireCalled(
    host: Party,
    mark: string,
    managers: readonly Node[],
    remedy: string,
  ): Promise<void> {
    const { random } = this.#options;
    const targets = [{ id: newId(random), addresses: addressesOf(host), mark }];
    await Promise.all(managers.map(async (manager) => {
      const [result] = (await this.#ask(manager.id, { mark: null, targets }))?.results ?? [];
      if (result === undefined) throw takesNoPart(manager);
      if (result.outcome === "reached") return;
      throw refusal(
        host,
        `the manager ${manager.facts.hostname} cannot reach it. ${result.reason}. ` +
          `Allow TCP connections to ${host.facts.controlAddress}. ` +
          `If that address is behind a NAT, forward a port to it and ${remedy}`,
      );
    }));
  }

  /** Refuses only what makes things worse: a person may be mending a manager that nobody reaches. */
  async #tryAddresses(before: Node, after: Node): Promise<void> {
    const { isConnected } = this.#options;
    const { id, facts: { hostname } } = before;
    const added = after.publicAddresses?.filter((one) => !addressesOf(before).includes(one)) ?? [];
    const targets = [
      targetOf(before),
      targetOf(after),
      ...added.map((one) => ({ id, addresses: [one] })),
    ];
    const asked = this.#managers().filter((one) => isConnected(one.id));
    const findings = await Promise.all(asked.map(async (manager) => {
      const [old, fresh, ...each] =
        (await this.#ask(manager.id, { mark: null, targets }))?.results ?? [];
      return { manager, old, fresh, each };
    }));
    for (const [index, address] of added.entries()) {
      const results = findings.flatMap(({ each }) => each[index] ?? []);
      // A router may lead hosts of its own site to itself.
      if (results.some(({ outcome }) => outcome === "reached")) continue;
      const wrong = results.find(({ outcome }) => outcome === "elsewhere");
      if (wrong === undefined) continue;
      throw unreachable(`${address} does not lead to ${hostname}. ${wrong.reason}`);
    }
    for (const { manager, old, fresh } of findings) {
      if (old?.outcome !== "reached" || fresh === undefined || fresh.outcome === "reached") {
        continue;
      }
      throw unreachable(
        `The manager ${manager.facts.hostname} would no longer reach the manager ${hostname}. ` +
          `${fresh.reason}. Keep a public address that works, or demote ${hostname} first`,
      );
    }
  }

  /** Null: no complete report has come in time. */
  async #ask(nodeId: Id, question: Omit<DialOrder, "orderId">): Promise<DialReport | null> {
    const { questions, random } = this.#options;
    const order = { orderId: newId(random), ...question };
    const report = await questions.askOne(nodeId, "dial", order, PATIENCE_MS);
    return report?.results.length === question.targets.length ? report : null;
  }

  #managers(): readonly Node[] {
    return [...this.#options.state().nodes.values()].filter(({ role }) => role === "manager");
  }

  /** @throws {UnavailableError} while a manager is just starting, or has just stopped */
  #runningManagers(): readonly Node[] {
    const { clock, isConnected, isSilent, isHeard } = this.#options;
    return this.#managers().filter((manager) => {
      if (isConnected(manager.id) && isHeard(manager.id)) return true;
      if (isSilent(manager.id) && clock.nowMs() - manager.joinedAtMs >= START_MS) return false;
      throw takesNoPart(manager);
    });
  }
}

function addressesOf({ facts, publicAddresses = [] }: Party): string[] {
  return [...new Set([...publicAddresses, facts.controlAddress])];
}

function targetOf(node: Node): DialTarget {
  return { id: node.id, addresses: addressesOf(node) };
}

/** `results` are those of the host's dials to the managers, in their order. */
function requireReached(
  host: Party,
  managers: readonly Node[],
  results: readonly DialResult[],
): void {
  for (const [index, { facts }] of managers.entries()) {
    const result = results[index];
    if (result?.outcome === "reached") continue;
    throw refusal(
      host,
      `it cannot reach the manager ${facts.hostname}. ${result?.reason}. ` +
        `Allow TCP connections to ${facts.controlAddress}. If that address is behind a NAT, ` +
        `forward a port to it and run \`agent node update ${facts.hostname} --public ADDRESS\``,
    );
  }
}

function refusal({ facts }: Party, reason: string): RejectedError {
  return unreachable(`${facts.hostname} cannot be a manager: ${reason}`);
}

function unreachable(message: string): RejectedError {
  return new RejectedError({ code: "managers-apart", message });
}

function takesNoPart({ facts: { hostname } }: Party): UnavailableError {
  return new UnavailableError(
    "unavailable",
    `Managers must be able to reach each other, and ${hostname} has not completed the ` +
      "connectivity test yet. Try again. If the problem persists, run `agent doctor`",
  );
}
