import { decodeUtf8, encodeUtf8, type Id, isSameJson, requireFormat } from "../../base/mod.ts";
import type {
  Attachment,
  KnownFault,
  LocalEndpoint,
  ProjectedEndpoint,
  ProjectedNetwork,
  Projection,
  UnreadyWorkload,
  WorkloadTrouble,
} from "../../model/mod.ts";
import { balancedAmong, formatServiceCheck, isReplicaOf } from "../../protocol/mod.ts";
import { READINESS_FILE } from "../files/mod.ts";
import type { RunFiles } from "../mod.ts";
import {
  CHECK_MS,
  type CheckState,
  RunningCheck,
  type RunningCheckPorts,
} from "./running_check.ts";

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
  /** By their texts. */
  readonly checks: ReadonlyMap<string, RunningCheck>;
}

/** The readiness of this host's workloads. */
export class OwnReadiness {
  readonly #options: OwnReadinessOptions;
  #unready: readonly UnreadyWorkload[];
  /** Null before the first projection. */
  #watched: ReadonlyMap<Id, Watched> | null = null;
  #isClosed = false;

  /** Begins with what the last process has found. */
  constructor(options: OwnReadinessOptions) {
    this.#options = options;
    this.#unready = readUnready(options.files);
  }

  /** Ordered by network and id. It stays the same object until it changes. */
  get unready(): readonly UnreadyWorkload[] {
    return this.#unready;
  }

  /** Call it when the projection, the attachments or the runtime's word may have changed. */
  update(): void {
    const { runtime, files, onChange } = this.#options;
    const projection = this.#options.projection();
    if (projection === null || this.#isClosed) return;
    const containerOf = this.#listWorkloads();
    runtime.watch([...containerOf.values()].filter((one) => one !== null));
    const watched = new Map<Id, Watched>();
    const troubleOf = (
      network: ProjectedNetwork,
      endpoint: ProjectedEndpoint,
    ): WorkloadTrouble | undefined => {
      const container = containerOf.get(endpoint.id);
      if (container === undefined) {
        return network.services?.some((one) => isReplicaOf(one, endpoint)) ? "starting" : undefined;
      }
      const one = this.#watch(network, endpoint, container);
      watched.set(endpoint.id, one);
      const said = container === null ? "ready" : runtime.stateOf(container) ?? one.presumed;
      return [said, ...one.checks.values().map(({ state }) => state)].find((state) =>
        state !== "ready"
      );
    };
    const unready = projection.networks.flatMap((network) =>
      network.endpoints.filter(({ nodeId }) => nodeId === projection.node.id).flatMap(
        (endpoint) => {
          const reason = troubleOf(network, endpoint);
          return reason === undefined ? [] : [{ id: endpoint.id, reason }];
        },
      )
    );
    this.#replace(watched);
    if (isSameJson(unready, this.#unready)) return;
    this.#unready = unready;
    writeUnready(files, unready);
    onChange();
  }

  /** One for each replica that fails. A start, a pause and a stop are what a person wanted. */
  faults(): readonly KnownFault[] {
    return this.#unready.flatMap(({ id, reason: trouble }): KnownFault[] => {
      const watched = this.#watched?.get(id);
      const reason = watched && failureOf(watched, trouble);
      if (watched === undefined || reason === undefined) return [];
      const { endpoint, network } = watched;
      if (!balancedAmong(network.endpoints, network.services).has(endpoint)) return [];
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
    const last = this.#unready.find(({ id }) => id === endpoint.id)?.reason ?? "ready";
    const checks = new Map<string, RunningCheck>();
    for (const service of network.services ?? []) {
      if (service.check === undefined || !isReplicaOf(service, endpoint)) continue;
      const key = formatServiceCheck(service.check);
      const hasServed = isInherited ||
        (before !== undefined && isReplicaOf(service, before.endpoint));
      const state: CheckState = !hasServed || last === "starting"
        ? "starting"
        : last === "ready"
        ? "ready"
        : "check-failed";
      const target = { ...service.check, network: network.name, ip: endpoint.ip };
      const ports = { ...this.#options, onChange: () => this.update() };
      checks.set(
        key,
        checks.get(key) ?? before?.checks.get(key) ?? new RunningCheck(target, state, ports),
      );
    }
    const presumed = before?.presumed ?? (isInherited ? last : "starting");
    return { container, endpoint, network, presumed, checks };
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

function failureOf({ checks }: Watched, trouble: WorkloadTrouble): string | undefined {
  if (trouble === "unhealthy") return "Docker calls it unhealthy";
  for (const [text, { state, failure }] of checks) {
    if (state !== trouble || failure === null) continue;
    if (state === "check-failed" || failure.count * CHECK_MS >= START_MS) {
      return `It fails the check ${text}: ${failure.reason}`;
    }
  }
  return undefined;
}

/** Without the file, workloads that run count as ready until their first results. */
function readUnready(files: RunFiles): readonly UnreadyWorkload[] {
  try {
    const bytes = files.read(READINESS_FILE);
    if (bytes === null) return [];
    const { v, unready } = JSON.parse(decodeUtf8(bytes));
    requireFormat(READINESS_FILE, v, 1);
    return [...unready];
  } catch {
    return [];
  }
}

function writeUnready(files: RunFiles, unready: readonly UnreadyWorkload[]): void {
  try {
    files.remove(READINESS_FILE);
    if (unready.length > 0) {
      files.replace(READINESS_FILE, encodeUtf8(JSON.stringify({ v: 1, unready })));
    }
  } catch {
    // A full directory has a fault of its own, and no file is better than an outdated one.
  }
}
