/**
 * Compose identifies a cluster network only by its subnet, and subnets are reused. An outdated Compose file can therefore lead into
 * somebody else's network. The name of the Docker network reveals that, but dockerd tells it only after it has created the network.
 * So the agent records each new match, compares the names before the first container joins, and refuses containers if they differ.
 *
 * A Docker network without a record is accepted. Either its name was right, or a release before 0.8.0 created it. The start of
 * dockerd, during which its API does not answer, therefore needs no comparison.
 */
import * as z from "zod";
import { type Clock, type Id, pause } from "../../../base/mod.ts";
import type { JoinableNetwork } from "../../../model/mod.ts";
import { JsonFile } from "../../files/mod.ts";
import type { NodeFiles } from "../../mod.ts";
import type { DockerNetwork } from "../engine/objects.ts";
import { describeMismatch, isMismatch } from "../plan/docker_networks.ts";
import { REFUSALS } from "./refusals.ts";

/** Name of the file in the state directory. */
export const SUBNET_MATCHES_FILE = "docker-subnet-matches";

/** How long to wait for dockerd's list of networks. A container waits at most twice, and dockerd gives up after 30 s. */
const LIST_TIMEOUT_MS = 10_000;
/** How long a record is kept although dockerd does not list its network. dockerd lists one only after its driver has answered. */
const UNLISTED_MS = 60_000;

const match = z.object({
  /** The cluster network that has the subnet. */
  network: z.object({ id: z.string(), name: z.string(), subnet: z.string() }),
  /** The name of the Docker network, which is the wrong one. Absent: the names have not been compared yet. */
  refusedName: z.string().optional(),
});
const saved = z.record(z.string(), match);

type Match = z.infer<typeof match>;

/** What {@linkcode SubnetMatches} works with. */
export interface SubnetMatchesOptions {
  readonly files: NodeFiles;
  readonly clock: Clock;
  /** Asks dockerd. */
  readonly listNetworks: () => Promise<readonly DockerNetwork[]>;
}

/** The Docker networks that were matched by subnet, and are either refused or not checked yet. */
export class SubnetMatches {
  readonly #options: SubnetMatchesOptions;
  readonly #file: JsonFile<Readonly<Record<string, Match>>>;
  /** By the id of the Docker network. */
  readonly #matches: Map<string, Match>;
  /** When dockerd's list first lacked each network, by the monotonic clock. */
  readonly #unlistedSince = new Map<string, number>();
  #isUnsaved = false;

  constructor(options: SubnetMatchesOptions) {
    this.#options = options;
    this.#file = new JsonFile(options.files, SUBNET_MATCHES_FILE);
    this.#matches = new Map(
      Object.entries(this.#file.tryRead((content) => saved.parse(content)) ?? {}),
    );
  }

  /** Records a new Docker network. Only a Compose network of the cluster can be matched by subnet. */
  add(dockerId: string, { id, name, subnet, compose }: JoinableNetwork): void {
    if (compose) this.#put(dockerId, { network: { id, name, subnet } });
  }

  /** Forgets a deleted Docker network. Returns whether it was an accepted one. */
  remove(dockerId: string): boolean {
    const wasAccepted = !this.#matches.has(dockerId);
    if (!wasAccepted) this.#put(dockerId, null);
    return wasAccepted;
  }

  /** Accepts the successor of an accepted Docker network, provided that it leads to the same cluster network. */
  inherit(dockerId: string, formerNetworkId: Id): void {
    if (this.#matches.get(dockerId)?.network.id === formerNetworkId) this.#put(dockerId, null);
  }

  /** Compares the names of new matches, given all of dockerd's networks. Returns its argument. */
  compare(found: readonly DockerNetwork[]): readonly DockerNetwork[] {
    const nowMs = this.#options.clock.monotonicMs();
    for (const [dockerId, { network, refusedName }] of this.#matches) {
      const listed = found.find(({ Id }) => Id === dockerId);
      if (listed === undefined) {
        const sinceMs = this.#unlistedSince.getOrInsert(dockerId, nowMs);
        if (nowMs - sinceMs > UNLISTED_MS) this.#put(dockerId, null);
        continue;
      }
      this.#unlistedSince.delete(dockerId);
      if (refusedName !== undefined) continue;
      const isRefused = isMismatch(listed, network);
      this.#put(dockerId, isRefused ? { network, refusedName: listed.Name } : null);
    }
    if (this.#isUnsaved) this.#save();
    return found;
  }

  /** Whether containers are known to be refused on this Docker network. */
  isRefused(dockerId: string): boolean {
    return this.#matches.get(dockerId)?.refusedName !== undefined;
  }

  /** The names of the refused Docker networks that lead to a cluster network. Never rejects. */
  async refusedNames(networkId: Id): Promise<readonly string[]> {
    const matches = (): Match[] =>
      [...this.#matches.values()].filter(({ network }) => network.id === networkId);
    if (matches().some(({ refusedName }) => refusedName === undefined)) await this.#ask();
    return matches().flatMap(({ refusedName }) => refusedName ?? []);
  }

  /** @throws unless containers may join this Docker network */
  async requireAccepted(dockerId: string): Promise<void> {
    if (this.#matches.has(dockerId) && !this.isRefused(dockerId)) await this.#ask();
    const found = this.#matches.get(dockerId);
    if (found === undefined) return;
    throw new Error(
      found.refusedName === undefined
        ? `${REFUSALS.unchecked}. Try again`
        : describeMismatch(found.refusedName, found.network, { isRefused: true }),
    );
  }

  async #ask(): Promise<void> {
    const { clock, listNetworks } = this.#options;
    const done = new AbortController();
    void listNetworks().then((found) => this.compare(found), () => {}).then(() => done.abort());
    await pause(clock, LIST_TIMEOUT_MS, done.signal);
  }

  #put(dockerId: string, value: Match | null): void {
    if (value === null) this.#matches.delete(dockerId);
    else this.#matches.set(dockerId, value);
    this.#unlistedSince.delete(dockerId);
    this.#save();
  }

  /** While the disk is full, the records hold in memory, and each comparison tries again. */
  #save(): void {
    const content = this.#matches.size === 0 ? null : Object.fromEntries(this.#matches);
    this.#isUnsaved = !this.#file.tryWrite(content);
  }
}
