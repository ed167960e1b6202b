import { TlsDialError } from "../../lib/tls/mod.ts";
import type { ClockSkew, HostStatus, NodeReport, PeerFault, ReportReply } from "../../model/mod.ts";
import { clockSkew } from "../../protocol/mod.ts";
import { NodeError } from "../../protocol/trust/mod.ts";
import type { HostAgentOptions } from "../host_agent_options.ts";
import type { ManagerContact } from "../identity/manager_contact.ts";
import type { Renewal } from "../identity/renewal.ts";
import type { LeaderRequests } from "../leader/leader_requests.ts";
import type { NewestProjection } from "../leader/newest_projection.ts";
import type { ProjectionStream } from "../leader/projection_stream.ts";
import type { OverlayStatus } from "../ports.ts";
import type { Attachments } from "../workloads/attachments.ts";
import { lastErrorOf, reportOf } from "./report.ts";
import type { Reporter } from "./reporter.ts";

interface Parts {
  readonly contact: ManagerContact;
  readonly requests: LeaderRequests;
  readonly projection: NewestProjection;
  readonly attachments: Attachments;
  readonly renewal: Renewal;
  readonly stream: ProjectionStream;
  readonly reporter: Reporter;
}

/** How this host is: what it reports to the leader, what the leader answers, and the status that shows both. */
export class HostCondition {
  readonly #options: HostAgentOptions;
  readonly #parts: Parts;
  readonly #ready = Promise.withResolvers<void>();
  /** Whether the leader has accepted a report of this process. */
  #isHeard = false;
  /** As of the last frame of the stream. */
  #skew: ClockSkew = {};
  /** Faults between this host and others, as the leader last reported them. */
  #faults: readonly PeerFault[] = [];
  /** What the leader has last objected to. */
  #objection: string | null = null;

  constructor(options: HostAgentOptions, parts: Parts) {
    this.#options = options;
    this.#parts = parts;
  }

  get ready(): Promise<void> {
    return this.#ready.promise;
  }

  /** How this host's clock differs from the leader's; empty without a leader. */
  get skew(): ClockSkew {
    return this.#parts.stream.connected ? this.#skew : {};
  }

  get refusalAsCopy(): string | null {
    const { failure } = this.#parts.stream;
    return failure instanceof NodeError && failure.code === "copied" ? failure.message : null;
  }

  setStateTime(stateTimeMs: number): void {
    this.#skew = clockSkew(this.#options.clock.nowMs(), stateTimeMs);
  }

  overlayChanged(status: OverlayStatus): void {
    if (this.#isHeard && this.#isApplied(status)) this.#ready.resolve();
  }

  /** The next report to the leader. */
  report(): NodeReport {
    const { overlay: { status }, bootKeys, ipsec, pathRevision, facts, addresses, clock } = this
      .#options;
    const { stream, attachments, renewal } = this.#parts;
    const fault = addresses.fault();
    const report = reportOf({
      received: stream.received,
      status,
      lastError: fault ?? bootKeys.fault ?? lastErrorOf(status),
      // A machine without the node's addresses may be a copy, which must not delete the original's endpoints.
      gone: fault === null ? attachments.gone() : [],
      bootKeys,
      ipsec: ipsec(),
      pathRevision: pathRevision(),
      facts: facts(),
    });
    return { ...report, nowMs: clock.nowMs(), credentials: renewal.credentials };
  }

  /** The answer to a report may make the boot key usable or useless: the data plane must know both. */
  answered(report: NodeReport, reply: ReportReply): void {
    const { bootKeys } = this.#options;
    const { requests, renewal, attachments, stream, reporter } = this.#parts;
    const before = bootKeys.pair;
    this.#faults = reply.faults;
    if (reply.steadyMs !== undefined) requests.setSteadyTime(reply.steadyMs);
    if (reply.credentials !== undefined) {
      renewal.obey(reply.credentials, report.credentials);
    }
    const key = bootKeys.answered(report.number, reply);
    if (report.number > reply.seenBefore) {
      this.#isHeard = true;
      this.#objection = reply.objection ?? null;
      this.#options.addresses.answered(report.facts, reply);
      if (this.#isApplied(this.#options.overlay.status)) this.#ready.resolve();
      attachments.forget(report.gone);
    }
    if (bootKeys.pair !== before) attachments.projectionChanged();
    if (key === "same-key") return;
    stream.reopen();
    void reporter.send();
  }

  status(): Omit<HostStatus, "nodeId" | "clusterId" | "role" | "manager"> {
    const { hostname, agentVersion, encryption, gateway, controlAddress, vtepAddress } = this
      .#options.facts();
    const { overlay: { status }, addresses, bootKeys } = this.#options;
    const { stream: { connected, failure }, contact: { link, incarnation }, renewal } = this.#parts;
    const cutOff = this.#whyCutOff();
    // On a copy, hide the address fault: a copy with the original's address would do more harm.
    const fault = this.refusalAsCopy ?? addresses.fault();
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
      applied: status.applied,
      ready: this.#isApplied(status) && (fault ?? cutOff ?? bootKeys.fault) === null &&
        !isLeftOut &&
        this.#faults.length === 0,
      lastError: fault ?? cutOff ?? failure?.message ?? bootKeys.fault ?? lastErrorOf(status) ??
        this.#objection,
      ...(fault !== null && { addressFault: fault }),
      faults: this.#faults,
      ipsec: this.#options.ipsec(),
      unguarded: status.unguarded,
      counters: {},
    };
  }

  /** A cause on this host for which the leader hears nothing of it, and the remedy; or null. */
  #whyCutOff(): string | null {
    const { stream, reporter } = this.#parts;
    // Only without contact: an address on a dead interface can be reachable through a different one.
    const name = stream.connected ? null : this.#options.addresses.deadInterface();
    if (name === null) return reporter.refusal;
    return `The interface ${name} is down or has no carrier: see \`ip link show ${name}\``;
  }

  #isApplied({ applied }: OverlayStatus): boolean {
    return applied === this.#parts.projection.value?.digest;
  }
}
