import { type Id, isSameJson } from "../../base/mod.ts";
import type {
  Attachment,
  KnownFault,
  LocalEndpoint,
  ProjectedEndpoint,
  ProjectedNetwork,
  Projection,
  ServiceTerms,
  WorkloadTrouble,
  WorkloadVerdict,
} from "../../model/mod.ts";
import {
  BY_NODE,
  CHECK_MS,
  checkKey,
  checkKeysIn,
  chooseBackends,
  isBalanced,
  isReplicaOf,
  readinessIn,
  replicasOf,
  serviceNamesOf,
} from "../../protocol/mod.ts";
import type { RunFiles } from "../mod.ts";
import { type CheckTarget, RunningCheck, type RunningCheckPorts } from "./running_check.ts";
import { readVerdicts, writeVerdicts } from "./verdicts_file.ts";

/** What a container runtime says of its containers, by the `container` of their attachments. */
export interface RuntimeHealth {
  /** Follows these from now on, and no others. */
  watch(containers: readonly string[]): void;
  /** `ready` also for a container of a different runtime. Undefined: it has not told yet. */
  stateOf(container: string): WorkloadTrouble | "ready" | undefined;
  close(): void;
}

/** What {@linkcode OwnReadiness} works with. */
export interface OwnReadinessOptions extends RunningCheckPorts {
  readonly files: RunFiles;
  readonly runtime: RuntimeHealth;
  readonly projection: () => Projection | null;
  readonly workloads: () => {
    localEndpoints(): readonly LocalEndpoint[];
    attachments(): readonly Pick<Attachment, "container" | "interfaces">[];
  };
}

/** How long a workload may fail its first checks before that needs a look. */
const START_MS = 60_000;

/** An endpoint of this host that has a workload. */
interface Watched {
  /** Differs for each run of a container. Null: its runtime says nothing of health. */
  readonly container: string | null;
  readonly endpoint: ProjectedEndpoint;
  readonly network: ProjectedNetwork;
  /** What holds while its runtime has not told. */
  readonly presumed: WorkloadTrouble | "ready";
  /** By `checkKey`. */
  readonly checks: ReadonlyMap<string, RunningCheck>;
}

/** The readiness of this host's workloads. */
export class OwnReadiness {
  readonly #options: OwnReadinessOptions;
  #verdicts: readonly WorkloadVerdict[];
  /** Null before the first projection. */
  #watched: ReadonlyMap<Id, Watched> | null = null;
  #isClosed = false;

  /** Begins with what the last process has found. */
  constructor(options: OwnReadinessOptions) {
    this.#options = options;
    this.#verdicts = readVerdicts(options.files);
  }

  /** Ordered by network and id. It stays the same object until it changes. */
  get verdicts(): readonly WorkloadVerdict[] {
    return this.#verdicts;
  }

  /** Call it when the projection, the attachments or the runtime's word may have changed. */
  update(): void {
    const { runtime, files, onChange } = this.#options;
    const projection = this.#options.projection();
    if (projection === null || this.#isClosed) return;
    const containerOf = this.#listWorkloads();
    runtime.watch([...containerOf.values()].filter((one) => one !== null));
    const watched = new Map<Id, Watched>();
    const verdicts = projection.networks.flatMap((network) => {
      const keysOf = checkKeysIn(network.services);
      const own = BY_NODE.of(network.endpoints, projection.node.id);
      return own.flatMap((endpoint): WorkloadVerdict[] => {
        const [{ id }, container] = [endpoint, containerOf.get(endpoint.id)];
        if (container === undefined) {
          if (!network.services?.some((one) => isReplicaOf(one, endpoint))) return [];
          const checks = keysOf(endpoint).map((check) => ({ check, state: "starting" as const }));
          return [{ id, reason: "starting", ...(checks.length > 0 && { checks }) }];
        }
        const one = this.#watch(network, endpoint, container);
        watched.set(id, one);
        const reason = container === null ? "ready" : runtime.stateOf(container) ?? one.presumed;
        const checks = [...one.checks].flatMap(([check, { state }]) =>
          state ? { check, state } : []
        );
        if (reason === "ready" && checks.length === 0) return [];
        return [{
          id,
          ...(reason !== "ready" && { reason }),
          ...(checks.length > 0 && { checks }),
        }];
      });
    });
    this.#replace(watched);
    if (isSameJson(verdicts, this.#verdicts)) return;
    this.#verdicts = verdicts;
    writeVerdicts(files, verdicts);
    onChange();
  }

  /** One for each replica that fails. A start, a pause and a stop are what a person wanted. */
  faults(): readonly KnownFault[] {
    return this.#verdicts.flatMap(({ id, reason: trouble }): KnownFault[] => {
      const watched = this.#watched?.get(id);
      const reason = watched && this.#failureOf(watched, trouble);
      if (watched === undefined || reason === undefined) return [];
      const { endpoint, network } = watched;
      if (!isBalanced(endpoint, network.endpoints, serviceNamesOf(network))) return [];
      const subject = endpoint.name === null ? endpoint.ip : `${endpoint.name}.${network.name}`;
      return [{ code: "replica-failing", subject, arguments: { reason } }];
    });
  }

  /** Ends the checks. */
  close(): void {
    this.#isClosed = true;
    this.#replace(new Map());
    this.#options.runtime.close();
  }

  /** The container of each endpoint that has a workload. */
  #listWorkloads(): ReadonlyMap<Id, string | null> {
    const workloads = this.#options.workloads();
    const local = workloads.localEndpoints();
    const attachments = local.some(({ target }) => target.kind === "handover")
      ? workloads.attachments()
      : [];
    const containers = new Map(
      attachments.flatMap(({ container, interfaces }) =>
        interfaces.map(({ endpointId }) => [endpointId, container])
      ),
    );
    return new Map(local.map(({ endpointId }) => [endpointId, containers.get(endpointId) ?? null]));
  }

  #watch(
    network: ProjectedNetwork,
    endpoint: ProjectedEndpoint,
    container: string | null,
  ): Watched {
    const known = this.#watched?.get(endpoint.id);
    // A workload that starts again keeps its endpoint, and has to pass its checks again.
    const before = known?.container === container ? known : undefined;
    const isInherited = this.#watched === null;
    const last = this.#verdicts.find(({ id }) => id === endpoint.id);
    const checks = new Map<string, RunningCheck>();
    for (const [key, target] of targetsOf(network, endpoint)) {
      const running = before?.checks.get(key);
      const hasServed = isInherited ||
        (before !== undefined && servicesOf(network, before.endpoint).some(asks(key)));
      const state = hasServed && last?.reason !== "starting"
        ? last?.checks?.find(({ check }) => check === key)?.state
        : running?.state ?? "starting";
      const ports = { ...this.#options, onChange: () => this.update() };
      const stays = running !== undefined && isSameJson(running.target, target);
      checks.set(key, stays ? running : new RunningCheck(target, state, ports));
    }
    const presumed = before?.presumed ?? (isInherited ? last?.reason ?? "ready" : "starting");
    return { container, endpoint, network, presumed, checks };
  }

  #failureOf(watched: Watched, trouble: WorkloadTrouble | undefined): string | undefined {
    const { endpoint, network, checks } = watched;
    const services = servicesOf(network, endpoint);
    // Where a check finds the primary, all others fail it by design.
    const isStandbyIn = (service: ServiceTerms): boolean =>
      service.failsClosed === true && chooseBackends(
          replicasOf(service, network.endpoints),
          readinessIn(this.#options.projection() ?? {}),
          service,
        ).length > 0;
    if (trouble === "unhealthy") return "Docker reports it as unhealthy";
    if (trouble !== undefined) return undefined;
    for (const [key, { state, failure, target }] of checks) {
      if (state === "ready" || failure === null) continue;
      const failingMs = failure.count * (target.intervalMs ?? CHECK_MS.usual);
      if (state === "starting" && failingMs < START_MS) continue;
      if (services.filter(asks(key)).every(isStandbyIn)) continue;
      return `It fails the check ${key}: ${failure.reason}`;
    }
    return undefined;
  }

  #replace(watched: ReadonlyMap<Id, Watched>): void {
    for (const [id, { checks }] of this.#watched ?? []) {
      for (const [key, check] of checks) {
        if (watched.get(id)?.checks.get(key) !== check) check.close();
      }
    }
    this.#watched = watched;
  }
}

function servicesOf(
  { services = [] }: ProjectedNetwork,
  endpoint: ProjectedEndpoint,
): ServiceTerms[] {
  return services.filter((one) => isReplicaOf(one, endpoint));
}

function asks(key: string): (service: ServiceTerms) => boolean {
  return ({ check }) => check !== undefined && checkKey(check) === key;
}

/** By `checkKey`. Services that ask the same share a check, which has the shortest interval and the longest timeout of theirs. */
function targetsOf(
  network: ProjectedNetwork,
  endpoint: ProjectedEndpoint,
): Map<string, CheckTarget> {
  const targets = new Map<string, CheckTarget>();
  for (const { check } of servicesOf(network, endpoint)) {
    if (check === undefined) continue;
    const both = [check, targets.get(checkKey(check)) ?? check];
    targets.set(checkKey(check), {
      ...check,
      network: network.name,
      ip: endpoint.ip,
      intervalMs: Math.min(...both.map(({ intervalMs = CHECK_MS.usual }) => intervalMs)),
      timeoutMs: Math.max(...both.map(({ timeoutMs = CHECK_MS.usual }) => timeoutMs)),
    });
  }
  return targets;
}
