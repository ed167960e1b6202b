import { type Clock, type Id, type IpAddress, pause } from "../../base/mod.ts";
import { Connection, dumpAllFlows } from "../../lib/netlink/mod.ts";
import type { Host } from "../access/mod.ts";
import type { Desired, KernelPart, Round } from "../round/mod.ts";
import {
  type DockerSources,
  type EgressPlace,
  type EgressSource,
  openPlace,
  sourcesAt,
} from "./sources.ts";

/** Maximum number of entries that are decoded. The kernel lists them in the order of a keyed hash, so they are a fair sample. */
const SAMPLE_SIZE = 4_000;
/** Minimum ratio to the largest count at which a network is as good an explanation. */
const NEARLY_AS_MUCH = 0.9;

/** The network whose workloads have opened the most connections in a table. */
export interface LargestUser {
  readonly network: string;
  /** The one that has opened most of them. */
  readonly workload: string;
  /** The network's part of the table's entries, from 0 to 1. */
  readonly share: number;
}

/** Finds out who fills a connection table. It changes nothing in the kernel. */
export class ConnectionUsers implements KernelPart {
  readonly #host: Host;
  readonly #clock: Clock;
  readonly #docker: DockerSources;
  #desired: Desired | null = null;

  constructor(host: Host, clock: Clock, docker: DockerSources) {
    this.#host = host;
    this.#clock = clock;
    this.#docker = docker;
  }

  look({ desired }: Round): Promise<void> {
    this.#desired = desired;
    return Promise.resolve();
  }

  /** Null: no workload has a connection there. @throws if the kernel does not list its connections */
  async findLargest(place: EgressPlace): Promise<LargestUser | null> {
    const sample = await this.#readSample(place);
    const desired = this.#desired;
    return desired &&
      largestUserOf(sample, sourcesAt(place, desired, this.#docker), desired.networks);
  }

  async #readSample(place: EgressPlace): Promise<readonly IpAddress[]> {
    using stack = new DisposableStack();
    const namespace = stack.adopt(openPlace(this.#host, place), (one) => one?.close());
    if (namespace === null) return [];
    const connection = new Connection(this.#host.openNftTransport(namespace));
    stack.defer(() => connection.close());
    const dump = dumpAllFlows();
    const sample: IpAddress[] = [];
    // A dump that is given up is read to its end without a pause. So this one goes on, but decodes no more.
    await connection.dumpInParts({
      ...dump,
      decode(message) {
        const flow = sample.length < SAMPLE_SIZE ? dump.decode(message) : null;
        if (flow !== null) sample.push(flow.source);
        return null;
      },
    }, () => pause(this.#clock, 0));
    return sample;
  }
}

/**
 * A workload counts for each of its networks, so a network that tenants share has the most. A smaller network that explains
 * nearly as much is named instead, because a limit there affects fewer workloads. Pure.
 */
export function largestUserOf(
  sample: readonly IpAddress[],
  sources: readonly EgressSource[],
  networks: readonly { readonly id: Id; readonly name: string }[],
): LargestUser | null {
  const byAddress = Map.groupBy(sample, String);
  const workloads = sources.map(({ title, addresses, networkIds }) => ({
    title,
    networkIds,
    count: addresses.reduce((sum, one) => sum + (byAddress.get(`${one}`)?.length ?? 0), 0),
  })).sort((one, other) => other.count - one.count);
  const users = networks.map(({ id, name }) => {
    const own = workloads.filter(({ networkIds }) => networkIds.includes(id));
    return { name, own, count: own.reduce((sum, { count }) => sum + count, 0) };
  });
  const most = Math.max(...users.map(({ count }) => count));
  const [largest] = users.filter(({ count }) => count >= NEARLY_AS_MUCH * most)
    .sort((one, other) => one.own.length - other.own.length || other.count - one.count);
  const workload = largest?.own[0];
  if (largest === undefined || workload === undefined || largest.count === 0) return null;
  return { network: largest.name, workload: workload.title, share: largest.count / sample.length };
}
