import * as z from "zod";
import {
  type Clock,
  type Id,
  isSameJson,
  type Logger,
  messageOf,
  RepeatingTask,
} from "../../base/mod.ts";
import type {
  ContainerMetadata,
  KnownFault,
  MetadataChange,
  ProjectedNetwork,
  Projection,
  Succession,
} from "../../model/mod.ts";
import {
  BY_NODE,
  findMistypedPrefix,
  Level,
  MAX_METADATA_BYTES,
  MAX_METADATA_CHANGES,
  MAX_SHARED_LABELS,
  MAX_SIDECARS,
  metadataBytes,
  metadataDigest,
  routingDigest,
  withSharedLabels,
} from "../../protocol/mod.ts";
import type { MetadataSource } from "./source.ts";

/** How long to wait before a change is sent again, after a failure or without a confirmation. */
const RETRY_MS = 2_000;
/** How long to wait after a quota has refused a change. Each try is an entry in the log. */
const QUOTA_RETRY_MS = 60_000;

const kib = (bytes: number): string => `${Math.ceil(bytes / 1024)} KiB`;
const OVER_QUOTA = `The shared metadata would exceed ${kib(MAX_METADATA_BYTES.host)} for this ` +
  `host, or ${kib(MAX_METADATA_BYTES.network)} for the network`;

const reply = z.object({ overQuota: z.array(z.string()) });

/** What a {@linkcode Publisher} works with. The constructor calls none of the functions. */
export interface PublisherOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly runtime: MetadataSource;
  readonly agent: () => {
    projection(): Projection | null;
    /** Whether the stream from the leader is up. */
    readonly connected: boolean;
    /** The cluster's format level, as far as this host knows. */
    readonly level: number;
    readonly workloads: {
      /** For each endpoint whose container the leader has not heard of, an earlier container that had the same labels. */
      setPredecessors(predecessors: ReadonlyMap<Id, Succession>): void;
    };
    /** Sends a request to the leader, as this node. */
    forward(request: Request): Promise<Response>;
  };
}

/** The part of a container's metadata that one network shares. */
interface Shared {
  readonly metadata: ContainerMetadata;
  readonly digest: string;
  /** The limit that it exceeds, as a sentence; null: none. */
  readonly excess: string | null;
  /** The sidecars that it has to do without, and the limit that they exceed. */
  readonly omitted?: { readonly names: readonly string[]; readonly excess: string };
  readonly mistypedPrefix: string | undefined;
}

/** A change that no projection has confirmed. */
interface Attempt {
  readonly digest: string | undefined;
  readonly retryAtMs: number;
  readonly isOverQuota: boolean;
}

/** An endpoint whose metadata differs from the cluster's. */
interface Difference {
  readonly id: Id;
  readonly networkId: Id;
  /** Undefined: it should have none. */
  readonly wanted: Shared | undefined;
}

/**
 * Keeps the cluster's metadata of this host's containers up to date. It compares digests with each projection and trusts no
 * memory of its own, so it also repairs what a restore has lost.
 */
export class Publisher {
  readonly #options: PublisherOptions;
  readonly #task: RepeatingTask;
  readonly #closing = new AbortController();
  readonly #shared = new WeakMap<ContainerMetadata, Map<string, Shared>>();
  #attempts = new Map<Id, Attempt>();
  #faults: readonly KnownFault[] = [];
  #lastFailure: string | null = null;
  #predecessors: ReadonlyMap<Id, Succession> = new Map();

  constructor(options: PublisherOptions) {
    this.#options = options;
    this.#task = new RepeatingTask(options.clock, () => this.#publish());
  }

  /** Call it when the projection or a container may have changed. */
  update(): void {
    void this.#task.want();
  }

  /** One for each container that exceeds a limit, or whose labels seem mistyped. */
  faults(): readonly KnownFault[] {
    return this.#faults;
  }

  close(): void {
    this.#task.close();
    this.#closing.abort();
  }

  #publish(): Promise<void> | void {
    const { clock, agent } = this.#options;
    const differences = this.#compare();
    this.#notePredecessors(differences);
    const [before, nowMs] = [this.#attempts, clock.monotonicMs()];
    this.#attempts = new Map();
    const due = differences.filter(({ id, wanted }) => {
      const attempt = before.get(id);
      if (attempt === undefined || attempt.digest !== wanted?.digest) return true;
      this.#attempts.set(id, attempt);
      if (attempt.retryAtMs > nowMs) this.#task.later(attempt.retryAtMs - nowMs);
      return attempt.retryAtMs <= nowMs;
    });
    if (due.length === 0) return;
    // A network that shares labels needs this level, so a lower one means that no leader has named it yet.
    if (!agent().connected || agent().level < Level.applications) return this.#task.later(RETRY_MS);
    return this.#send(due.slice(0, MAX_METADATA_CHANGES));
  }

  /** Without a leader, a recreated container takes over the published labels of its predecessor if they equal its own. */
  #notePredecessors(differences: readonly Difference[]): void {
    const agent = this.#options.agent();
    const projection = agent.projection();
    // With a leader, those that are known stay until it has confirmed their own labels.
    const waiting = differences.filter(({ id }) => !agent.connected || this.#predecessors.has(id));
    const published = Map.groupBy(
      waiting.length === 0 ? [] : projection?.publishedContainers ?? [],
      (one) => `${one.networkId} ${one.routingDigest}`,
    );
    const predecessors = new Map(waiting.flatMap(({ id, networkId, wanted }) => {
      if (wanted === undefined) return [];
      const digest = routingDigest(wanted.metadata);
      const found = published.get(`${networkId} ${digest}`) ?? [];
      const own = wanted.metadata.containerId;
      const predecessor = found.some(({ containerId }) => containerId === own)
        ? undefined
        : found[0]?.containerId;
      return predecessor === undefined
        ? []
        : [[id, { workloadId: own, predecessorId: predecessor }] as const];
    }));
    if (isSameJson([...predecessors], [...this.#predecessors])) return;
    this.#predecessors = predecessors;
    agent.workloads.setPredecessors(predecessors);
  }

  #compare(): readonly Difference[] {
    const projection = this.#options.agent().projection();
    const networks = projection?.networks.filter(({ shareLabels }) => shareLabels) ?? [];
    const faults: KnownFault[] = [];
    this.#faults = faults;
    if (projection === null || projection.node.isSpoke || networks.length === 0) return [];
    const containers = this.#options.runtime.containers();
    const published = new Map(projection.publishedContainers?.map((one) => [one.id, one.digest]));
    return networks.flatMap((network) =>
      BY_NODE.of(network.endpoints, projection.node.id).flatMap(({ id }): Difference[] => {
        const container = containers.get(id);
        if (container === undefined) return [];
        const shared = container === null ? undefined : this.#sharedOn(network, container);
        // Truncated labels could lack a route's authentication.
        const wanted = shared?.excess === null ? shared : undefined;
        const isSame = wanted?.digest === published.get(id);
        for (const name of wanted?.omitted?.names ?? []) {
          faults.push(notListed(name, network, wanted?.omitted?.excess ?? ""));
        }
        if (shared !== undefined && shared.excess !== null) {
          faults.push(notListed(shared.metadata.name, network, shared.excess));
        } else if (shared !== undefined && !isSame && this.#attempts.get(id)?.isOverQuota) {
          faults.push(notListed(shared.metadata.name, network, OVER_QUOTA));
        } else if (shared?.mistypedPrefix !== undefined) {
          faults.push({
            code: "label-prefix-mistyped",
            subject: shared.metadata.name,
            arguments: { network: network.name, prefix: shared.mistypedPrefix },
          });
        }
        return isSame ? [] : [{ id, networkId: network.id, wanted }];
      })
    );
  }

  #sharedOn({ shareLabels = [] }: ProjectedNetwork, container: ContainerMetadata): Shared {
    const byPrefixes = this.#shared.getOrInsertComputed(container, () => new Map());
    const hasDetails = this.#options.agent().level >= Level.workloads;
    return byPrefixes.getOrInsertComputed(`${hasDetails} ${shareLabels}`, () => {
      const fitting = fitMetadata(withSharedLabels(container, shareLabels), { hasDetails });
      return {
        ...fitting,
        digest: metadataDigest(fitting.metadata),
        mistypedPrefix: findMistypedPrefix(container, shareLabels),
      };
    });
  }

  async #send(differences: readonly Difference[]): Promise<void> {
    const { clock, logger } = this.#options;
    let overQuota: readonly Id[] = [];
    try {
      overQuota = await this.#request(
        differences.map(({ id, wanted }) => ({ id, metadata: wanted?.metadata ?? null })),
      );
      this.#lastFailure = null;
    } catch (error) {
      if (this.#task.isClosed) return;
      const reason = messageOf(error);
      if (reason !== this.#lastFailure) logger.warn("Cannot share container labels", { reason });
      this.#lastFailure = reason;
    }
    for (const { id, wanted } of differences) {
      const isOverQuota = overQuota.includes(id);
      const retryAtMs = clock.monotonicMs() + (isOverQuota ? QUOTA_RETRY_MS : RETRY_MS);
      this.#attempts.set(id, { digest: wanted?.digest, retryAtMs, isOverQuota });
    }
    this.update();
  }

  /** @returns the endpoints that a quota has refused */
  async #request(containers: readonly MetadataChange[]): Promise<readonly Id[]> {
    const answer = await this.#options.agent().forward(
      new Request("http://agent/v1/self/containers", {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: JSON.stringify({ containers }),
        signal: this.#closing.signal,
      }),
    );
    const body = await answer.text();
    // The text of a refusal could quote a label.
    if (!answer.ok) throw new Error(`The leader answered with status ${answer.status}`);
    return reply.parse(JSON.parse(body)).overQuota;
  }
}

/** A container that fits into the limits by itself is listed, if need be without its sidecars and its details. */
function fitMetadata(
  whole: ContainerMetadata,
  { hasDetails }: { readonly hasDetails: boolean },
): Pick<Shared, "metadata" | "excess" | "omitted"> {
  const { sidecars = [], details, ...basic } = whole;
  const excess = hasDetails ? excessOf(whole) : null;
  if (hasDetails && excess === null) return { metadata: whole, excess };
  const alone = { ...basic, details };
  const metadata = hasDetails && excessOf(alone) === null ? alone : basic;
  const names = sidecars.map(({ name }) => name);
  const omitted = excess === null ? undefined : {
    names,
    excess: `Its metadata counts towards ${basic.name}, whose network it uses. ${excess}`,
  };
  return { metadata, excess: excessOf(metadata), ...(omitted && { omitted }) };
}

function excessOf(metadata: ContainerMetadata): string | null {
  const { sidecars = [] } = metadata;
  const count = Math.max(
    ...[metadata, ...sidecars].map(({ labels }) => Object.keys(labels).length),
  );
  const bytes = metadataBytes(metadata);
  if (sidecars.length > MAX_SIDECARS) {
    return `It has ${sidecars.length} sidecars, and the limit is ${MAX_SIDECARS}`;
  }
  if (count > MAX_SHARED_LABELS) {
    return `It has ${count} shared labels, and the limit is ${MAX_SHARED_LABELS}`;
  }
  if (bytes <= MAX_METADATA_BYTES.container) return null;
  return `Its shared labels and exposed ports take ${kib(bytes)}, and the limit is ` +
    kib(MAX_METADATA_BYTES.container);
}

function notListed(subject: string, network: ProjectedNetwork, reason: string): KnownFault {
  return { code: "container-not-listed", subject, arguments: { network: network.name, reason } };
}
