import { type Id, newId } from "../../base/mod.ts";
import type {
  Attachment,
  AttachmentRequest,
  AttachRequest,
  EndpointNames,
  HandoverClaim,
  KnownFault,
  LocalEndpoint,
  SpareCount,
  WorkloadTarget,
} from "../../model/mod.ts";
import { joiningFaults } from "../../protocol/mod.ts";
import type { HostAgentOptions } from "../host_agent_options.ts";
import { HostError } from "../host_error.ts";
import type { LeaderRequests } from "../leader/leader_requests.ts";
import type { LevelSource, PlaceUses } from "../ports.ts";
import { HostSpares } from "../spares/host_spares.ts";
import type { Spare } from "../spares/spare.ts";
import { hasNames, possibleAliases } from "./aliases.ts";
import type { OpenLease } from "./attachment_lives.ts";
import { type AttachmentRecord, type AttachmentStore, isOfHost } from "./attachment_store.ts";
import { Attachments } from "./attachments.ts";
import type { DesiredPort } from "./attachments_options.ts";
import { projectedEndpoints } from "./held_endpoints.ts";
import { HostInterfaces } from "./host_interfaces.ts";
import { viewAttachment } from "./host_views.ts";
import { lostNameFaults, lostPortFaults } from "./lost_names.ts";

/** What {@linkcode HostWorkloads} needs of the host's agent. */
export interface HostWorkloadsParts {
  readonly nodeId: Id;
  readonly store: AttachmentStore;
  readonly desired: DesiredPort;
  readonly requests: LeaderRequests;
  readonly reporter: LevelSource;
  /** Ends a pause of the search for a leader, because a workload waits. */
  readonly hurry: () => void;
}

/** The workloads of this host, and the endpoints that it has for them. */
export class HostWorkloads {
  /** The host's own interfaces on networks. */
  readonly interfaces: HostInterfaces;
  readonly #options: HostAgentOptions;
  readonly #parts: HostWorkloadsParts;
  readonly #desired: DesiredPort;
  readonly #attachments: Attachments;
  readonly #spares: HostSpares;

  /** Takes over those of an earlier process. */
  constructor(options: HostAgentOptions, parts: HostWorkloadsParts) {
    this.#options = options;
    const { nodeId, desired, requests, reporter } = this.#parts = parts;
    const { connection, leader: projection } = this.#desired = desired;
    const ports = {
      ...options,
      ...parts,
      projection,
      isConnected: () => connection.isConnected,
      tellLeader: () => reporter.send(),
    };
    this.#spares = new HostSpares({ ...ports, attachments: () => this.#attachments });
    this.#attachments = new Attachments({
      ...ports,
      requireResources: (attachments) => options.requireResources?.(attachments),
      createEndpoints: (wanted, signal) => requests.createEndpoints(wanted, signal),
      spares: this.#spares,
      holdsEndpoints: () => connection.isCutOff,
      refresh: () => {
        this.#spares.changed();
        desired.changed();
      },
      onChange: () => void reporter.send(),
    });
    this.interfaces = new HostInterfaces(options, {
      attachments: this.#attachments,
      projection,
      reporter,
      askForPods: (id, signal) => requests.askForPods(id, signal),
      askWhatCloses: (network, signal) => requests.closingPrefixes(nodeId, network, signal),
      newId: () => newId(options.random),
      detach: (id) => this.detach(id),
    });
  }

  /** It stays the same object until it changes. */
  get uses(): PlaceUses {
    return this.#spares.uses;
  }

  get spares(): readonly Spare[] {
    return this.#spares.all;
  }

  /** How many spares are left on each network. */
  get spareCounts(): readonly SpareCount[] {
    return this.#spares.counts;
  }

  /** Whether new workloads take spare endpoints now. */
  get lendsSpares(): boolean {
    return this.#spares.areLent;
  }

  /** The number of attachments whose endpoints wait for their workloads. */
  get heldCount(): number {
    return this.#attachments.held().length;
  }

  /** As {@linkcode Attachments.isSaved}. */
  get isSaved(): boolean {
    return this.#attachments.isSaved;
  }

  /** Attaches a workload to all networks or to none. Its interfaces exist when this resolves. */
  async attach(request: AttachRequest): Promise<Attachment> {
    this.#parts.hurry();
    try {
      await this.#untilDecided(request.signal);
      const asked = await this.#withPossibleAliases(request.request);
      return this.#view(await this.#attachments.attach(asked, request));
    } catch (cause) {
      const lacksLeader = cause instanceof HostError && cause.code === "unavailable";
      if (!lacksLeader || !this.#desired.connection.isOffline) throw cause;
      const message = `${cause.message}. Without a leader and a spare endpoint, only a workload ` +
        "that ran here starts, with the same name, networks, aliases and ports";
      throw new HostError("unavailable", message, { cause });
    }
  }

  /** The names of the containers on a network whose endpoints are held for their runtime. */
  async heldNames(networkId: Id | null, signal: AbortSignal): Promise<readonly string[]> {
    await this.#untilDecided(signal);
    const projection = this.#desired.leader.value;
    if (projection === null) return [];
    return this.#attachments.held().filter(({ workload }) => workload.target.kind === "handover")
      .flatMap((record) => projectedEndpoints(record, projection))
      .flatMap(({ network, own }) =>
        (networkId ?? network.id) === network.id ? own.name ?? [] : []
      );
  }

  /** Opens a lease of an attachment. Closing it only triggers a check of the workload. */
  openLease(id: Id): OpenLease {
    return this.#attachments.openLease(id);
  }

  /** Notes what a runtime has said about an interface that was handed over to it. */
  claim(id: Id, claim: HandoverClaim): void {
    this.#attachments.claim(id, claim);
  }

  /** Replaces the names of an endpoint of this host. Only those of a spare need no leader. @throws {HostError} */
  async rename(
    endpointId: Id,
    { name, aliases: all }: EndpointNames,
    signal: AbortSignal,
  ): Promise<void> {
    const spares = this.#spares;
    if (spares.isUnclaimed(endpointId)) return spares.rename(endpointId, { name, aliases: all });
    const names = { name, aliases: await possibleAliases(all, this.#parts.reporter) };
    // The caller asks again and again for what was left out.
    if (names.aliases !== all && hasNames(this.#desired.merged, endpointId, names)) return;
    await this.#parts.requests.renameEndpoint(endpointId, names, signal);
  }

  /** The attachments of all workloads, ordered by id. */
  attachments(): readonly Attachment[] {
    return this.#attachments.list().filter((record) => !isOfHost(record)).map((record) =>
      this.#view(record)
    );
  }

  /** The workload that has an endpoint of this host; null: none has. */
  targetOf(endpointId: Id): WorkloadTarget | null {
    return this.#attachments.list().find(({ phase, endpoints }) =>
      phase === "present" && endpoints.some((one) => one.endpointId === endpointId)
    )?.workload.target ?? null;
  }

  /** Takes a workload off its networks, and tells the leader. */
  async detach(id: Id): Promise<void> {
    await this.#attachments.detach(id);
    // Without a leader, a later report tells it. Waiting would only delay the end of each container.
    if (this.#desired.connection.isConnected) await this.#parts.reporter.send();
  }

  /** What the kernel should have of the workloads. */
  localEndpoints(): readonly LocalEndpoint[] {
    return this.#attachments.localEndpoints();
  }

  /** Endpoints that the leader should delete. */
  gone(): readonly Id[] {
    return [...new Set([...this.#attachments.gone(), ...this.#spares.gone()])];
  }

  /** The leader has deleted these endpoints. */
  forget(endpointIds: readonly Id[]): void {
    this.#attachments.forget(endpointIds);
    this.#spares.forget(endpointIds);
  }

  /** These endpoints have gone from the kernel with their workload. */
  endpointsGone(endpointIds: ReadonlySet<Id>): void {
    this.#attachments.endpointsGone(endpointIds);
  }

  /** There is a new projection, from a leader or from an earlier process. */
  projectionChanged(): void {
    const { received } = this.#desired.leader;
    if (received !== null) this.#spares.take(received);
    this.#attachments.projectionChanged();
    this.#spares.changed();
  }

  /** A leader has sent a projection, or has said that the last one still holds. */
  leaderAnswered(): void {
    this.#attachments.release();
    this.#spares.changed();
  }

  /** Peers may have confirmed the present names. */
  peersConfirmed(): void {
    this.#spares.confirm();
  }

  faults(): readonly KnownFault[] {
    const [records, projection] = [this.#attachments.list(), this.#desired.merged];
    return [
      ...joiningFaults(this.#joining()),
      ...lostNameFaults(records, projection),
      ...lostPortFaults(records, projection),
      ...this.#spares.faults(),
    ];
  }

  /** This host is no longer a member. */
  removed(): void {
    this.#spares.close();
  }

  /** Everything stays attached. */
  close(): void {
    this.#spares.close();
    this.#attachments.close();
  }

  /** A new process that could start a workload by itself first finds out whether it has a leader. */
  async #untilDecided(signal: AbortSignal): Promise<void> {
    if (this.#spares.exist || this.heldCount > 0) {
      await this.#desired.connection.untilDecided(signal);
    }
  }

  async #withPossibleAliases(asked: AttachmentRequest): Promise<AttachmentRequest> {
    const { container, aliases = [] } = asked;
    if (container === undefined || !aliases.some((alias) => alias.includes("."))) return asked;
    // The cluster's level allows them if it allows spares, or if the predecessor has them.
    if (this.#spares.exist || this.#attachments.predecessorOf(asked) !== null) return asked;
    return { ...asked, aliases: await possibleAliases(aliases, this.#parts.reporter) };
  }

  /** A view searches the projection, so only these few get one. */
  #joining(): readonly Attachment[] {
    return this.#attachments.joining().map((record) => this.#view(record));
  }

  #view(record: AttachmentRecord): Attachment {
    const { overlay, hostDns } = this.#options;
    const dns = hostDns?.() ?? { search: [], options: [] };
    const view = viewAttachment(record, this.#desired.merged, overlay.status, dns);
    return { ...view, joinsNetworks: this.#attachments.joinsNetworks(record) };
  }
}
