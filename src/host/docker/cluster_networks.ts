import type { Clock, Id } from "../../base/mod.ts";
import type { JoinableNetwork, NetworkExistence } from "../../model/mod.ts";
import type { DockerHost } from "./host.ts";
import type { ClusterKnowledge } from "./plan/scene.ts";

/** How long the answer holds that a network exists. This host is not told when one that it may not join is deleted. */
const FORBIDDEN_MS = 30_000;

/** What this host knows of the cluster's networks. Only `refresh` waits for the leader, so the plan never does. */
export class ClusterNetworks {
  knowledge: ClusterKnowledge = {
    link: "unknown",
    networks: [],
    withdrawn: new Map(),
    keptContainers: [],
    lendsSpares: false,
  };
  /** Why the last refresh has failed. */
  failure: unknown = null;
  readonly #host: DockerHost;
  readonly #clock: Clock;
  /** The list with which the leader was asked about the networks that it omits. */
  #asked: { readonly networks: readonly JoinableNetwork[]; readonly atMs: number } | null = null;

  constructor(host: DockerHost, clock: Clock) {
    this.#host = host;
    this.#clock = clock;
  }

  /**
   * Never rejects. It usually sends no request, because the leader announces each change of the list.
   *
   * @param used the IDs of the networks on record
   * @param age `present` asks the leader for the list, because a change may not be announced yet
   */
  async refresh(used: ReadonlySet<Id>, age: "announced" | "present"): Promise<void> {
    const host = this.#host;
    try {
      const keptContainers = await host.keptContainers(null);
      const offline = host.offlineNetworks();
      const networks = offline ??
        await (age === "present" ? host.joinableNetworks() : host.announcedNetworks());
      this.knowledge = {
        link: offline === null ? "leader" : "offline",
        networks,
        withdrawn: offline === null ? await this.#askAbout(used, networks) : new Map(),
        keptContainers,
        lendsSpares: host.lendsSpares(),
      };
      this.failure = null;
    } catch (error) {
      this.knowledge = { ...this.knowledge, link: "unknown", withdrawn: new Map() };
      this.failure = error;
    }
  }

  async #askAbout(
    used: ReadonlySet<Id>,
    networks: readonly JoinableNetwork[],
  ): Promise<ReadonlyMap<Id, NetworkExistence>> {
    const nowMs = this.#clock.monotonicMs();
    const isSameList = this.#asked?.networks === networks;
    const isRecent = isSameList && nowMs - (this.#asked?.atMs ?? 0) < FORBIDDEN_MS;
    const holds = { deleted: true, unknown: isSameList, present: isRecent };
    const withdrawn = new Map<Id, NetworkExistence>();
    for (const id of used.difference(new Set(networks.map((one) => one.id)))) {
      const known = this.knowledge.withdrawn.get(id);
      withdrawn.set(id, known && holds[known] ? known : await this.#host.networkExistence(id));
    }
    if (!isRecent) this.#asked = { networks, atMs: nowMs };
    return withdrawn;
  }
}
