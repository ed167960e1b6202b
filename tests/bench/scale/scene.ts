/** Real managers with light members, and what some work costs the leader. */
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { leaderOf, voters } from "../../lab/cluster/managers.ts";
import type { TestLab } from "../../lab/hosts.ts";
import type { Members } from "./members.ts";
import { forEach, places } from "./places.ts";
import { cpuMsOf, residentMbOf } from "./processes.ts";
import { directoryOf, termOf, type Watch } from "./watch.ts";

/** Maximum number of endpoints in one request. */
const ENDPOINTS_AT_ONCE = 16;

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
  readonly #watch: Watch;
  readonly #lab: TestLab;
  /** The number of hosts on each large network. */
  readonly #sizes = new Map<string, number>();

  constructor(lab: TestLab, managers: readonly ClusterHost[], members: Members, watch: Watch) {
    this.managers = managers;
    this.members = members;
    this.#watch = watch;
    this.#lab = lab;
  }

  leader(): Promise<ClusterHost> {
    return leaderOf(this.managers);
  }

  async measure(work: () => Promise<unknown>): Promise<Cost> {
    const leader = await this.leader();
    const read = async () =>
      [
        performance.now() / 1000,
        cpuMsOf(directoryOf(leader)),
        await this.members.receivedBytes() / 1e6,
      ] as const;
    const before = await read();
    await work();
    const [seconds, cpuMs, mb] = await read();
    return { seconds: seconds - before[0], cpuMs: cpuMs - before[1], mb: mb - before[2] };
  }

  /** Resident memory of the leader, in MB. */
  async memoryMb(): Promise<number> {
    return residentMbOf(directoryOf(await this.leader()));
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

  /** Kills the leader, or pulls its cable. An only manager starts again at once, one of several when all is quiet. */
  async loseLeader(fault: "kill" | "cable" = "kill"): Promise<Loss> {
    const { members } = this;
    const dead = await this.leader();
    const others = this.managers.filter((host) => host !== dead);
    if (fault === "cable" && others.length < 2) throw new RangeError("it needs three managers");
    const setLink = (state: string) =>
      this.#lab.underlay.exec("ip", "link", "set", dead.lab.port, state);
    const cpuBefore = new Map(others.map((host) => [host, cpuMsOf(directoryOf(host))]));
    const bytesBefore = await members.receivedBytes();
    const killedAtMs = Date.now();
    const since = () => (Date.now() - killedAtMs) / 1000;
    this.#watch.kills(dead);
    await (fault === "kill" ? dead.killAgent() : setLink("down"));
    const goneAtMs = Date.now();
    if (others.length === 0) dead.startAgent();
    await members.waitFor("a write", () => (others[0] ?? dead).createToken());
    const writeSeconds = since();
    const firstTerm = await termOf(this.managers);
    await members.allBack(goneAtMs);
    const backSeconds = since();
    await members.quiet();
    const leader = await this.leader();
    const loss = {
      seconds: since(),
      cpuMs: cpuMsOf(directoryOf(leader)) - (cpuBefore.get(leader) ?? 0),
      mb: (await members.receivedBytes() - bytesBefore) / 1e6,
      writeSeconds,
      backSeconds,
      furtherElections: await termOf(this.managers) - firstTerm,
    };
    if (fault === "cable") await setLink("up");
    else if (others.length > 0) await dead.restartAgent();
    await voters(this.managers, this.managers.length);
    this.#watch.isBack(dead);
    return loss;
  }
}
