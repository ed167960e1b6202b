/** Real managers with light members, and what some work costs the leader. */
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { leaderOf, managerOf, voters } from "../../lab/cluster/managers.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { type Members, PATIENCE_MS } from "./members.ts";
import { forEach, places } from "./places.ts";

/** Maximum number of endpoints in one request. */
const ENDPOINTS_AT_ONCE = 16;
/** The unit of CPU time in /proc. */
const TICK_MS = 10;

/** What the leader has spent in some time. */
export interface Cost {
  readonly seconds: number;
  /** Of all threads of its agent. */
  readonly cpuMs: number;
  /** From all managers to the members, in MB of 10⁶ bytes. */
  readonly mb: number;
}

/** The end of a leader. */
export interface Loss extends Cost {
  /** Until a write on a manager was acknowledged. */
  readonly writeSeconds: number;
  /** Until all members had a stream and an accepted report. */
  readonly backSeconds: number;
  /** Elections after the one that has made the next leader. */
  readonly furtherElections: number;
}

export class Scene {
  readonly managers: readonly ClusterHost[];
  readonly members: Members;
  /** The number of hosts on each large network. */
  readonly #sizes = new Map<string, number>();

  constructor(managers: readonly ClusterHost[], members: Members) {
    this.managers = managers;
    this.members = members;
  }

  leader(): Promise<ClusterHost> {
    return leaderOf(this.managers);
  }

  async measure(work: () => Promise<unknown>): Promise<Cost> {
    const leader = await this.leader();
    const read = async () =>
      [
        performance.now() / 1000,
        cpuMsOf(leader),
        await this.members.receivedBytes() / 1e6,
      ] as const;
    const before = await read();
    await work();
    const [seconds, cpuMs, mb] = await read();
    return { seconds: seconds - before[0], cpuMs: cpuMs - before[1], mb: mb - before[2] };
  }

  /** Resident memory of the leader, in MB. */
  async memoryMb(): Promise<number> {
    const [, kib] = /^VmRSS:\s*(\d+)/m.exec(procFile(await this.leader(), "status")) ?? [];
    return Number(kib) * 1024 / 1e6;
  }

  /** Makes a large network if needed, and reserves an endpoint on it for each of the first `hosts` members. */
  async grow(network: string, hosts: number, { encrypted = false } = {}): Promise<void> {
    const leader = await this.leader();
    const had = this.#sizes.get(network);
    const subnet = `10.${80 + this.#sizes.size}.0.0/16`;
    if (had === undefined) await leader.createNetwork(network, { subnet, encrypted });
    this.#sizes.set(network, hosts);
    const parts = Map.groupBy(places(hosts, had), (place) => Math.floor(place / ENDPOINTS_AT_ONCE));
    await forEach([...parts.values()], 64, (part) =>
      leader.socket.post("/v1/endpoints", {
        endpoints: part.map((place) => ({ network, node: `light${place}` })),
      }));
    await this.members.informed(network, hosts, hosts);
    await this.members.quiet();
  }

  /** Kills the leader. An only manager starts again at once, one of several when all is quiet. */
  async loseLeader(): Promise<Loss> {
    const { members } = this;
    const dead = await this.leader();
    const others = this.managers.filter((host) => host !== dead);
    const cpuBefore = new Map(others.map((host) => [host, cpuMsOf(host)]));
    const bytesBefore = await members.receivedBytes();
    const killedAtMs = Date.now();
    const since = () => (Date.now() - killedAtMs) / 1000;
    await dead.killAgent();
    const goneAtMs = Date.now();
    if (others.length === 0) dead.startAgent();
    await waitFor("a write", () => (others[0] ?? dead).createToken(), PATIENCE_MS);
    const writeSeconds = since();
    const firstTerm = await this.#term();
    await members.allBack(goneAtMs);
    const backSeconds = since();
    await members.quiet();
    const leader = await this.leader();
    const loss = {
      seconds: since(),
      cpuMs: cpuMsOf(leader) - (cpuBefore.get(leader) ?? 0),
      mb: (await members.receivedBytes() - bytesBefore) / 1e6,
      writeSeconds,
      backSeconds,
      furtherElections: await this.#term() - firstTerm,
    };
    if (others.length > 0) await dead.restartAgent();
    await voters(this.managers, this.managers.length);
    return loss;
  }

  async #term(): Promise<number> {
    const all = await Promise.all(this.managers.map(managerOf));
    return Math.max(...all.map((manager) => manager?.term ?? 0));
  }
}

function procFile(host: ClusterHost, name: string): string {
  return Deno.readTextFileSync(host.lab.path(`/proc/${host.agentPid()}/${name}`));
}

function cpuMsOf(host: ClusterHost): number {
  const text = procFile(host, "stat");
  const [user, system] = text.slice(text.lastIndexOf(") ") + 2).split(" ").slice(11, 13);
  return (Number(user) + Number(system)) * TICK_MS;
}
