import {
  type Clock,
  type Id,
  isSameJson,
  jsonDigest,
  type Logger,
  Pace,
  type Principal,
} from "../../../base/mod.ts";
import type {
  CommandBodies,
  Node,
  NodeFacts,
  NodeReport,
  UnchangedReport,
} from "../../../model/mod.ts";
import { hasNoEchoFault, Level } from "../../../protocol/mod.ts";
import type { LeaderLog } from "../leader_log.ts";
import { RejectedError } from "../rejected_error.ts";
import type { SiteProofs } from "./site_proofs.ts";
import { WantedMoves } from "./wanted_moves.ts";

/** Maximum number of ids in one command. */
const MAX_IDS = 1024;
/** How long refused facts are not proposed again. They may become valid, as when a hostname becomes free. */
const ASK_AGAIN_MS = 60_000;
/** How long a node waits for each change of its facts beyond a burst. A change can make all peers rebuild devices. */
const CHANGE_MS = 10_000;
/** Maximum number of changes one right after the other. */
const CHANGE_BURST = 20;
const HOSTNAME = "/facts/hostname";

interface RefusedFacts {
  readonly digest: string;
  readonly askAgainAtMs: number;
  /** The member that had the name or the address. When it changes, the facts are proposed again at once. */
  readonly holder: Node | undefined;
  readonly message: string;
}

/** Writes into the log what nodes report and the state needs: changed facts, and endpoints that have stopped or are gone. */
export class NodeReports {
  readonly #log: LeaderLog;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #pace: Pace;
  readonly #moves: WantedMoves;
  readonly #proofs: SiteProofs;
  /** The nodes whose new VTEP address is not proved, each with the reason if there is one yet. */
  readonly #unproved = new Map<Id, string | null>();
  readonly #refused = new Map<Id, RefusedFacts>();
  /** Nodes whose lack of echoes the state has refused to store. Asking with each report would fill the log. */
  readonly #withoutEchoes = new Set<Id>();
  /** The last whole report of each node. */
  readonly #whole = new Map<Id, NodeReport>();
  /** For reported facts, the facts in the state that were found equal. So an unchanged report costs no comparison. */
  readonly #equalFacts = new WeakMap<NodeFacts, NodeFacts>();

  constructor(
    log: LeaderLog,
    ports: { readonly clock: Clock; readonly logger: Logger; readonly proofs: SiteProofs },
  ) {
    this.#log = log;
    this.#clock = ports.clock;
    this.#logger = ports.logger;
    this.#proofs = ports.proofs;
    this.#moves = new WantedMoves(ports.clock);
    this.#pace = new Pace(ports.clock, (CHANGE_BURST - 1) * CHANGE_MS);
  }

  /** Resolves when all endpoints in `gone` are deleted, and changed facts are in the log or were refused. */
  async take(node: Node, report: NodeReport): Promise<void> {
    const principal: Principal = { kind: "node", id: node.id, role: node.role };
    if (this.#equalFacts.get(report.facts) !== node.facts) {
      await this.#describeProved(node, report.facts, principal);
    }
    await this.#noteMissingEchoes(node, report);
    const { endpoints, devices } = this.#log.state;
    // A node deletes no endpoint but its own, whatever it reports. A gateway's endpoint is the leader's.
    const isOwn = (id: Id): boolean => {
      const endpoint = endpoints.get(id);
      return endpoint?.nodeId === node.id &&
        devices.get(endpoint.networkId)?.gateway.endpointId !== id;
    };
    const gone = [...new Set(report.gone)].filter(isOwn);
    for (let start = 0; start < gone.length; start += MAX_IDS) {
      const ids = gone.slice(start, start + MAX_IDS);
      await this.#log.commit(principal, { kind: "endpoints.delete", body: { ids } });
    }
    const stopped = (report.stopped ?? []).filter((id) => {
      const endpoint = endpoints.get(id);
      return endpoint !== undefined && isOwn(id) && !endpoint.kept && !endpoint.isHost &&
        !endpoint.isSpare;
    });
    const released = this.#log.state.revokedOn(node.id).filter((id) => report.gone.includes(id));
    // A restore can lower the level. The host learns that with its next projection.
    while (this.#log.state.level >= Level.services && stopped.length + released.length > 0) {
      const part = { stopped: stopped.splice(0, MAX_IDS), released: released.splice(0, MAX_IDS) };
      await this.#log.commit(principal, {
        kind: "places.report",
        body: { nodeId: node.id, ...part },
      });
    }
  }

  /** Keeps a whole report, to which later ones may refer. */
  keep(nodeId: Id, report: NodeReport): void {
    this.#whole.set(nodeId, report);
  }

  /** The report for which an unchanged one stands. @throws {RejectedError} `not-found` */
  expand(nodeId: Id, { since, number, nowMs }: UnchangedReport): NodeReport {
    const whole = this.#whole.get(nodeId);
    // A stopped workload may have started again since.
    if (whole?.number === since) return { ...whole, stopped: [], number, nowMs };
    const message = `This leader does not have report ${since}. Send a full report`;
    throw new RejectedError({ code: "not-found", message });
  }

  /** Why the facts that the node reports are refused, for people; null: they are not. */
  refusalOf(nodeId: Id): string | null {
    return this.#unproved.get(nodeId) ?? this.#refused.get(nodeId)?.message ?? null;
  }

  /** Whether the node reports a VTEP address that no host of its site has reached yet. */
  awaitsProof(nodeId: Id): boolean {
    return this.#unproved.has(nodeId);
  }

  /** The node is no longer a member. */
  forget(nodeId: Id): void {
    this.#whole.delete(nodeId);
    this.#unproved.delete(nodeId);
    this.#withoutEchoes.delete(nodeId);
    this.#settle(nodeId);
  }

  /** A later leader may never hear the node, and must not take its unanswered probes for proof that it is gone. */
  async #noteMissingEchoes(node: Node, { hostFaults = [] }: NodeReport): Promise<void> {
    const { id, removeAfterMs, lacksEchoes } = node;
    if (removeAfterMs === undefined || lacksEchoes || this.#withoutEchoes.has(id)) return;
    if (this.#log.state.level < Level.applications || !hasNoEchoFault(hostFaults)) return;
    try {
      await this.#log.commit("leader", { kind: "node.update", body: { id, lacksEchoes: true } });
    } catch (error) {
      if (!(error instanceof RejectedError)) throw error;
      this.#withoutEchoes.add(id);
    }
  }

  /** The state has the node's facts. */
  #settle(nodeId: Id): void {
    this.#refused.delete(nodeId);
    this.#moves.forget(nodeId);
  }

  /** All other facts do not wait for the proof of a VTEP address: hosts need a manager's new control address to make it. */
  async #describeProved(before: Node, reported: NodeFacts, principal: Principal): Promise<void> {
    const verdict = await this.#proofs.judge(before, reported);
    const node = this.#log.state.nodes.get(before.id);
    // The verdict is about the site before. And a newer report may have come meanwhile.
    if (node === undefined || node.site !== before.site) return;
    if (this.#whole.get(node.id)?.facts !== reported) return;
    if (verdict.isProved) this.#unproved.delete(node.id);
    else this.#unproved.set(node.id, verdict.objection);
    const { vtepAddress } = node.facts;
    await this.#describe(
      node,
      verdict.isProved ? reported : { ...reported, vtepAddress },
      principal,
    );
  }

  /**
   * Writes changed facts. A report repeats its facts every few seconds: refused ones must not fill the
   * log.
   */
  async #describe(node: Node, reported: NodeFacts, principal: Principal): Promise<void> {
    const { hostname } = reported.hostname === node.ownHostname ? node.facts : reported;
    // An agent that has just started has not tried its kernel yet.
    const chacha = reported.chacha ?? (reported.featureLevel >= Level.spokes && node.facts.chacha);
    // The state keeps routes in this order. In a different one, each report would look like a change.
    const hostRoutes = reported.hostRoutes.toSorted();
    const facts = { ...reported, hostname, hostRoutes, ...(chacha && { chacha }) };
    if (isSameJson(facts, node.facts)) {
      this.#equalFacts.set(reported, node.facts);
      return this.#settle(node.id);
    }
    const digest = jsonDigest({ ...facts });
    const refused = this.#refused.get(node.id);
    const nowMs = this.#clock.monotonicMs();
    const isHeld = refused?.holder === undefined ||
      this.#log.state.nodes.get(refused.holder.id)?.facts === refused.holder.facts;
    const isRefused = refused?.digest === digest && isHeld && nowMs < refused.askAgainAtMs;
    const partners = this.#moves.take(node, facts);
    if (isRefused && partners.length === 0) return;
    if (this.#pace.waitMs(node.id) > 0) return;
    this.#pace.charge(node.id, CHANGE_MS);
    const body = { id: node.id, facts, ...(partners.length > 0 && { partners }) };
    let error = await this.#propose(body, principal);
    if (error === null) return this.#settle(node.id);
    // A refused name must not hold back a new address or MTU.
    const rest = { ...facts, hostname: node.facts.hostname };
    if (error.field === HOSTNAME && jsonDigest(rest) !== jsonDigest({ ...node.facts })) {
      error = await this.#propose({ ...body, facts: rest }, principal) ?? error;
    }
    const what = error.field === HOSTNAME
      ? `name ${node.facts.hostname}`
      : "previous addresses and details";
    this.#refused.set(node.id, {
      digest,
      askAgainAtMs: nowMs + ASK_AGAIN_MS,
      holder: this.#log.state.nodes.get(`${error.details?.node}`),
      message: `The cluster keeps the ${what} of this host. ${error.message}`,
    });
    this.#logger.warn("The new facts of a host are refused", {
      node: node.id,
      reason: error.message,
    });
  }

  /** Returns why the state has refused the facts, or null. */
  async #propose(
    body: CommandBodies["node.describe"],
    principal: Principal,
  ): Promise<RejectedError | null> {
    try {
      await this.#log.commit(principal, { kind: "node.describe", body });
      return null;
    } catch (error) {
      if (error instanceof RejectedError) return error;
      throw error;
    }
  }
}
