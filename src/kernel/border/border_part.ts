/**
 * Rules at the border of networks. One kind of table judges each workload at its first hop outside of its own namespace, where
 * it can change nothing: in the gateway, or on the host for Docker's containers.
 *
 * `desired.ts` finds a workload's rules, `table.ts` and `lookups.ts` show the table, `places.ts` says where it stands, and
 * `name_gate.ts` opens the addresses of names.
 */
import { type Clock, type Id, IpAddress, isSameJson, type Slicer } from "../../base/mod.ts";
import { Connection, dumpAddresses } from "../../lib/netlink/mod.ts";
import type { KnownFault, RuleCounts } from "../../model/mod.ts";
import { isOutsideName } from "../../protocol/mod.ts";
import type { Host, Namespace } from "../access/mod.ts";
import type { DesiredGateway } from "../gateway/mod.ts";
import type { Desired, DesiredEndpoint, GuardedWorkload, KernelPart, Round } from "../round/mod.ts";
import { type CountingStarts, CountingTimes } from "./counting_times.ts";
import { BorderCounts, type CountedKind, sumOfCounts } from "./counts.ts";
import { isDenying, isOfDocker, NO_BORDER } from "./desired.ts";
import type { AssignedAddresses } from "./docker_bridge.ts";
import { PORTS_TABLE, SENDERS } from "./docker_tables.ts";
import { HostLans } from "./host_lans.ts";
import type { LiveBorder } from "./live_border.ts";
import { BorderNames } from "./name_gate.ts";
import { type BorderPlace, DockerPlace, GatewayPlace } from "./places.ts";
import { WorkloadNames } from "./resolved_names.ts";
import { findSideDoor } from "./side_doors.ts";

/** What a {@linkcode BorderPart} works with. */
export interface BorderPartOptions {
  readonly host: Host;
  /** The host's. */
  readonly namespace: Namespace;
  readonly clock: Clock;
  readonly slicer: Slicer;
  /** Knows what Docker has assigned. It has a round follow each of its findings. */
  readonly senders: AssignedAddresses;
  /** Begins a round. */
  readonly onNews: () => void;
}

/** Keeps names and counts for the next agent of this boot. Neither method throws. */
export interface BorderFile {
  /** Calls `restore` if there is a file, and ignores its errors. */
  tryRead(restore: (saved: Saved) => void): void;
  tryWrite(saved: Saved): void;
}

interface Saved {
  readonly v: 1;
  readonly names: ReturnType<WorkloadNames["save"]>;
  readonly counts: readonly CountedKind[];
  /** Absent before 0.6.0. */
  readonly starts?: readonly (readonly [Id, CountingStarts])[];
}

/** How often counts are taken and saved, and each workload is searched for side doors. */
const POLLS_PER_LOOK = 10;
/** How often names expire. That reads all flows. */
const POLLS_PER_EXPIRY = 60;

/**
 * It comes before the endpoints and the gateway, so a workload gets its links only when a table knows it. Answers of DNS and
 * Docker's new ports cannot wait for a round, so all work on the tables takes turns here.
 */
export class BorderPart implements KernelPart {
  readonly names: BorderNames;
  hasWork = false;
  readonly #options: BorderPartOptions;
  readonly #gateway: GatewayPlace;
  readonly #docker: DockerPlace;
  readonly #names = new WorkloadNames();
  readonly #counts = new BorderCounts();
  readonly #times = new CountingTimes();
  readonly #lans: HostLans;
  #file: BorderFile | null = null;
  /** The reading of flows that is under way. */
  #reading: Promise<unknown> = Promise.resolve();
  readonly #sideDoors = new Map<Id, KnownFault>();
  #desired: Desired | null = null;
  #turn: Promise<unknown> = Promise.resolve();
  #turns = 0;
  #isLookDue = false;
  #polls = 0;
  /** Read at most once between two polls. */
  #hostAddresses: ReadonlySet<string> | null = null;

  constructor(options: BorderPartOptions) {
    const { host, clock } = this.#options = options;
    const names = this.#names;
    const isOfHost = (address: IpAddress): boolean => this.#isOfHost(address);
    const lans = this.#lans = new HostLans(options, () => this.#wantRound());
    const ofPlace = {
      lans,
      host,
      clock,
      names,
      counts: this.#counts,
      isOfHost,
      onNews: () => this.#wantRound(),
    };
    this.#gateway = new GatewayPlace(ofPlace);
    this.#docker = new DockerPlace(ofPlace, options.senders, () => this.#followDocker());
    this.names = new BorderNames({
      clock,
      names,
      withTables: (workload, action) => this.#inTurn(() => action(this.#placeOf(workload).live)),
    });
  }

  /** Takes over what the last agent has saved, and saves from now on. Call it before the first round. */
  useFile(file: BorderFile): void {
    this.#file = file;
    // Without the file, the kernel still has what is open.
    file.tryRead(({ v, names, counts, starts = [] }) => {
      if (v !== 1) return;
      for (const [id, saved] of names) {
        this.#names.of({ id }).restore(saved, this.#options.clock.monotonicMs());
      }
      for (const [id, saved] of starts) this.#times.starts.set(id, saved);
      this.#counts.add(counts);
      this.#counts.hasChanged = false;
    });
  }

  readAgain(): void {
    for (const place of this.#places) place.readAgain();
  }

  poll(): readonly string[] {
    this.#hostAddresses = null;
    const desired = this.#desired;
    if (desired === null) return [];
    const phase = ++this.#polls % POLLS_PER_LOOK;
    if (phase === 0 && !this.#names.isEmpty) {
      this.#names.retain(new Set(desired.endpoints.map(({ id }) => id)));
    }
    if (desired.border === undefined) {
      this.#saveChanges();
      return [];
    }
    if (this.#docker.holdsBridges) this.#followDocker();
    if (this.#polls % POLLS_PER_EXPIRY === 0) this.#readFlows((live) => this.#expire(live));
    if (phase === 0) this.#readFlows((live) => live.countOpenConnections());
    this.#inTurn(() => {
      if (phase === 0) {
        for (const { live } of this.#places) live?.takeCounts();
        this.#saveChanges();
      }
      this.#findSideDoors(desired, phase);
    }).catch(() => this.#wantRound());
    return [];
  }

  plan({ desired }: Round): Promise<readonly string[]> {
    return this.#inTurn(async () => [
      ...await this.#docker.plan(desired),
      ...await this.#gateway.plan(desired),
    ]);
  }

  async apply(round: Round): Promise<void> {
    this.hasWork = false;
    for (const place of this.#places) await this.#apply(place, round);
    const { networks, border = NO_BORDER } = round.desired;
    const hasCounts = (id: Id): boolean => this.#counts.has(id);
    if (this.#times.update(round.desired, this.#options.clock.nowMs(), hasCounts)) {
      this.#counts.hasChanged = true;
    }
    if (this.#counts.isEmpty) return;
    const open = new Set(
      networks.map(({ id }) => id).filter((id) => border.names[id] === undefined),
    );
    if (open.size > 0) this.#counts.forget((id) => open.has(id));
  }

  /** Has `build` make the gateway. A new one has no table yet, so that takes two steps. */
  async aroundGateway<Result>(
    round: Round,
    build: (gateway: DesiredGateway) => Promise<Result>,
  ): Promise<Result> {
    const { desired } = round;
    if (desired.border === undefined) return await build(desired.gateway);
    const admit = async () => {
      await this.#apply(this.#gateway, round);
      return await this.#inTurn(() => this.#gateway.admitted(desired));
    };
    const first = await admit();
    const result = await build(first);
    if (this.#gateway.live !== null) return result;
    const second = await admit();
    return second === first ? result : await build(second);
  }

  async sweep(round: Round): Promise<void> {
    if (this.#gateway.live === null || round.problems.has("gateway")) return;
    this.#gateway.swept = round.desired;
    await this.#apply(this.#gateway, round);
  }

  /** Why an endpoint must not get its interface. */
  refusal(endpoint: DesiredEndpoint): string | null {
    const { failure } = this.#placeOf(endpoint);
    const isDenied = failure !== null &&
      this.#desired?.border?.workloads.some((one) =>
        isDenying(one) && one.endpoints.some(({ id }) => id === endpoint.id)
      );
    return isDenied ? `the kernel rejected the border rules: ${failure}` : null;
  }

  faults(): readonly KnownFault[] {
    const { faults, workloads } = this.#desired?.border ?? NO_BORDER;
    return faults.concat(
      workloads.filter(isDenying).flatMap(({ id }) => this.#sideDoors.get(id) ?? []),
    );
  }

  /** Adds what was counted at the border of a network to the counts of its inside. */
  async addCounts(networkId: Id, inside: RuleCounts | null): Promise<RuleCounts | null> {
    const counts = await this.#sum(networkId, inside);
    if (counts === null) return null;
    const lans = this.#lans.for(this.#desired?.border ?? NO_BORDER) ?? [];
    const refused = counts.refused.map((kind) =>
      lans.some((lan) => lan.contains(IpAddress.parse(kind.destination)))
        ? { ...kind, isOnLan: true }
        : kind
    );
    const countedForMs = this.#times.ageMsOf(networkId, this.#options.clock.nowMs());
    return { ...counts, refused, ...(countedForMs !== undefined && { countedForMs }) };
  }

  /** Gets each reading of refusals. */
  set onRefused(listener: BorderCounts["onRefused"]) {
    this.#counts.onRefused = listener;
  }

  /** Reads the refusals now. @throws {NetlinkError} */
  async takeCounts(): Promise<void> {
    if (this.#desired?.border === undefined) return;
    await this.#inTurn(() => this.#places.forEach(({ live }) => live?.takeCounts()));
  }

  /** The name that a workload has last asked for, by each address that it has got. */
  outsideNamesOf(endpointIds: readonly Id[]): ReadonlyMap<string, string> {
    const resolutions = [...new Set(endpointIds.map((id) => this.#names.of({ id })))]
      .flatMap(({ all }) => all).filter(({ name }) => isOutsideName(name));
    return new Map(resolutions.map(({ address, asked }) => [`${address}`, asked]));
  }

  async #sum(networkId: Id, inside: RuleCounts | null): Promise<RuleCounts | null> {
    if (this.#desired?.border?.names[networkId] === undefined) {
      return sumOfCounts([inside, this.#counts.of(networkId)]);
    }
    const read = ({ live }: BorderPlace): RuleCounts => {
      live?.takeCounts();
      return { allowed: live?.countAllowed(networkId) ?? {}, refused: [], refusedCount: 0 };
    };
    const allowed = await this.#inTurn(() => this.#places.map(read));
    this.#saveChanges();
    return sumOfCounts([inside, ...allowed, this.#counts.of(networkId)]);
  }

  close(): void {
    if (this.#desired !== null && (!this.#names.isEmpty || this.#counts.hasChanged)) this.#save();
    this.#desired = null;
    const close = () => [...this.#places, this.#lans].forEach((one) => one.close());
    if (this.#turns === 0) close();
    else void this.#inTurn(close);
  }

  get #places(): readonly BorderPlace[] {
    return [this.#docker, this.#gateway];
  }

  #placeOf(workload: Pick<DesiredEndpoint, "target">): BorderPlace {
    return isOfDocker(workload) ? this.#docker : this.#gateway;
  }

  async #apply(place: BorderPlace, round: Round): Promise<void> {
    const { desired, problems } = round;
    const key = `border of ${place.title}`;
    if (place.failure !== null && problems.has(key)) return;
    const work = () =>
      this.#inTurn(() => {
        if (this.#desired !== desired) this.names.update(desired.border ?? NO_BORDER);
        this.#desired = desired;
        return place.apply(desired);
      });
    const isIdle = desired.border === undefined && place.live === null;
    const result = await (isIdle ? work() : this.#options.slicer.offThread(work));
    const repairs = result === "repaired" ? ["set the rules of the border"] : [];
    round.note(place.title, result === "right" ? 0 : 1, repairs);
    const others = place === this.#docker ? this.#docker.otherFailures : [];
    problems.set(key, "the border rules", [place.failure ?? [], others].flat());
  }

  /** One reading at a time, and outside of the turns: answers of DNS must not wait for it. */
  #readFlows(read: (live: LiveBorder) => Promise<void>): void {
    this.#reading = this.#reading.then(async () => {
      for (const { live } of this.#places) if (live !== null) await read(live);
    }).catch(() => this.#wantRound());
  }

  async #expire(live: LiveBorder): Promise<void> {
    const uses = await live.findUses();
    if (uses.size === 0) return;
    await this.#inTurn(() =>
      this.#places.some((one) => one.live === live) ? live.tidy(uses) : undefined
    );
  }

  /** The names of workloads without a border are saved only at the end. */
  #saveChanges(): void {
    const { workloads } = this.#desired?.border ?? NO_BORDER;
    if (this.#counts.hasChanged || workloads.some((one) => this.#names.of(one).hasChanged)) {
      this.#save(workloads);
    }
  }

  #save(only?: readonly GuardedWorkload[]): void {
    const names = this.#names.save(this.#options.clock.monotonicMs(), only);
    this.#counts.hasChanged = false;
    this.#file?.tryWrite({
      v: 1,
      names,
      counts: this.#counts.all,
      starts: [...this.#times.starts],
    });
  }

  #followDocker(): void {
    if (this.#isLookDue) return;
    this.#isLookDue = true;
    this.#inTurn(async () => {
      this.#isLookDue = false;
      const failures = () => [this.#docker.failure, ...this.#docker.otherFailures];
      const before = failures();
      if (this.#desired !== null) await this.#docker.apply(this.#desired);
      if (!isSameJson(before, failures())) this.#wantRound();
    }).catch(() => this.#wantRound());
  }

  #findSideDoors({ border = NO_BORDER, endpoints }: Desired, phase: number): void {
    const before = this.faults();
    const denying = border.workloads.filter((one) => isDenying(one) && !one.isService);
    const present = new Set(denying.map(({ id }) => id));
    for (const id of this.#sideDoors.keys()) if (!present.has(id)) this.#sideDoors.delete(id);
    const senders = this.#docker.live?.elementsOf(PORTS_TABLE, SENDERS) ?? [];
    const macs = new Set([...endpoints.map(({ mac }) => mac), ...senders.map(([, mac]) => mac)]);
    for (const workload of denying.filter((_, at) => at % POLLS_PER_LOOK === phase)) {
      const fault = findSideDoor(this.#options.host, workload, macs);
      if (fault === null) this.#sideDoors.delete(workload.id);
      else this.#sideDoors.set(workload.id, fault);
    }
    if (!isSameJson(before, this.faults())) this.#wantRound();
  }

  #isOfHost(address: IpAddress): boolean {
    if (this.#hostAddresses === null) {
      const { host, namespace } = this.#options;
      const connection = new Connection(host.openTransport(namespace));
      try {
        this.#hostAddresses = new Set(
          connection.dump(dumpAddresses()).map((one) => `${one.address}`),
        );
      } finally {
        connection.close();
      }
    }
    return this.#hostAddresses.has(`${address}`);
  }

  #wantRound(): void {
    this.hasWork = true;
    this.#options.onNews();
  }

  #inTurn<Result>(work: () => Result | Promise<Result>): Promise<Result> {
    this.#turns++;
    const result = this.#turn.then(work).finally(() => this.#turns--);
    this.#turn = result.catch(() => {});
    return result;
  }
}
