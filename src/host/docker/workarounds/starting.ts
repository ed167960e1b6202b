/**
 * Finds out for which container dockerd requests an address, so that the leader can give it the one that its name had.
 *
 * Docker 29 sends the name along. Earlier versions tell nothing before the address is fixed. But dockerd holds the lock
 * of a container while it starts or connects it. Its list of containers needs no lock, and `inspect` does. So the
 * container is the one that is not on the network yet, and about which dockerd does not answer.
 *
 * If several start at the same moment, only a fixed address tells them apart. A guess could give one the address of a different one,
 * to which clients still connect. So they get new addresses, all but the last.
 */
import { type Clock, type Id, type Logger, pause } from "../../../base/mod.ts";
import { type engine } from "../engine/engine.ts";
import { endpointsOf, findNetwork, type ListedContainer, nameOf } from "../engine/objects.ts";
import { COMPOSE_LABEL, type KnownContainer, serviceAliasOf } from "../names/identity.ts";
import { type ClusterNetwork, leadsTo } from "../plan/docker_networks.ts";

/** The first version of Docker that says which container asks for an address. */
export const NAMING_VERSION = 29;

/** How long dockerd may take for an answer that needs no lock. While it starts, it answers nothing. */
const ANSWER_MS = 2_000;
/** Maximum number of containers that are asked about at once. */
const AT_ONCE = 32;
/** Number of later questions that dockerd answers first, before an open question counts as held by a lock. */
const LATER_QUESTIONS = 3;
/** How long to wait before each of them. */
const LATER_MS = 40;

/** How long containers count as starting together. */
const TOGETHER_MS = 30_000;

/** What is certain about the container that waits for an address. */
export interface Identified {
  /** Null: unknown. */
  readonly container: KnownContainer | null;
  /** The names of several that start together, of which it is one. */
  readonly together: readonly string[];
}

/** The calls of the Engine API that the search makes. */
export type StartingEngine =
  & Pick<typeof engine, "networks" | "network" | "all" | "probe" | "ping">
  & { runs(): boolean };

/** What {@linkcode StartingContainers} works with. */
export interface StartingOptions {
  /** The containers of a network that dockerd starts before it answers any request. */
  readonly atBoot: (networkId: Id) => readonly KnownContainer[];
  /** The Docker networks on which the driver refuses containers, by the cluster network to which they lead. */
  readonly matches: { refusedNames(networkId: Id): Promise<readonly string[]> };
  /** Is told of each start, which may cost the container a network. */
  readonly onStart: (container: ListedContainer) => void;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly dockerd: StartingEngine;
}

/** The containers that dockerd is starting. */
export class StartingContainers {
  readonly #options: StartingOptions;
  readonly #dockerd: StartingEngine;
  /** Whether a question is overdue. Otherwise each container would hold up the start of dockerd again. */
  #isSilent = false;
  /** When each container was last one of several, by the monotonic clock. */
  readonly #together = new Map<string, number>();

  constructor(options: StartingOptions) {
    this.#options = options;
    this.#dockerd = options.dockerd;
  }

  /**
   * The container that waits for an address of this network; null: unknown. Never rejects.
   *
   * @param told its name, if dockerd has sent that
   * @param ip the fixed address that it asks for, if any
   */
  async find(
    network: ClusterNetwork,
    told: string | undefined,
    ip?: string,
  ): Promise<KnownContainer | null> {
    const { atBoot, logger } = this.#options;
    const found = await this.#ask(network, told, ip).catch(() => atBoot(network.id));
    if (told !== undefined) {
      return found.find(({ name }) => name === told) ?? { name: told, isShared: false };
    }
    if (found.length < 2) return found[0] ?? null;
    if (ip !== undefined) return null;
    logger.info(
      "Docker before version 29 does not identify which of several starting containers " +
        "wants an address, so the container gets a new one. To keep addresses, start them one at " +
        "a time, or give them --ip",
      { containers: found.map(({ name }) => name).join(" ") },
    );
    return null;
  }

  /** As {@linkcode StartingContainers.find}, but never a guess: peers may not hear of a correction without a leader. */
  async identify(network: ClusterNetwork, told: string | undefined): Promise<Identified> {
    if (told !== undefined) return { container: await this.find(network, told), together: [] };
    const found = await this.#ask(network, told).catch(() => []);
    const nowMs = this.#options.clock.monotonicMs();
    for (const [name, atMs] of this.#together) {
      if (nowMs - atMs > TOGETHER_MS) this.#together.delete(name);
    }
    for (const { name } of found.length > 1 ? found : []) this.#together.set(name, nowMs);
    return {
      container: found.length > 1 ? null : found[0] ?? null,
      // The last of several is known, but an earlier one may have its place.
      together: found.some(({ name }) => this.#together.has(name))
        ? [...this.#together.keys()]
        : [],
    };
  }

  /** @throws when dockerd does not answer */
  async #ask(
    network: ClusterNetwork,
    told: string | undefined,
    ip?: string,
  ): Promise<readonly KnownContainer[]> {
    const { onStart, matches } = this.#options;
    if (this.#isSilent || !this.#dockerd.runs()) {
      throw new Error("dockerd is not responding");
    }
    const all = await this.#inTime(this.#dockerd.all());
    const found = told === undefined
      ? await this.#findLocked(await this.#candidates(all, network))
      : all.filter((one) => nameOf(one) === told);
    for (const one of found) onStart(one);
    const refused = await matches.refusedNames(network.id);
    const withIp = ip === undefined ? [] : found.filter((one) => hasFixedAddress(one, ip));
    return (withIp.length > 0 ? withIp : found).map((one) => ({
      name: nameOf(one),
      isShared: COMPOSE_LABEL in (one.Labels ?? {}),
      ...serviceAliasOf(one.Labels),
      ...(refused.some((name) => one.NetworkSettings?.Networks?.[name]) && { isRefused: true }),
    }));
  }

  /** The stopped containers of the network, newest first. Then the running ones, which may be connected to it. */
  async #candidates(
    all: readonly ListedContainer[],
    network: ClusterNetwork,
  ): Promise<readonly ListedContainer[]> {
    const networks = (await this.#inTime(this.#dockerd.networks()))
      .filter((one) => leadsTo(one, network));
    const served = new Set<string>();
    for (const { Id } of networks) {
      const members = (await this.#inTime(this.#dockerd.network(Id)))?.Containers ?? {};
      for (const { Name } of Object.values(members)) served.add(Name);
    }
    const waiting = all.filter((one) => !served.has(nameOf(one)));
    const runs = ({ State }: ListedContainer) => State === "running" || State === "paused";
    return [
      ...waiting.filter((one) =>
        !runs(one) && endpointsOf(one).some(([key]) => findNetwork(networks, key))
      ),
      ...waiting.filter(runs),
    ];
  }

  async #findLocked(candidates: readonly ListedContainer[]): Promise<readonly ListedContainer[]> {
    for (let from = 0; from < candidates.length; from += AT_ONCE) {
      // One of the candidates is locked for certain. So the very last open question needs no waiting.
      const certain = from + AT_ONCE >= candidates.length ? 1 : 0;
      const locked = await this.#unanswered(candidates.slice(from, from + AT_ONCE), certain);
      if (locked.length > 0) return locked;
    }
    return [];
  }

  /** Asks about each container, until only `certain` questions are open, or the open ones stay so. */
  async #unanswered(
    containers: readonly ListedContainer[],
    certain: number,
  ): Promise<readonly ListedContainer[]> {
    if (containers.length <= certain) return containers;
    const open = new Set(containers);
    const done = new AbortController();
    let later = 0;
    for (const one of containers) {
      void this.#dockerd.probe(one.Id, done.signal).catch(() => {}).then(() => {
        if (done.signal.aborted) return;
        open.delete(one);
        later = 0;
        if (open.size <= certain) done.abort();
      });
    }
    try {
      while (later++ < LATER_QUESTIONS) {
        await pause(this.#options.clock, LATER_MS, done.signal);
        if (done.signal.aborted) break;
        await this.#inTime(this.#dockerd.ping());
      }
      return [...open];
    } finally {
      done.abort();
    }
  }

  #inTime<Answer>(answer: Promise<Answer>): Promise<Answer> {
    return new Promise((resolve, reject) => {
      const cancel = this.#options.clock.schedule(ANSWER_MS, () => {
        this.#isSilent = true;
        reject(new Error("dockerd is not responding"));
      });
      void answer.then(resolve, reject).finally(() => {
        cancel();
        this.#isSilent = false;
      });
    });
  }
}

function hasFixedAddress(container: ListedContainer, ip: string): boolean {
  return endpointsOf(container).some(([, { IPAMConfig }]) => IPAMConfig?.IPv4Address === ip);
}
