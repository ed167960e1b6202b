import * as z from "zod";
import { type Clock, type Id, type Logger, messageOf, RepeatingTask } from "../../base/mod.ts";
import type {
  ContainerMetadata,
  KnownFault,
  MetadataChange,
  ProjectedNetwork,
  Projection,
} from "../../model/mod.ts";
import {
  BY_NODE,
  findMistypedPrefix,
  MAX_METADATA_BYTES,
  MAX_METADATA_CHANGES,
  MAX_SHARED_LABELS,
  metadataBytes,
  metadataDigest,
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
    if (!agent().connected) return this.#task.later(RETRY_MS);
    return this.#send(due.slice(0, MAX_METADATA_CHANGES));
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
        if (shared !== undefined && shared.excess !== null) {
          faults.push(notListed(shared, network, shared.excess));
        } else if (shared !== undefined && !isSame && this.#attempts.get(id)?.isOverQuota) {
          faults.push(notListed(shared, network, OVER_QUOTA));
        } else if (shared?.mistypedPrefix !== undefined) {
          faults.push({
            code: "label-prefix-mistyped",
            subject: shared.metadata.name,
            arguments: { network: network.name, prefix: shared.mistypedPrefix },
          });
        }
        return isSame ? [] : [{ id, wanted }];
      })
    );
  }

  #sharedOn({ shareLabels = [] }: ProjectedNetwork, container: ContainerMetadata): Shared {
    const byPrefixes = this.#shared.getOrInsertComputed(container, () => new Map());
    return byPrefixes.getOrInsertComputed(shareLabels.join(), () => {
      const metadata = withSharedLabels(container, shareLabels);
      return {
        metadata,
        digest: metadataDigest(metadata),
        excess: excessOf(metadata),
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

function excessOf(metadata: ContainerMetadata): string | null {
  const [count, bytes] = [Object.keys(metadata.labels).length, metadataBytes(metadata)];
  if (count > MAX_SHARED_LABELS) {
    return `It has ${count} shared labels, and the limit is ${MAX_SHARED_LABELS}`;
  }
  if (bytes <= MAX_METADATA_BYTES.container) return null;
  return `Its shared labels and exposed ports take ${kib(bytes)}, and the limit is ` +
    kib(MAX_METADATA_BYTES.container);
}

function notListed({ metadata }: Shared, network: ProjectedNetwork, reason: string): KnownFault {
  const subject = metadata.name;
  return { code: "container-not-listed", subject, arguments: { network: network.name, reason } };
}
