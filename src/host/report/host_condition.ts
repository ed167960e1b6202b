import { TlsDialError } from "../../lib/tls/mod.ts";
import type {
  ClockSkew,
  FaultCode,
  HostStatus,
  KnownFault,
  NodeReport,
  PeerFault,
  ReportReply,
} from "../../model/mod.ts";
import {
  clockSkew,
  faultIf,
  Level,
  limitFaults,
  singleFaultsOf,
  unreadyOf,
} from "../../protocol/mod.ts";
import { NodeError } from "../../protocol/trust/mod.ts";
import type { HostAgentOptions } from "../host_agent_options.ts";
import type { ManagerContact } from "../identity/manager_contact.ts";
import type { Renewal } from "../identity/renewal.ts";
import type { LeaderRequests } from "../leader/leader_requests.ts";
import type { ProjectionStream } from "../leader/projection_stream.ts";
import type { DesiredState } from "../offline/mod.ts";
import type { OverlayStatus } from "../ports.ts";
import type { HostWorkloads } from "../workloads/host_workloads.ts";
import type { FaultSources } from "./fault_sources.ts";
import { HostCiphers } from "./host_ciphers.ts";
import { KernelLag } from "./kernel_lag.ts";
import { PathNews } from "./path_news.ts";
import { isSameStatus, outlineOf, reportOf, type ReportParts } from "./report.ts";
import type { Reporter } from "./reporter.ts";

/** Faults with which a host is not ready, even if its kernel has all of the projection. */
const NOT_READY: readonly FaultCode[] = [
  "copy",
  "wrong-address",
  "interface-down",
  "reports-refused",
  "no-boot-key",
];

/** Minimum step of the wall clock that is reported at once. The machine may have slept, or been set back to a snapshot. */
const CLOCK_STEP_MS = 2_000;

interface Parts {
  readonly contact: ManagerContact;
  readonly requests: LeaderRequests;
  readonly desired: DesiredState;
  readonly workloads: HostWorkloads;
  readonly renewal: Renewal;
  readonly stream: ProjectionStream;
  readonly reporter: Reporter;
  readonly faultSources: FaultSources;
  /** The format level that the leader accepts. */
  readonly level: () => number;
}

/** How this host is: what it reports to the leader, what the leader answers, and the status that shows both. */
export class HostCondition {
  readonly #options: HostAgentOptions;
  readonly #parts: Parts;
  readonly #pathNews: PathNews;
  readonly #lag: KernelLag;
  readonly #ciphers: HostCiphers | undefined;
  readonly #ready = Promise.withResolvers<void>();
  /** Whether the leader has accepted a report of this process. */
  #isHeard = false;
  /** As of the last frame of the stream. */
  #skew: ClockSkew = {};
  /** Faults between this host and others, as the leader last reported them. */
  #peerFaults: readonly PeerFault[] = [];
  #uncheckedNetworks: readonly string[] | undefined;
  /** What the leader has last objected to. */
  #objection: string | null = null;
  /** Outline of the last report that the leader has taken. */
  #toldOutline = "";
  /** How far the wall clock was from the monotonic one at the last report. */
  #reportedOffsetMs = 0;
  /** The overlay's status in the last report. */
  #reportedStatus: OverlayStatus | null = null;

  constructor(options: HostAgentOptions, parts: Parts) {
    this.#options = options;
    this.#parts = parts;
    this.#lag = new KernelLag(options.clock);
    this.#pathNews = new PathNews(
      options.clock,
      () => options.paths?.() ?? null,
      () => this.#parts.level() >= Level.unattended ? options.line?.() ?? null : null,
    );
    this.#ciphers = options.probeChacha && new HostCiphers({
      clock: options.clock,
      projection: () => parts.desired.leader.value,
      probe: options.probeChacha,
      onChange: () => void parts.reporter.send(),
    });
    parts.faultSources.add(() => this.#ciphers?.faults() ?? []);
  }

  get ready(): Promise<void> {
    return this.#ready.promise;
  }

  /** How this host's clock differs from the leader's; empty without a leader. */
  get skew(): ClockSkew {
    return this.#parts.desired.connection.isConnected ? this.#skew : {};
  }

  get refusalAsCopy(): string | null {
    const { failure } = this.#parts.stream;
    return failure instanceof NodeError && failure.code === "copied" ? failure.message : null;
  }

  setStateTime(stateTimeMs: number): void {
    this.#skew = clockSkew(this.#options.clock.nowMs(), stateTimeMs);
  }

  /** A stream has begun, perhaps from a new leader. */
  streamOpened(): void {
    this.#pathNews.tellAgain();
    this.#parts.reporter.streamOpened();
  }

  /** The leader has sent a different projection. The kernel gets it afterwards. */
  projected(digest: string): void {
    this.#lag.received(digest, this.#options.overlay.status.applied);
  }

  /** Returns whether the leader needs a report. Only one is under way at a time, so a needless one delays the next by a round trip. */
  overlayChanged(status: OverlayStatus): boolean {
    if (this.#isHeard && this.#isApplied(status)) this.#ready.resolve();
    return this.#reportedStatus === null || !isSameStatus(this.#reportedStatus, status);
  }

  /** The next report to the leader. */
  report(): NodeReport {
    this.#reportedOffsetMs = this.#clockOffsetMs();
    this.#reportedStatus = this.#options.overlay.status;
    const paths = this.#parts.level() >= Level.sites ? this.#pathNews.next() : {};
    const report = { ...this.#describe(this.#options.bootKeys), ...paths };
    // With a kept projection, the next process would hand out an endpoint that this report deletes.
    if (report.gone.length > 0 && !this.#parts.workloads.isSaved) {
      this.#parts.desired.kept.discard();
    }
    return report;
  }

  /** Whether the leader should get a report before one is due. */
  isChanged(): boolean {
    // This uses up no number. Only numbers without gaps show a machine that was set back to a snapshot.
    const nextReport = () => ({ number: 0, bootKey: null });
    const draft = this.#describe({ pair: this.#options.bootKeys.pair, nextReport });
    return draft.gone.length > 0 || draft.stopped !== undefined ||
      outlineOf(draft) !== this.#toldOutline ||
      Math.abs(this.#clockOffsetMs() - this.#reportedOffsetMs) > CLOCK_STEP_MS ||
      (this.#parts.level() >= Level.sites && this.#pathNews.isChanged());
  }

  #clockOffsetMs(): number {
    const { clock, clockOffsetMs } = this.#options;
    return clockOffsetMs?.() ?? clock.nowMs() - clock.monotonicMs();
  }

  #describe(bootKeys: ReportParts["bootKeys"]): NodeReport {
    const { overlay: { status }, ipsec, pathRevision, facts, addresses, clock } = this
      .#options;
    const { stream, workloads, renewal, faultSources, level } = this.#parts;
    const addressFault = addresses.fault();
    const chacha = this.#ciphers?.stance();
    const own = facts();
    const featureLevel = Math.min(own.featureLevel, this.#options.upgrades?.maxLevel ?? Infinity);
    const report = reportOf({
      received: stream.received,
      status,
      faults: [...this.#ownFaults(addressFault), ...faultSources.recent()],
      level: level(),
      // A machine without the node's addresses may be a copy, which must not delete the original's endpoints.
      gone: addressFault === null ? workloads.gone() : [],
      bootKeys,
      ipsec: ipsec(),
      pathRevision: pathRevision(),
      facts: { ...own, featureLevel, ...(chacha && { chacha }) },
    });
    const verdicts = this.#options.verdicts?.() ?? [];
    const stopped = addressFault === null ? workloads.stopped() : [];
    return {
      ...report,
      nowMs: clock.nowMs(),
      ...(level() >= Level.spokes
        ? { verdicts }
        : level() >= Level.services && { unready: unreadyOf(verdicts) }),
      ...(stopped.length > 0 && { stopped }),
      credentials: renewal.credentials,
      ...(level() >= Level.fleets && { upgrade: this.#options.upgrades?.report(level()) }),
    };
  }

  /** The answer to a report may make the boot key usable or useless: the data plane must know both. */
  answered(report: NodeReport, reply: ReportReply): void {
    const { bootKeys } = this.#options;
    const { requests, renewal, workloads, desired, stream, reporter } = this.#parts;
    const before = bootKeys.pair;
    this.#peerFaults = reply.faults;
    if (reply.steadyMs !== undefined) requests.setSteadyTime(reply.steadyMs);
    if (reply.credentials !== undefined) {
      renewal.obey(reply.credentials, report.credentials);
    }
    const key = bootKeys.answered(report.number, reply);
    if (report.number > reply.seenBefore) {
      this.#isHeard = true;
      this.#toldOutline = outlineOf(report);
      this.#pathNews.taken(report);
      this.#uncheckedNetworks = reply.uncheckedNetworks;
      this.#objection = reply.objection ?? null;
      this.#options.addresses.answered(report.facts, reply);
      if (this.#isApplied(this.#options.overlay.status)) this.#ready.resolve();
      workloads.forget(report.gone);
      if ("upgrade" in report) this.#options.upgrades?.obey(reply.upgrade);
    }
    if (bootKeys.pair !== before) desired.changed();
    if (key === "same-key") return;
    stream.reopen();
    void reporter.send();
  }

  status(): Omit<HostStatus, "nodeId" | "clusterId" | "role" | "manager"> {
    const { hostname, agentVersion, encryption, gateway, controlAddress, vtepAddress } = this
      .#options.facts();
    const { status } = this.#options.overlay;
    const { stream: { failure }, contact: { link, incarnation }, renewal } = this.#parts;
    const { sinceMs: aloneSinceMs, isConnected: connected } = this.#parts.desired.connection;
    const spares = this.#parts.workloads.spareCounts;
    const faults = [
      ...this.#contactFaults(),
      ...this.#ownFaults(this.#options.addresses.fault()),
      ...this.#parts.faultSources.read(),
    ];
    // Without a leader, packets go on. But a cluster that goes on without this host has peers that it does not know.
    const isLeftOut = failure?.cause instanceof NodeError && failure.cause.code === "superseded";
    return {
      incarnation: incarnation.known,
      hostname,
      agentVersion,
      controlAddress,
      vtepAddress,
      encryption,
      gateway,
      connected,
      leaderAddress: link.leaderAddress,
      ...(connected && { leaderConfirmed: link.isConfirmed }),
      certificateNotAfter: new Date(renewal.notAfterMs).toISOString(),
      ...this.skew,
      ...(failure?.cause instanceof TlsDialError && failure.cause.code === "clock" &&
        { datesRefused: true }),
      ...(aloneSinceMs !== null && { aloneSince: new Date(aloneSinceMs).toISOString() }),
      ...(spares.length > 0 && { spares }),
      applied: status.applied,
      ready: this.#isApplied(status) && !faults.some(({ code }) => NOT_READY.includes(code)) &&
        !isLeftOut && this.#peerFaults.length === 0,
      hostFaults: limitFaults(faults),
      ...singleFaultsOf(faults),
      faults: this.#peerFaults,
      ...(this.#uncheckedNetworks && { uncheckedNetworks: this.#uncheckedNetworks }),
      ipsec: this.#options.ipsec(),
      unguarded: status.unguarded,
      counters: {},
    };
  }

  /** The faults of the host's addresses, of its boot key and of its data plane. */
  #ownFaults(addressFault: string | null): readonly KnownFault[] {
    const { bootKeys, overlay } = this.#options;
    const { kept, pins, leader } = this.#parts.desired;
    return [
      ...faultIf("wrong-address", addressFault),
      ...faultIf("no-boot-key", bootKeys.fault),
      ...overlay.status.faults,
      ...pins.faults(leader.value),
      // Never from an earlier reading: without this fault, a report confirms that the disk has the projection.
      ...faultIf("projection-not-kept", kept.fault ?? pins.fault),
    ];
  }

  /** The faults between this host and the leader. No report has them: the leader knows them, or gets no report. */
  #contactFaults(): readonly KnownFault[] {
    const { stream: { failure }, reporter, desired, workloads } = this.#parts;
    const connected = desired.connection.isConnected;
    // Only without contact: an address on a dead interface can be reachable through a different one.
    const name = connected ? null : this.#options.addresses.deadInterface();
    const isUnlisted = !connected && this.#parts.contact.link.isUnlisted;
    return [
      ...faultIf("copy", this.refusalAsCopy),
      ...faultIf(
        "interface-down",
        name && `The interface ${name} is down or has no carrier. See \`ip link show ${name}\``,
      ),
      ...faultIf("reports-refused", reporter.refusal),
      ...(isUnlisted ? [{ code: "unlisted", subject: null, arguments: {} } as const] : []),
      ...faultIf("no-contact", connected ? null : failure?.message ?? ""),
      ...desired.connection.faults(workloads.heldCount, workloads.spareCounts),
      ...desired.peers.faults(desired.merged),
      ...faultIf("objection", this.#objection),
    ];
  }

  #isApplied({ applied }: OverlayStatus): boolean {
    return this.#lag.isUpToDate(applied);
  }
}
