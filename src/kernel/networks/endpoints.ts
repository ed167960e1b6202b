import { type Id, isSameJson } from "../../base/mod.ts";
import type { Connection, Link } from "../../lib/netlink/mod.ts";
import type { Host, Namespace } from "../access/mod.ts";
import { type DesiredEndpoint, portName } from "../round/mod.ts";
import { type ApplyContext, applyOperations } from "./apply.ts";
import type { LiveSandbox } from "./live_sandbox.ts";
import { EMPTY_SANDBOX, linkNamed, type Sandbox, type TargetState } from "./model.ts";
import type { Device, Operation } from "./operation.ts";
import { type EndpointPlan, planEndpoint } from "./plan_endpoint.ts";
import { planBridgeEntry } from "./plan_entries.ts";
import { WorkloadLooks } from "./workload.ts";

/** State of an endpoint; "refused" is reported as a problem. */
export type EndpointKind = EndpointPlan["kind"];

/** With what a workload was last found right. */
interface Verified {
  readonly endpoint: DesiredEndpoint;
  readonly port: Link;
  /** Whether the port was right, too. */
  readonly isPortRight: boolean;
}

interface EndpointState {
  readonly kind: EndpointKind;
  /** Whether it has been attached since this agent started. */
  readonly seen: "seen" | "unseen";
  readonly verified: Verified | null;
  /** How often its workload had to be read again. */
  readonly rereads: number;
}

const UNKNOWN: EndpointState = { kind: "waiting", seen: "unseen", verified: null, rereads: 0 };

/** What a step for one endpoint did. */
export interface EndpointReport {
  readonly operations: readonly Operation[];
  readonly failures: readonly string[];
  /** Whether it was attached before. Then the operations are repairs. */
  readonly wasAttached: boolean;
}

/** The endpoints of one host: keeps their states and attaches them. */
export class Endpoints {
  readonly #hostNamespace: Namespace;
  readonly #states = new Map<Id, EndpointState>();
  /** What was read from workloads in this round, since the last change that we made in one. */
  readonly #looks: WorkloadLooks;

  constructor(host: Host, hostNamespace: Namespace) {
    this.#hostNamespace = hostNamespace;
    this.#looks = new WorkloadLooks(host);
  }

  /** Ends a round: what was read from workloads is forgotten. */
  endRound(): void {
    this.#looks.close();
  }

  /** Its state when it was last looked at. */
  kindOf(id: Id): EndpointKind {
    return (this.#states.get(id) ?? UNKNOWN).kind;
  }

  /** Has the next round read the workloads of these endpoints again. */
  readAgain(isMeant: (id: Id) => boolean): void {
    this.#looks.close();
    for (const [id, state] of this.#states) {
      if (isMeant(id)) {
        this.#states.set(id, { ...state, verified: null, rereads: state.rereads + 1 });
      }
    }
  }

  /** Forgets all endpoints but these. */
  keepOnly(endpoints: readonly DesiredEndpoint[]): void {
    const ids = new Set(endpoints.map(({ id }) => id));
    for (const id of this.#states.keys()) {
      if (!ids.has(id)) this.#states.delete(id);
    }
  }

  /** Notes that the endpoint's network cannot be had. While the endpoint has its port, its state stays. */
  noteUnusable({ id }: DesiredEndpoint, live: LiveSandbox | null): void {
    const port = live === null ? null : linkNamed(live.sandbox.links, portName(id));
    if (port !== null) return;
    const before = this.#states.get(id) ?? UNKNOWN;
    this.#states.set(id, { ...before, kind: "refused", verified: null });
  }

  /** Whether an endpoint was right, and nothing of it has changed since. This costs a small part of a plan. */
  isSettled(endpoint: DesiredEndpoint, sandbox: Sandbox): boolean {
    const verified = this.#states.get(endpoint.id)?.verified;
    if (!verified?.isPortRight) return false;
    const { port } = verified;
    return sandbox.links.get(port.index) === port && isSameJson(endpoint, verified.endpoint) &&
      planBridgeEntry(endpoint.mac, sandbox, port).length === 0;
  }

  /** The dry run for one endpoint. If an attached one is right, the next round need not enter its workload again. */
  preview(endpoint: DesiredEndpoint, live: LiveSandbox | null, bridge: Device): EndpointPlan {
    const before = this.#states.get(endpoint.id) ?? UNKNOWN;
    const port = live && linkNamed(live.sandbox.links, portName(endpoint.id));
    const plan = this.#plan(endpoint, live, bridge);
    const isRight = plan.kind === "attached" && plan.operations.length === 0;
    if (isRight && before.kind === "attached" && port !== null) {
      // That round still plans the port, and begins the watches that the endpoint needs.
      this.#states.set(endpoint.id, {
        ...before,
        verified: { endpoint, port, isPortRight: false },
      });
    }
    return plan;
  }

  #plan(endpoint: DesiredEndpoint, live: LiveSandbox | null, bridge: Device): EndpointPlan {
    const sandbox = live?.sandbox ?? EMPTY_SANDBOX;
    const target = this.#lookAtTarget(endpoint, sandbox, live?.connection ?? null);
    const { seen } = this.#states.get(endpoint.id) ?? UNKNOWN;
    return planEndpoint(endpoint, sandbox, bridge, target, seen);
  }

  /** Plans one endpoint and applies the plan. */
  async round(
    context: ApplyContext,
    live: LiveSandbox,
    bridge: Device,
    endpoint: DesiredEndpoint,
  ): Promise<EndpointReport> {
    const before = this.#states.get(endpoint.id) ?? UNKNOWN;
    const wasAttached = before.kind === "attached";
    if ((endpoint.routes ?? endpoint.routeMtuBytes) !== undefined) live.watchRoutes();
    if (endpoint.ip6 !== undefined) live.watchIpv6();
    const plan = this.#plan(endpoint, live, bridge);
    const planned = linkNamed(live.sandbox.links, portName(endpoint.id));
    if (plan.kind !== "attached") {
      this.#states.set(endpoint.id, { ...before, kind: plan.kind, verified: null });
      const failures = plan.kind === "refused" ? [plan.reason] : [];
      return { operations: [], failures, wasAttached };
    }
    const { operations } = plan;
    if (operations.length > 0) this.#looks.close();
    const failures = await applyOperations(context, live, operations);
    await live.look(this.#hostNamespace, () => context.slicer.pause());
    // A failure may have left nothing of the endpoint: the next look shows it.
    const done = failures.length === 0;
    const { rereads } = this.#states.get(endpoint.id) ?? UNKNOWN;
    const port = linkNamed(live.sandbox.links, portName(endpoint.id));
    const isCurrent = done && rereads === before.rereads && port !== null;
    const isPortRight = operations.length === 0 && port === planned;
    this.#states.set(endpoint.id, {
      kind: done ? "attached" : "refused",
      seen: done ? "seen" : before.seen,
      verified: isCurrent ? { endpoint, port, isPortRight } : null,
      rereads,
    });
    return { operations, failures, wasAttached };
  }

  /** A workload that was right is not read again until a change in it is reported. */
  #lookAtTarget(
    endpoint: DesiredEndpoint,
    sandbox: Sandbox,
    connection: Connection | null,
  ): TargetState {
    const port = linkNamed(sandbox.links, portName(endpoint.id));
    const verified = this.#states.get(endpoint.id)?.verified;
    const isKnown = verified && port !== null && isSameVeth(port, verified.port) &&
      isSameJson(endpoint, verified.endpoint);
    return isKnown ? { kind: "absent" } : this.#looks.look(connection, endpoint.target);
  }
}

function isSameVeth(one: Link, other: Link): boolean {
  return one.index === other.index && one.linkIndex === other.linkIndex &&
    one.linkNamespaceId === other.linkNamespaceId;
}
