import {
  type Cancel,
  type Clock,
  type Id,
  type Logger,
  messageOf,
  type Random,
} from "../../../base/mod.ts";
import type {
  AllowedNodes,
  CommandBodies,
  Node,
  ProbedTransport,
  TransportResult,
} from "../../../model/mod.ts";
import {
  blockedEspWarnings,
  type BlockedHost,
  CARRIER_PORT,
  DEFAULT_SITE,
  formatEspMove,
  formatNotMoved,
  ownSiteName,
  siteOf,
} from "../../../protocol/mod.ts";
import { type ClusterState, isAllowed } from "../../state/mod.ts";
import { PROBE_BYTES } from "./site_probe.ts";
import type { TransportTests } from "./transport_tests.ts";

/** Maximum number of hosts that one command tests. Each takes two raw sockets on a member, and a log entry. */
const MAX_HOSTS = 64;
/** How long to wait for members that are just starting. With the probes, it is below a client's timeout of 10 s. */
const START_TIMEOUT_MS = 3_000;
/** How long a repeated request gets the first one's result. */
const RESULT_LASTS_MS = 60_000;

/** What {@linkcode EspMoves} needs. */
export interface EspMovesOptions {
  readonly state: () => ClusterState;
  readonly transports: TransportTests;
  /** Writes an update with the checks of `agent node update`. Rejects if it is refused. */
  readonly update: (body: CommandBodies["node.update"]) => Promise<unknown>;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/** The result of testing a host again. `obstacle` is a clause about the host. */
type Verdict =
  & { readonly node: Node }
  & (
    | { readonly esp: "passed" | "blocked"; readonly obstacle?: undefined }
    | { readonly obstacle: string }
  );

/** Gives the hosts that joined without ESP a site of their own, when an encrypted network is created. */
export class EspMoves {
  readonly #options: EspMovesOptions;
  readonly #results = new Map<Id, { notes: Promise<readonly string[]>; forget: Cancel }>();

  constructor(options: EspMovesOptions) {
    this.#options = options;
  }

  /**
   * Returns what was done, and a warning for each host that stays. Never rejects.
   *
   * @param grant the hosts of a limited caller. No other host is moved or named
   */
  moveFor(networkId: Id, grant?: AllowedNodes): Promise<readonly string[]> {
    const { clock } = this.#options;
    const known = this.#results.get(networkId);
    if (known !== undefined) return known.notes;
    if (this.#blocked(grant).length === 0) return Promise.resolve([]);
    const notes = this.#moveAll(grant);
    const forget = clock.schedule(RESULT_LASTS_MS, () => this.#results.delete(networkId));
    this.#results.set(networkId, { notes, forget });
    return notes;
  }

  close(): void {
    for (const { forget } of this.#results.values()) forget();
  }

  #blocked(grant: AllowedNodes | undefined): readonly Node[] {
    return this.#options.state().hostsWithoutEsp().filter((node) =>
      !grant || isAllowed(grant, node)
    );
  }

  async #moveAll(grant: AllowedNodes | undefined): Promise<readonly string[]> {
    const { state, transports } = this.#options;
    const awaited = [...state().managers(), ...this.#blocked(grant).slice(0, MAX_HOSTS)];
    await Promise.all([
      transports.untilConnected(awaited.map(({ id }) => id), START_TIMEOUT_MS),
      transports.untilIpsecTested(START_TIMEOUT_MS),
    ]);
    // Hosts that can move come first, so that those which never can do not use up the limit.
    const { true: movable = [], false: others = [] } = Object.groupBy(
      this.#blocked(grant),
      (node) => `${transports.isAvailable(node) && state().obstacleToOwnSite(node) === null}`,
    );
    const hosts = [...movable, ...others];
    const verdicts = await Promise.all(hosts.slice(0, MAX_HOSTS).map((node) => this.#test(node)));
    const notes: string[] = [];
    const obstacles = new Map<Id, string>();
    for (const verdict of verdicts) {
      if (verdict.obstacle !== undefined) obstacles.set(verdict.node.id, verdict.obstacle);
      else {
        await this.#record(verdict.node, verdict.esp).then(
          (note) => note !== null && notes.push(note),
          (error) => obstacles.set(verdict.node.id, `the move failed: ${messageOf(error)}`),
        );
      }
    }
    const staying = this.#blocked(grant).map((node): BlockedHost => ({
      node,
      // An obstacle can name other networks and hosts.
      outlook: formatNotMoved(
        grant ? null : obstacles.get(node.id) ?? "this command has not tested it",
      ),
    }));
    return [...notes, ...blockedEspWarnings(staying, state().sites.keys())];
  }

  async #test(node: Node): Promise<Verdict> {
    const { state, transports } = this.#options;
    if (!transports.isAvailable(node)) return { node, obstacle: "its agent is not responding" };
    const peer = transports.referenceIn(siteOf(node), node.id);
    if (peer === undefined) return { node, obstacle: "no other host of its site can test it" };
    const obstacle = state().obstacleToOwnSite(node);
    const relay = obstacle === null ? transports.relayFor(siteOf(node), node.id) : undefined;
    const [esp, udp] = await Promise.all([
      this.#probe("esp", peer, node),
      relay && this.#probe("udp", node, relay),
    ]);
    if (esp === "passed") return { node, esp };
    if (obstacle !== null) return { node, obstacle };
    if (relay === undefined) return { node, obstacle: "no relay is available to it" };
    if (esp === "unknown" || udp === "unknown") {
      return { node, obstacle: "the new test has not finished" };
    }
    return udp === "passed" ? { node, esp } : {
      node,
      obstacle: `it cannot reach UDP port ${CARRIER_PORT} of ${relay.facts.hostname} either`,
    };
  }

  #probe(transport: ProbedTransport, from: Node, to: Node): Promise<TransportResult> {
    const { transports, random } = this.#options;
    return transports.test(transport, from, to, random.bytes(PROBE_BYTES));
  }

  /** Returns what to tell the caller, if anything. */
  async #record(node: Node, esp: "passed" | "blocked"): Promise<string | null> {
    const { state, update, logger } = this.#options;
    const { id, facts: { hostname, vtepAddress: ifVtepAddress } } = node;
    if (esp === "passed") return await update({ id, esp, ifVtepAddress }).then(() => null);
    // All other hosts have left, so it has its site to itself.
    if (state().siteMembers.get(siteOf(node))?.size === 1) return null;
    const site = ownSiteName(hostname, [DEFAULT_SITE, ...state().sites.keys()]);
    await update({ id, esp, site, ifVtepAddress });
    logger.info("ESP is blocked, so a node has moved to a site of its own", { node: id, site });
    return formatEspMove(node, site);
  }
}
