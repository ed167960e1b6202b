/**
 * The common part of the demonstrations: hosts made of namespaces, commands that are shown with their output,
 * and claims that are checked.
 *
 * @module
 */
import type { EndpointView, NetworkView } from "../../src/protocol/schema/mod.ts";
import { DIST } from "../../tests/lab/cluster/cluster.ts";
import {
  type CommandOutput,
  type TestHost,
  TestLab,
  type TestProcess,
} from "../../tests/lab/hosts.ts";

/** An address of the lab that is not in the cluster. Hosts ask it for names, and never the machine's name server. */
export const OUTSIDE = "192.0.2.9";
const SOCKET = "/run/agent/agent.sock";
/** How long to wait for a condition. It is long because a guest starts processes slowly. */
const PATIENCE_MS = 60_000;

/** Prints each step, and remembers the checks. */
export class Narrator {
  readonly #checks: { readonly claim: string; readonly holds: boolean }[] = [];
  readonly #omissions: string[] = [];

  chapter(title: string): void {
    console.log(`\n== ${title}`);
  }

  say(words: string): void {
    console.log(`\n   ${words}`);
  }

  command(host: TestHost, argv: readonly string[]): void {
    console.log(`   ${host.name}# ${argv.map(quoted).join(" ")}`);
  }

  output(text: string): void {
    for (const line of text.trimEnd().split("\n")) console.log(`     ${line}`);
  }

  check(claim: string, holds: boolean): void {
    this.#checks.push({ claim, holds });
    console.log(`   ${holds ? "checked" : "FAILED"}: ${claim}`);
  }

  /** Notes for the last lines what this machine cannot show. */
  omit(words: string): void {
    this.#omissions.push(words);
  }

  /** Prints all checks and what was not shown; returns the exit status. */
  end(): number {
    const failed = this.#checks.filter(({ holds }) => !holds);
    console.log(`\n== What was checked`);
    for (const { claim, holds } of this.#checks) {
      console.log(`   ${holds ? "ok  " : "FAIL"} ${claim}`);
    }
    for (const words of this.#omissions) console.log(`\n${words}`);
    console.log(`\n${this.#checks.length - failed.length} checks passed, ${failed.length} failed`);
    return failed.length === 0 ? 0 : 1;
  }
}

/** Runs commands on the hosts and shows them. */
export class Demo {
  readonly #narrator: Narrator;
  readonly #env: Record<string, string>;

  constructor(narrator: Narrator) {
    this.#narrator = narrator;
    this.#env = { PATH: `${DIST}:/usr/sbin:/usr/bin:/sbin:/bin` };
  }

  /** Runs a command as a person would, and shows it with its output. */
  async type(host: TestHost, ...argv: string[]): Promise<CommandOutput> {
    this.#narrator.command(host, argv);
    const output = await host.output(argv, { env: this.#env });
    this.#narrator.output(output.stderr + output.stdout);
    return output;
  }

  /** As {@linkcode Demo.type}, but ends the demonstration if the command fails. */
  async must(host: TestHost, ...argv: string[]): Promise<string> {
    const output = await this.type(host, ...argv);
    if (output.status !== 0) {
      throw new Error(`${argv.join(" ")} exited with status ${output.status}`);
    }
    return output.stdout;
  }

  /** As {@linkcode Demo.must}, but merges stderr into stdout, so that notes follow the result as on a terminal. */
  async mustMerged(host: TestHost, ...argv: string[]): Promise<string> {
    this.#narrator.command(host, argv);
    const { stdout, status } = await this.quietly(host, "sh", "-c", '"$@" 2>&1', "sh", ...argv);
    this.#narrator.output(stdout);
    if (status !== 0) throw new Error(`${argv.join(" ")} exited with status ${status}`);
    return stdout;
  }

  /** As {@linkcode Demo.must}, but shows the output while the command runs. */
  async watch(host: TestHost, ...argv: string[]): Promise<void> {
    this.#narrator.command(host, argv);
    const { stdout, stderr, status } = this.spawn(host, ...argv);
    await Promise.all([stdout, stderr].map(async (stream) => {
      for await (const text of stream.pipeThrough(new TextDecoderStream())) {
        this.#narrator.output(text);
      }
    }));
    if (await status !== 0) throw new Error(`${argv.join(" ")} has failed`);
  }

  /** Starts a command and does not wait for it. */
  start(host: TestHost, ...argv: string[]): TestProcess {
    this.#narrator.command(host, [...argv, "&"]);
    return host.spawn(argv, { env: this.#env, output: "null" });
  }

  /** Runs a command without showing it. */
  quietly(host: TestHost, ...argv: string[]): Promise<CommandOutput> {
    return host.output(argv, { env: this.#env });
  }

  /** Starts a command without showing it; its output can be read. */
  spawn(host: TestHost, ...argv: string[]): TestProcess {
    return host.spawn(argv, { env: this.#env });
  }

  async createNetwork(host: TestHost, name: string, more: object = {}): Promise<void> {
    await this.must(
      host,
      ...["curl", "--silent", "--fail", "--unix-socket", SOCKET, "http://agent/v1/networks"],
      ...[
        "--header",
        "content-type: application/json",
        "--data",
        JSON.stringify({ name, ...more }),
      ],
    );
  }

  /** Waits until at least `count` workloads are attached to a network. */
  async attached(host: TestHost, network: string, count: number): Promise<void> {
    await this.#until(`${count} workloads attached to ${network}`, async () => {
      const endpoints = await this.#endpoints(host, network);
      const there = endpoints.filter(({ attachment }) => attachment === "attached");
      return there.length >= count ? there : null;
    });
  }

  /** Address of the endpoint of this name, once its workload is attached. */
  addressOf(host: TestHost, network: string, name: string): Promise<string> {
    return this.#until(`the workload ${name} attached to ${network}`, async () => {
      const endpoints = await this.#endpoints(host, network);
      const found = endpoints.find((one) => one.name === name && one.attachment === "attached");
      return found?.ip ?? null;
    });
  }

  /** Waits until all members of a network use only one epoch, which is this one or later. */
  async epoch(host: TestHost, network: string, epoch: number): Promise<void> {
    await this.#until(`epoch ${epoch} of ${network}`, async () => {
      const args = ["agent", "network", "inspect", network, "--json"];
      const view: NetworkView = JSON.parse((await this.quietly(host, ...args)).stdout);
      const [newest, ...older] = view.encryption?.epochs ?? [];
      return newest !== undefined && newest.epoch >= epoch && older.length === 0 ? newest : null;
    });
  }

  async #endpoints(host: TestHost, network: string): Promise<readonly EndpointView[]> {
    const { stdout } = await this.quietly(host, "agent", "endpoint", "ls", network, "--json");
    return JSON.parse(stdout).items;
  }

  async #until<T>(what: string, look: () => Promise<T | null>): Promise<T> {
    const deadline = performance.now() + PATIENCE_MS;
    while (performance.now() < deadline) {
      const found = await look();
      if (found !== null) return found;
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
    throw new Error(`Timed out after ${PATIENCE_MS / 1000} s waiting for ${what}`);
  }
}

/** All state in a host's kernel that a network program could have left there. */
async function kernelState(host: TestHost): Promise<string> {
  const parts = [];
  for (const what of ["link", "netns", "neigh", "route"]) {
    const text = await host.exec("ip", ...(what === "link" ? ["-br", "link"] : [what]));
    // Neighbours of the underlay come and go by themselves.
    parts.push(what === "neigh" ? text.split("\n").filter((line) => !line.includes("eth0")) : text);
  }
  // Kernels without IPsec print nothing here.
  const { stdout } = await host.output([
    "sh",
    "-c",
    "ip xfrm state; ip xfrm policy; tc qdisc show",
  ]);
  return JSON.stringify([...parts, stdout]);
}

async function found(
  demo: Demo,
  narrator: Narrator,
  hosts: readonly TestHost[],
  { managers }: DemoOptions,
): Promise<void> {
  const [first, ...others] = hosts;
  if (first === undefined) throw new TypeError("there are hosts");
  narrator.chapter("A cluster of three hosts");
  narrator.say("The first host creates the cluster and its certificate authority.");
  const said = await demo.mustMerged(first, "agent", "init");
  const join = /agent join (\S+) --token (\S+)/.exec(said);
  if (join === null) throw new Error("agent init did not print a join command");
  const [, address = "", token = ""] = join;
  if (managers === 1) {
    narrator.say("The others join with the command that it printed.");
    for (const host of others) await demo.must(host, "agent", "join", address, "--token", token);
  } else {
    narrator.say("The others join as managers. Three managers tolerate one failure.");
    await joinAsManagers(demo, narrator, first, others);
  }
  const list = await demo.must(first, "agent", "node", "ls");
  narrator.check(
    "all three hosts are members",
    hosts.every(({ name }) => list.includes(name)),
  );
}

async function joinAsManagers(
  demo: Demo,
  narrator: Narrator,
  first: TestHost,
  others: readonly TestHost[],
): Promise<void> {
  const uses = String(others.length);
  const made = await demo.mustMerged(
    first,
    "agent",
    "token",
    "create",
    "--role",
    "manager",
    "--uses",
    uses,
  );
  const [, address = "", token = ""] = /agent join (\S+) --token (\S+)/.exec(made) ?? [];
  for (const host of others) await demo.must(host, "agent", "join", address, "--token", token);
  let said = "";
  for (let tries = 0; tries < 100 && !/ 1 of the managers may fail/.test(said); tries++) {
    await new Promise((resolve) => setTimeout(resolve, 100));
    said = (await demo.quietly(first, "agent", "status")).stdout;
  }
  await demo.must(first, "agent", "status");
  narrator.check(
    "the three managers tolerate one failure",
    / 1 of the managers may fail/.test(said),
  );
}

async function leave(
  demo: Demo,
  narrator: Narrator,
  hosts: readonly TestHost[],
  before: readonly string[],
): Promise<void> {
  narrator.chapter("The hosts leave");
  for (const [index, host] of [...hosts.entries()].reverse()) {
    await demo.must(host, "agent", "leave", ...(index === 0 ? ["--force"] : []));
    const after = await kernelState(host);
    narrator.check(
      `${host.name}: links, namespaces, neighbours, routes and IPsec are as before`,
      after === before[index],
    );
  }
}

/** Runs `show` on a cluster of three hosts, then has them leave; returns the exit status. */
export async function demonstrate(
  show: (stage: Stage) => Promise<void>,
  options: DemoOptions = { managers: 1 },
): Promise<number> {
  const narrator = new Narrator();
  const starting = TestLab.start();
  const close = () => starting.then((lab) => lab.close(), () => {}).then(options.cleanUp);
  const stop = () => close().finally(() => Deno.exit(130));
  for (const signal of ["SIGINT", "SIGTERM"] as const) Deno.addSignalListener(signal, stop);
  try {
    const lab = await starting;
    const [one, two, three] = [await add(lab, 1), await add(lab, 2), await add(lab, 3)];
    const hosts = [one, two, three];
    await Promise.all(hosts.map((host) => options.prepare?.(host)));
    const before = await Promise.all(hosts.map(kernelState));
    const demo = new Demo(narrator);
    await found(demo, narrator, hosts, options);
    await show({ narrator, demo, lab, hosts: [one, two, three] });
    await leave(demo, narrator, hosts, before);
  } catch (error) {
    narrator.check(error instanceof Error ? error.message : String(error), false);
  } finally {
    await close();
  }
  return narrator.end();
}

function add(lab: TestLab, number: number): Promise<TestHost> {
  return lab.addHost(`host${number}`, { address: `192.0.2.${number}/24`, nameServer: OUTSIDE });
}

/** Options of a demonstration. */
export interface DemoOptions {
  /** Number of hosts that are managers. */
  readonly managers: 1 | 3;
  /** Called for each host before it has an agent. */
  readonly prepare?: (host: TestHost) => Promise<void>;
  /** Called after the hosts have ended. */
  readonly cleanUp?: () => Promise<void>;
}

/** The hosts of a demonstration, and the means to use them. */
export interface Stage {
  readonly narrator: Narrator;
  readonly demo: Demo;
  readonly lab: TestLab;
  readonly hosts: readonly [TestHost, TestHost, TestHost];
}

/** As `tcpdump -X` prints it. */
export function hexDump(bytes: Uint8Array): string {
  const rows: string[] = [];
  for (let at = 0; at < bytes.length; at += 16) {
    const row = [...bytes.subarray(at, at + 16)];
    const hex = row.map((byte) => byte.toString(16).padStart(2, "0")).join(" ").padEnd(47);
    const text = row.map((byte) => byte >= 32 && byte < 127 ? String.fromCharCode(byte) : ".");
    rows.push(`${at.toString(16).padStart(4, "0")}  ${hex}  ${text.join("")}`);
  }
  return rows.join("\n");
}

function quoted(word: string): string {
  return /^([\w@%+=:,./-]+|&)$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;
}
