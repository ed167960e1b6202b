/** All light members, as the benchmark drives them. They share one host of the lab, in a few processes. */
import { fileURLToPath } from "node:url";
import { ClusterHost } from "../../lab/cluster/cluster.ts";
import { Socket } from "../../lab/cluster/socket.ts";
import { pause, waitFor } from "../../lab/cluster/wait.ts";
import type { TestLab } from "../../lab/hosts.ts";
import { KEYS_DIRECTORY } from "./light_upgrades.ts";
import type { Census, Commands, Job, Newcomer } from "./members_process.ts";
import { MEMBERS_PREFIX, places } from "./places.ts";

/** Maximum number of members in one process. Each has up to five connections, and a process may have 20,000 files. */
const PER_PROCESS = 2_500;
const JOINS_AT_ONCE = 16;
const STARTS_AT_ONCE = 32;
/** How often the members are counted for the lines about progress. */
const CENSUS_MS = 2_000;
/** How long no kernel must have changed, before the cluster counts as quiet. */
const QUIET_MS = 2_000;
/** How long no check must have been ordered, before those of new hosts count as over. */
const CHECKED_MS = 5_000;
/** How long to wait for the last words of a process that may be stuck. */
const TROUBLES_MS = 10_000;

export class Members {
  /** The router to all members. */
  static readonly ADDRESS = "192.0.2.100";
  readonly count: number;
  readonly #host: ClusterHost;
  readonly #sockets: readonly Socket[];
  /** Rejects when a process has ended. */
  readonly ended: Promise<never>;
  /** The last census of each process. */
  #last: readonly Census[] = [];
  /** What the benchmark waits for. */
  #awaited = "";

  private constructor(
    count: number,
    host: ClusterHost,
    sockets: readonly Socket[],
    statuses: readonly Promise<number>[],
  ) {
    this.ended = Promise.race(statuses).then((status) => {
      throw new Error(`a process of members has ended with status ${status}`);
    });
    this.ended.catch(() => {});
    this.count = count;
    this.#host = host;
    this.#sockets = sockets;
  }

  /** Starts the processes, which end with the lab. */
  static async open(
    lab: TestLab,
    managers: readonly ClusterHost[],
    count: number,
  ): Promise<Members> {
    const host = new ClusterHost(
      await lab.addHost("members", { address: `${Members.ADDRESS}/24` }),
    );
    await host.sh(`ip route add local ${MEMBERS_PREFIX} dev lo`);
    for (const one of managers) {
      await one.sh(`ip route add ${MEMBERS_PREFIX} via ${Members.ADDRESS}`);
    }
    const program = fileURLToPath(new URL("members_process.ts", import.meta.url));
    const heap = "--v8-flags=--max-old-space-size=8192,--min-semi-space-size=64";
    const statuses: Promise<number>[] = [];
    const sockets = places(Math.ceil(count / PER_PROCESS)).map((number) => {
      const path = `/run/members${number}.sock`;
      const flags = ["-A", "--no-check", "--quiet", "--unstable-no-legacy-abort", heap];
      const command = [Deno.execPath(), "run", ...flags, program, path];
      statuses.push(host.start(command, { output: "inherit" }).status);
      return new Socket(() => host.lab.path(path));
    });
    const members = new Members(count, host, sockets, statuses);
    await waitFor("the processes of the members", () => members.census());
    Deno.unrefTimer(setInterval(() => members.census().catch(() => {}), CENSUS_MS));
    return members;
  }

  /** The directories of the processes in /proc. */
  directories(): string[] {
    return this.#last.map(({ pid }) => this.#host.lab.path(`/proc/${pid}`));
  }

  /** For a person. It does not wait for a busy process: its figures are those of the last census. */
  progress(): string {
    const all = this.#last;
    const total = (name: keyof Census) => sum(all.map((census) => census[name]));
    const behindS = Math.max(...all.map(({ behindMs }) => behindMs)) / 1000;
    return `${this.#awaited && `waits for ${this.#awaited}; `}${total("joined")} joined, ` +
      `${total("connected")} connected, ${total("attached")} attached, ` +
      `their clock has stood for ${behindS.toFixed(0)} s`;
  }

  /** Waits without a limit of its own: each phase has one. */
  async waitFor(what: string, condition: () => unknown): Promise<void> {
    this.#awaited = what;
    await waitFor(what, condition, Infinity);
    this.#awaited = "";
  }

  /** Bytes that the members have received, with the headers of TCP, IP and Ethernet. */
  async receivedBytes(): Promise<number> {
    const [, bytes] = /eth0: *(\d+)/.exec(await this.#host.sh("cat /proc/net/dev")) ?? [];
    return Number(bytes);
  }

  async join(address: string, token: string): Promise<void> {
    await this.#ask("join", (isOwn) => ({
      places: places(this.count).filter(isOwn),
      address,
      token,
      atOnce: this.#share(JOINS_AT_ONCE),
    }));
  }

  /** Resolves when the first `count` members have joined at once, and are ready. */
  async enrol(address: string, token: string, count: number): Promise<void> {
    await this.#ask(
      "enrol",
      (isOwn) => ({ places: places(count).filter(isOwn), address, token }),
    );
  }

  /** Resolves when the member has its workload. */
  async add(one: Newcomer): Promise<void> {
    await this.#ask("add", (isOwn) => ({ jobs: isOwn(one.place) ? [one] : [] }));
  }

  async stateOf(place: number): Promise<{ readonly bytes: number; readonly peers: number }> {
    return (await this.#ask("states", (isOwn) => ({ places: [place].filter(isOwn) }))).flat()[0];
  }

  /** Gives all members this release key. Call it before they start. */
  async trust(publicKey: string): Promise<void> {
    await this.#host.sh(
      `mkdir ${KEYS_DIRECTORY}; echo '${publicKey}' >${KEYS_DIRECTORY}/release-keys`,
    );
  }

  async upgrades() {
    return (await this.#ask("upgrades", () => undefined)).flat();
  }

  async start(): Promise<void> {
    await this.#ask("start", () => ({ atOnce: this.#share(STARTS_AT_ONCE) }));
  }

  /** Resolves with the number of workloads that were not attached, or too late. */
  async attach(jobs: readonly Job[], atOnce: number = jobs.length): Promise<number> {
    return sum(
      await this.#ask("attach", (isOwn) => ({
        jobs: jobs.filter(({ place }) => isOwn(place)),
        atOnce: this.#share(atOnce),
      })),
    );
  }

  async runDocker(forMs: number): Promise<void> {
    await this.#ask("docker", () => ({ forMs }));
  }

  async census(asked: Parameters<Commands["census"]>[0] = {}) {
    const all = await this.#ask("census", () => asked);
    this.#last = all;
    return {
      back: sum(all.map(({ back }) => back)),
      informed: sum(all.map(({ informed }) => informed)),
      changedAtMs: Math.max(...all.map(({ changedAtMs }) => changedAtMs)),
      checkedAtMs: Math.max(...all.map(({ checkedAtMs }) => checkedAtMs)),
    };
  }

  /** Waits until all members have a stream, and a report that was accepted since this time of `Date.now`. */
  async allBack(sinceMs: number): Promise<void> {
    const isWhole = async () => (await this.census({ sinceMs })).back === this.count;
    await this.waitFor("all members to be back", isWhole);
  }

  /** Waits until at least `hosts` hosts know `endpoints` endpoints of a network. */
  async informed(network: string, hosts: number, endpoints: number): Promise<void> {
    const knows = async () => (await this.census({ network, endpoints })).informed >= hosts;
    await this.waitFor(`the endpoints of ${network}`, knows);
  }

  async quiet(): Promise<void> {
    await pause(QUIET_MS / 2);
    const isQuiet = async () => Date.now() - (await this.census()).changedAtMs > QUIET_MS;
    await this.waitFor("the members to be quiet", isQuiet);
  }

  /** Waits until the checks of new hosts are over. The checks in turn go on, but have long pauses. */
  async checked(): Promise<void> {
    await pause(CHECKED_MS);
    const isOver = async () => Date.now() - (await this.census()).checkedAtMs > CHECKED_MS;
    await this.waitFor("the first checks to end", isOver);
  }

  /** What went wrong since the last call, the most frequent first. */
  async troubles(): Promise<readonly string[]> {
    const asked = this.#ask("troubles", () => undefined).catch(() => []);
    const none = new Promise<[]>((resolve) =>
      Deno.unrefTimer(setTimeout(resolve, TROUBLES_MS, []))
    );
    const all = (await Promise.race([asked, none])).flat();
    return [...Map.groupBy(all, ([words]) => words)]
      .map(([words, same]) => ({ words, times: sum(same.map(([, times]) => times)) }))
      .sort((one, other) => other.times - one.times)
      .map(({ words, times }) => `${times} × ${words}`);
  }

  #share(total: number): number {
    return Math.ceil(total / this.#sockets.length);
  }

  /** Sends a command to all processes. `isOwn` says whether the process has the member at a place. */
  #ask<Name extends keyof Commands>(
    name: Name,
    bodyOf: (isOwn: (place: number) => boolean) => Parameters<Commands[Name]>[0],
  ): Promise<Awaited<ReturnType<Commands[Name]>>[]> {
    return Promise.all(
      this.#sockets.map((socket, number, { length }) =>
        socket.post<Awaited<ReturnType<Commands[Name]>>>(
          `/${name}`,
          bodyOf((place) => place % length === number) ?? {},
        )
      ),
    );
  }
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
