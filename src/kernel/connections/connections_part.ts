/**
 * The connection logs of this host's networks, in three steps of a round:
 *
 * 1. `review`, before any sandbox changes: ends the periods that the new state would name wrongly, and reads the places that go.
 * 2. `installInNetworks`, after the rules and the balancers, and before any port opens.
 * 3. `installShared`, after the gateway.
 *
 * The sink and the leader's questions also end periods, so all work on the tables takes turns here.
 */
import { type Clock, type Id, isSameJson, Slicer } from "../../base/mod.ts";
import type { ConnectionKind, KnownFault } from "../../model/mod.ts";
import type { Host, TableOutcome } from "../access/mod.ts";
import type { BorderPart } from "../border/mod.ts";
import { GATEWAY } from "../gateway/mod.ts";
import type { Sandboxes } from "../networks/mod.ts";
import { type Desired, type Round, sandboxName } from "../round/mod.ts";
import { formatFullness, type RulesPart } from "../rules/mod.ts";
import { BALANCER_PREFIX } from "../services/mod.ts";
import type { CountersOptions } from "./counters.ts";
import { CountingPlace } from "./counting_place.ts";
import {
  type BridgedContainer,
  localSceneOf,
  ownPlansOf,
  SHARED_PLACES,
  type SharedPlace,
} from "./local_workloads.ts";
import { NetworkLog } from "./network_log.ts";
import { visitOpenConnections } from "./open_connections.ts";
import { SideDoors } from "./side_doors.ts";
import type { ConnectionSource, LoggedNetwork, LogSink } from "./sink.ts";
import { UnclaimedTallies } from "./unclaimed.ts";

/** What a {@linkcode ConnectionsPart} works with. */
export interface ConnectionsPartOptions {
  /** The machine. */
  readonly host: Host;
  /** Its time. */
  readonly clock: Clock;
  /** Takes the counts. */
  readonly sink: LogSink;
  /** Says whose a sandbox is. */
  readonly sandboxes: Pick<Sandboxes, "get" | "owner">;
  /** Has the refusals within networks. */
  readonly rules: Pick<RulesPart, "familyOf" | "onForgotten">;
  /** Has the refusals at the border, and the names of outside addresses. */
  readonly border: Pick<BorderPart, "onRefused" | "takeCounts" | "outsideNamesOf">;
  /** The containers on Docker's bridge, as the same list until they change. */
  readonly docker: { readonly verified: readonly BridgedContainer[] };
  /** Begins a round. */
  readonly onNews: () => void;
  /** Whether this is the agent's first desired state, whose networks were there before. */
  readonly isAtStart: boolean;
}

/** How long the agent must have stood still, for news of addresses to be of unknown age, and for how long they then are. */
const AWAY_MS = { pause: 5_000, catchingUp: 5_000 };
/** How often the connection tables are looked at. */
const POLLS_PER_LOOK = 10;

/** A network's log, with the places that count only for it. */
interface Logged {
  readonly log: NetworkLog;
  readonly sandbox: CountingPlace;
  readonly balancer: CountingPlace;
}

/** See the head of this file. No method throws because of the kernel: a fault says what is not counted. */
export class ConnectionsPart implements ConnectionSource {
  /** Whether a round is necessary. */
  hasWork = false;
  readonly #options: ConnectionsPartOptions;
  readonly #ofPlaces: CountersOptions;
  readonly #logs = new Map<Id, Logged>();
  readonly #shared: readonly CountingPlace[];
  readonly #sideDoors: SideDoors;
  #reviewed: { readonly desired: Desired; readonly docker: unknown } | null = null;
  readonly #unclaimed = new UnclaimedTallies();
  #lastPeriod = 0;
  #filling: readonly KnownFault[] = [];
  #polls = 0;
  #activeAtMs: number;
  #awayUntilMs: number;
  #turn: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  /** Resumes the logs of the agent before this one. */
  constructor(options: ConnectionsPartOptions) {
    const { host, clock, sink, rules, border } = this.#options = options;
    this.#activeAtMs = clock.monotonicMs();
    this.#awayUntilMs = this.#activeAtMs + AWAY_MS.catchingUp;
    this.#ofPlaces = {
      host,
      slicer: new Slicer(clock),
      newPeriod: (floor) => this.#newPeriod(floor),
      onNews: () => this.#wantRound(),
    };
    this.#sideDoors = new SideDoors(host);
    this.#shared = SHARED_PLACES.map((place) => this.#sharedPlace(place));
    for (const network of sink.resumed) this.#begin(network);
    rules.onForgotten = (id, elements) => this.#logs.get(id)?.log.addForgottenRefusals(elements);
    border.onRefused = (refusals) => {
      for (const { networkId } of refusals.workload.endpoints) {
        this.#logs.get(networkId)?.log.addBorderRefusals(refusals);
      }
    };
  }

  /** Has the next round look at the kernel. */
  readAgain(): void {
    for (const place of this.#places) place.readAgain();
  }

  /** Called every second. */
  poll(): void {
    this.#wasAway();
    this.hasWork = this.#sideDoors.poll() || this.hasWork;
    if (++this.#polls % POLLS_PER_LOOK !== 0) return;
    // The rules watch the table of a network that has any.
    const filling = [...this.#logs.values()].flatMap(({ log, sandbox }): KnownFault[] => {
      const share = log.action === "allow" ? formatFullness(sandbox.readFullness()) : null;
      const subject = log.network.name;
      return share === null ? [] : [{ code: "log-table-filling", subject, arguments: { share } }];
    });
    this.hasWork ||= !isSameJson(filling, this.#filling);
    this.#filling = filling;
  }

  /** What a round would do. */
  plan(): Promise<readonly string[]> {
    return this.#inTurn(async () => {
      const lines: string[] = [];
      for (const place of this.#places) lines.push(...await place.preview());
      return lines;
    });
  }

  /** Step 1. */
  review(round: Round): Promise<void> {
    this.hasWork = false;
    return this.#inTurn(async () => {
      const { verified } = this.#options.docker;
      const isSame = this.#reviewed?.desired === round.desired &&
        this.#reviewed.docker === verified;
      if (isSame) { for (const place of this.#places) await place.review(); }
      else await this.#follow(round, verified);
    });
  }

  /** Step 2. */
  installInNetworks(round: Round): Promise<void> {
    const { sandboxes, rules } = this.#options;
    return this.#inTurn(async () => {
      for (const [id, { log, sandbox, balancer }] of this.#logs) {
        const live = sandboxes.get(sandboxName(log.network.name));
        if (live === null || sandboxes.owner(live) !== id) continue;
        const ruled = log.action === "allow" ? undefined : rules.familyOf(id);
        // The round has a problem that says why the rules are missing.
        if (ruled === null) continue;
        note(round, sandbox, await sandbox.install(ruled));
        if (log.lacksBaseline) this.#readRefusals(log, sandbox);
        note(round, balancer, await balancer.install());
      }
    });
  }

  /** Step 3. */
  installShared(round: Round): Promise<void> {
    return this.#inTurn(async () => {
      for (const place of this.#shared) note(round, place, await place.install());
    });
  }

  /** See {@linkcode ConnectionSource}. */
  collect(networkId?: Id): Promise<void> {
    return this.#inTurn(async () => {
      const before = this.faults();
      for (const place of networkId === undefined ? this.#places : this.#placesOf(networkId)) {
        if (!this.#isClosed) await place.turn();
      }
      if (!isSameJson(before, this.faults())) this.#wantRound();
    });
  }

  /** See {@linkcode ConnectionSource}. */
  async visitOpen(
    networkId: Id,
    visit: (kind: ConnectionKind, clientPort: number) => void,
  ): Promise<void> {
    const { host, clock } = this.#options;
    const log = this.#logs.get(networkId)?.log;
    for (const one of this.#placesOf(networkId)) {
      // A large table takes seconds, so only the opening takes a turn.
      const { reading } = await this.#inTurn(() => {
        const { place, open } = one;
        if (open === null || log === undefined) return { reading: null };
        const where = { ...open, family: place === "sandbox" ? open.family : null };
        const ports = { host, slicer: new Slicer(clock) };
        const reading = visitOpenConnections(ports, where, (connection) => {
          const kind = log.nameOpen(place, connection, connection.idleMs);
          if (kind !== null) visit(kind, connection.clientPort);
        });
        return { reading: reading.finally(() => log.forgetOutsideNames()) };
      });
      await reading;
    }
  }

  /** See {@linkcode ConnectionSource}. */
  failureOf(networkId: Id): string | null {
    return this.#placesOf(networkId).find((one) => one.plan && one.failure)?.failure ?? null;
  }

  /** What is not counted, and the tables that are filling. */
  faults(): readonly KnownFault[] {
    const uncounted = [...this.#logs].flatMap(([id, { log }]): KnownFault[] => {
      const [reason, subject] = [this.failureOf(id), log.network.name];
      return reason ? [{ code: "connections-uncounted", subject, arguments: { reason } }] : [];
    });
    return [...uncounted, ...this.#filling, ...this.#sideDoors.faults];
  }

  /** Removes all tables, for a program that would not. It comes before {@linkcode close}. */
  deleteTables(): Promise<void> {
    return this.#inTurn(async () => {
      this.#isClosed = true;
      for (const place of this.#shared) place.plan = undefined;
      for (const place of this.#shared) await place.review();
      const networks = this.#reviewed?.desired.networks ?? [];
      for (const id of this.#logs.keys()) await this.#end(id, networks);
    });
  }

  /** The kernel goes on counting. */
  close(): void {
    this.#isClosed = true;
    void this.#inTurn(() => this.#places.forEach((place) => place.close()));
  }

  get #places(): readonly CountingPlace[] {
    const own = [...this.#logs.values()].flatMap(({ sandbox, balancer }) => [sandbox, balancer]);
    return [...own, ...this.#shared];
  }

  #placesOf(networkId: Id): readonly CountingPlace[] {
    const logged = this.#logs.get(networkId);
    if (logged === undefined) return [];
    const { log, sandbox, balancer } = logged;
    return [sandbox, balancer, ...this.#shared.filter(({ place }) => log.uses(place))];
  }

  async #follow({ desired, wanted }: Round, docker: readonly BridgedContainer[]): Promise<void> {
    if (this.#isClosed) return;
    const scene = localSceneOf(desired, docker);
    const wasAway = this.#wasAway();
    const ending = new Set<CountingPlace>();
    const commits: (() => void)[] = [];
    const staying = new Set<Id>();
    for (const network of desired.networks) {
      const { id, name, connectionLog: wantedLog } = network;
      if (wantedLog === undefined) continue;
      staying.add(id);
      const { operatorId } = wantedLog;
      const isNew = !this.#logs.has(id);
      const { log, sandbox, balancer } = this.#logs.get(id) ??
        this.#begin({ id, name, operatorId });
      log.sink.setOperator(operatorId);
      const plans = ownPlansOf(network, wanted.endpoints.get(sandboxName(name)) ?? []);
      [sandbox.plan, balancer.plan] = [plans.sandbox, plans.balancer];
      const update = log.update(wantedLog, scene.workloads.get(id) ?? {}, wasAway);
      commits.push(update.commit);
      if (isNew || update.endsOwnPeriods) ending.add(sandbox).add(balancer);
      for (const place of this.#shared) {
        if (isNew || (update.endsSharedPeriods && log.uses(place.place))) ending.add(place);
      }
    }
    const leaving = [...this.#logs.keys()].filter((id) => !staying.has(id));
    const hasFreedAddress = this.#unclaimed.follow(scene);
    for (const place of this.#shared) {
      place.plan = scene.plans.get(place.place === "host" ? "host" : "gateway");
      if (leaving.length > 0 || (hasFreedAddress && place.place === "host")) ending.add(place);
    }
    this.#reviewed = { desired, docker };
    for (const place of this.#places) await place.review();
    for (const place of ending) await place.turn();
    for (const commit of commits) commit();
    this.#unclaimed.commit();
    for (const id of leaving) await this.#end(id, desired.networks);
    this.#sideDoors.update(desired, docker);
  }

  #begin(network: LoggedNetwork): Logged {
    const { sink, clock, border, isAtStart } = this.#options;
    const own = sink.open(network, { isLate: isAtStart && this.#reviewed === null });
    const log = new NetworkLog(network, own, this.#newPeriod(0), {
      clock,
      outsideNames: (endpointIds) => border.outsideNamesOf(endpointIds),
    });
    this.#lastPeriod = Math.max(this.#lastPeriod, log.lastPeriod);
    const placeAt = (place: "sandbox" | "balancer", name: string): CountingPlace => {
      const counting: CountingPlace = new CountingPlace(place, name, this.#ofPlaces, {
        take: async (periods) => {
          if (place === "sandbox") this.#readRefusals(log, counting);
          else await this.#takeBorderCounts();
          for (const period of periods) log.addPeriod(place, period);
        },
        onLoss: () => log.addGap("table-lost"),
        expectsTable: () => log.hadTable(place),
        onTable: (exists) => log.noteTable(place, exists),
      });
      return counting;
    };
    const logged = {
      log,
      sandbox: placeAt("sandbox", sandboxName(network.name)),
      balancer: placeAt("balancer", BALANCER_PREFIX + network.name),
    };
    this.#logs.set(network.id, logged);
    return logged;
  }

  async #end(id: Id, networks: Desired["networks"]): Promise<void> {
    const logged = this.#logs.get(id);
    if (logged === undefined) return;
    const { log, sandbox, balancer } = logged;
    sandbox.plan = balancer.plan = undefined;
    for (const place of [sandbox, balancer]) await place.review();
    if (networks.some((one) => one.id === id && one.rules === undefined)) sandbox.untrack();
    this.#logs.delete(id);
    this.#filling = this.#filling.filter(({ subject }) => subject !== log.network.name);
    log.sink.end();
  }

  #sharedPlace(place: SharedPlace): CountingPlace {
    const users = (): readonly NetworkLog[] =>
      [...this.#logs.values()].map(({ log }) => log).filter((log) => log.uses(place));
    return new CountingPlace(place, place === "host" ? null : GATEWAY, this.#ofPlaces, {
      take: async (periods) => {
        await this.#takeBorderCounts();
        for (const period of periods) {
          const whole = place === "host" ? this.#unclaimed.addTo(period) : period;
          for (const log of users()) {
            log.addPeriod(place, whole);
            await this.#ofPlaces.slicer.pause();
          }
        }
      },
      onLoss: () => users().forEach((log) => log.addGap("table-lost")),
      expectsTable: () => users().some((log) => log.hadTable(place)),
      onTable: (exists) => {
        for (const { log } of this.#logs.values()) log.noteTable(place, exists);
      },
    });
  }

  #readRefusals(log: NetworkLog, sandbox: CountingPlace): void {
    const elements = log.action === "allow" ? null : sandbox.readRefusals();
    if (elements !== null) log.addRefusals(elements);
  }

  /** The border reports its own failures. */
  #takeBorderCounts(): Promise<void> {
    return this.#options.border.takeCounts().catch(() => {});
  }

  #newPeriod(floor: number): number {
    const nowMs = Math.floor(this.#options.clock.nowMs());
    return this.#lastPeriod = Math.max(nowMs, this.#lastPeriod + 1, floor + 1);
  }

  /** Whether the agent has lately started, or stood still. */
  #wasAway(): boolean {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs - this.#activeAtMs > AWAY_MS.pause) this.#awayUntilMs = nowMs + AWAY_MS.catchingUp;
    this.#activeAtMs = nowMs;
    return nowMs < this.#awayUntilMs;
  }

  #wantRound(): void {
    this.hasWork = true;
    this.#options.onNews();
  }

  #inTurn<Result>(work: () => Result | Promise<Result>): Promise<Result> {
    const result = this.#turn.then(() => {
      this.#ofPlaces.slicer.begin();
      return work();
    });
    this.#turn = result.catch(() => {});
    return result;
  }
}

function note(round: Round, { name }: CountingPlace, outcome: TableOutcome): void {
  if (outcome === "right") return;
  round.note(name ?? "host", 1, outcome === "repaired" ? ["set the connection log's table"] : []);
}
