// needs: root netns vxlan esp nft
/**
 * A host with a thousand peers on ten encrypted networks: our reconciler from an empty kernel, beside the
 * very same netlink messages sent again from a file, and beside iproute2's batches; then a full check that
 * finds nothing to do, beside the same dumps; then one peer more; then what somebody deletes by hand is put back.
 *
 * Usage: scripts/bench reconcile [--peers N] [--networks N] [--rounds N] [--profile DIRECTORY]
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { diffieHellman, generateKeyPairSync, hash, hkdfSync, randomBytes } from "node:crypto";
import { parseArgs } from "node:util";
import { type Clock, PieceReader } from "../../src/base/mod.ts";
import { buildDesired, type Desired, Reconciler } from "../../src/kernel/mod.ts";
import { Connection, deleteFdbEntry, dumpFdb } from "../../src/lib/netlink/mod.ts";
import {
  createLogger,
  openNetlinkSocket,
  returnFreeMemory,
  systemClock,
} from "../../src/lib/sys/mod.ts";
import { nftChanges } from "../integration/overlay/nft_changes.ts";
import type { TestHost } from "../integration/overlay/overlay_host.ts";
import { type Crowd, gather, readNews } from "./crowd.ts";
import { OneHost } from "./one_host.ts";
import { IpBatch } from "./peers/ip_batch.ts";
import { Recording } from "./peers/netlink_recording.ts";
import { profiled } from "./profile.ts";
import { median, ratioSpread, spread } from "./statistics.ts";

const NOOP_RUNS = 15;
const ONE_PEER_RUNS = 15;
const REPAIR_RUNS = 15;
/** Every so many ticks of a second the reconciler reads everything anew. */
const FULL_CHECK_TICKS = 30;
const PATIENCE_MS = 10_000;

interface Options {
  readonly peers: number;
  readonly networks: number;
  readonly rounds: number;
  readonly profile: string | null;
}

function parse(args: string[]): Options {
  const { values } = parseArgs({
    args,
    options: {
      peers: { type: "string", default: "1000" },
      networks: { type: "string", default: "10" },
      rounds: { type: "string", default: "3" },
      profile: { type: "string" },
    },
  });
  return {
    peers: Number(values.peers),
    networks: Number(values.networks),
    rounds: Number(values.rounds),
    profile: values.profile ?? null,
  };
}

/** The machine's time, but what waits for a later time runs when this program says so. */
class TickingClock implements Clock {
  readonly #waiting = new Set<() => void>();
  nowMs = () => systemClock.nowMs();
  monotonicMs = () => systemClock.monotonicMs();

  schedule(delayMs: number, callback: () => void): () => void {
    if (delayMs === 0) return systemClock.schedule(delayMs, callback);
    this.#waiting.add(callback);
    return () => void this.#waiting.delete(callback);
  }

  tick(): void {
    const due = [...this.#waiting];
    this.#waiting.clear();
    for (const callback of due) callback();
  }
}

/** What was measured once. Each name ends with its unit. */
type Figures = Record<string, number>;

/** Our reconciler on a host. */
class Measured {
  readonly clock = new TickingClock();
  readonly reconciler: Reconciler;
  readonly host: TestHost;

  constructor(host: TestHost, crowd: Crowd) {
    this.host = host;
    this.reconciler = new Reconciler({
      host: this.host,
      clock: this.clock,
      keys: crowd.keys,
      logger: createLogger({ level: "error", write: (line) => console.error(line) }),
    });
  }

  /** Brings something about. @returns how long that took */
  async settle(desired: Desired): Promise<number> {
    const startMs = performance.now();
    this.reconciler.setDesired(desired);
    const { problems } = await this.reconciler.settled();
    const ms = performance.now() - startMs;
    if (problems.length > 0) throw new Error(problems[0]?.message);
    return ms;
  }

  /** Reads everything anew and finds nothing to do. */
  async check(): Promise<number> {
    const { rounds } = this.reconciler.stats;
    for (let second = 0; second < FULL_CHECK_TICKS; second++) {
      this.clock.tick();
      await this.reconciler.settled();
      // It is told before the round has quite ended, and a tick during a round is none.
      await new Promise((resolve) => setTimeout(resolve, 0));
    }
    const { stats } = this.reconciler;
    if (stats.rounds !== rounds + 1 || stats.lastNoopMs !== stats.lastRoundMs) {
      throw new Error(`Not one round without work, but ${stats.rounds - rounds} rounds`);
    }
    return stats.lastRoundMs;
  }

  /** An entry of a VXLAN device is deleted by hand. @returns how long it is until it has been put back */
  async repair(sandbox: string): Promise<number> {
    const namespace = this.host.openNamed(sandbox);
    if (namespace === null) throw new Error(`There is no sandbox ${sandbox}`);
    using socket = openNetlinkSocket({ family: "route", namespace });
    namespace.close();
    const connection = new Connection(socket);
    const entry = connection.dump(dumpFdb({})).find(({ destination }) => destination !== null);
    if (entry === undefined) throw new Error("There is no entry");
    const { index, table, mac } = entry;
    const { repairs } = this.reconciler.stats;
    const startMs = performance.now();
    connection.request(deleteFdbEntry({ index, table, mac }));
    while (this.reconciler.stats.repairs === repairs) {
      if (performance.now() - startMs > PATIENCE_MS) throw new Error("It is not put back");
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
    return performance.now() - startMs;
  }

  async close(): Promise<void> {
    await this.reconciler.close();
  }
}

/** What our reconciler sends. */
interface Recordings {
  readonly bulk: Recording;
  readonly dumps: Recording;
}

/** Brings it about once to see what is sent: to write that down takes time, which is not measured. */
async function record({ networks, peers }: Options, directory: string): Promise<Recordings> {
  const host = await OneHost.make();
  const crowd = gatherOnce(host, networks, peers, `${directory}/run0`);
  const kernel = host.record();
  const recorded = new Measured(kernel, crowd);
  await recorded.settle(crowd.desired);
  await assertComplete(host, crowd, peers);
  const bulk = new Recording(directory, kernel.takeBulk());
  await recorded.check();
  Deno.mkdirSync(`${directory}/dumps`);
  const dumps = new Recording(`${directory}/dumps`, kernel.takeDumps());
  await recorded.close();
  kernel.close();
  await host.end();
  return { bulk, dumps };
}

/** From an empty kernel by our reconciler. */
async function measureOurs(
  options: Options,
  directory: string,
  dumps: Recording,
): Promise<{ readonly figures: Figures; readonly ip: IpBatch }> {
  const { peers, networks, profile } = options;
  const trace = (name: string) => profile === null ? null : `${profile}/${name}.cpuprofile`;
  const host = await OneHost.make();
  const crowd = gather({
    networks,
    peers: Array.from({ length: 2 + ONE_PEER_RUNS }, (_, more) => peers + more),
    runDirectory: `${directory}/run`,
    workload: host.workloadPath,
  });
  const [first, ...others] = crowd.told;
  const last = others.pop();
  if (first === undefined || last === undefined) throw new Error("The host is told nothing");
  const reader = new PieceReader();
  const projection = readNews(reader, first);
  const desired = buildDesired(projection, crowd.attachments);
  const measured = new Measured(host.open(), crowd);
  collectGarbage();
  await returnFreeMemory();
  // What was needed to make the crowd is not counted: the highest value begins anew.
  Deno.writeTextFileSync("/proc/self/clear_refs", "5");
  const rssBefore = memoryMb("VmRSS");
  const full_ms = await profiled(trace("full"), () => measured.settle(desired));
  const { longestSliceMs } = measured.reconciler.stats;
  const peak_rss_mb = memoryMb("VmHWM");
  console.log(
    `memory before ${rssBefore.toFixed(0)} MB, at most ${peak_rss_mb.toFixed(0)} MB; ` +
      `longest slice ${longestSliceMs.toFixed(1)} ms`,
  );
  await assertComplete(host, crowd, peers);
  await measured.check();
  const noops: number[] = [];
  const replays: number[] = [];
  await profiled(trace("noop"), async () => {
    for (let run = 0; run < NOOP_RUNS; run++) {
      noops.push(await measured.check());
      const startMs = performance.now();
      dumps.replayDumps(host.name, host.prefix);
      replays.push(performance.now() - startMs);
    }
  });
  const adding: number[] = [];
  const reading: number[] = [];
  await profiled(trace("one_peer"), async () => {
    for (const told of others) {
      collectGarbage();
      const startMs = performance.now();
      const projection = readNews(reader, told);
      // From the projection in hand to the kernel.
      const handMs = performance.now();
      await measured.settle(buildDesired(projection, crowd.attachments));
      adding.push(performance.now() - handMs);
      reading.push(handMs - startMs);
    }
  });
  // Not timed: the kernel tells a listener of each change.
  const changes = await nftChanges(
    host.name,
    () => measured.settle(buildDesired(readNews(reader, last), crowd.attachments)),
  );
  const kinds = Map.groupBy(changes, (line) => line.split(" ").slice(0, 5).join(" "));
  console.log(`nftables, for one more endpoint on each of ${networks} networks:`);
  for (const [kind, { length }] of kinds) console.log(`  ${length} × ${kind}`);
  const repairs: number[] = [];
  for (let run = 0; run < REPAIR_RUNS; run++) {
    repairs.push(await measured.repair(`agent-${crowd.names[run % networks]}`));
  }
  await assertComplete(host, crowd, peers + ONE_PEER_RUNS + 1);
  await measured.close();
  await host.end();
  const figures = {
    full_ms,
    noop_ms: median(noops),
    dump_replay_ms: median(replays),
    one_peer_ms: median(adding),
    one_peer_read_ms: median(reading),
    one_peer_nft_changes: changes.length,
    repair_ms: median(repairs),
    peak_rss_mb,
  };
  return { figures, ip: new IpBatch(directory, projection) };
}

/**
 * What the keys of so many SAs take, which the messages that are sent again have in them: a key agreement with
 * each peer, and for each SA a derivation and a digest of what it was derived from.
 */
function keysByHand({ networks, peers }: Options): number {
  const own = generateKeyPairSync("x25519");
  const others = Array.from({ length: peers }, () => generateKeyPairSync("x25519").publicKey);
  const [salt, info] = [randomBytes(48), randomBytes(115)];
  const secret = randomBytes(32);
  const context = Buffer.concat([salt, info]);
  const startMs = performance.now();
  for (const publicKey of others) {
    const agreed = diffieHellman({ privateKey: own.privateKey, publicKey });
    const material = Buffer.concat([secret, agreed]);
    for (let sa = 0; sa < 2 * networks; sa++) {
      hkdfSync("sha256", material, salt, info, 36);
      hash("sha256", context, "base64url");
    }
  }
  return performance.now() - startMs;
}

/** A host that has the same networks with nobody on them, and what brings in the others. */
async function measureOther(
  { networks, peers }: Options,
  directory: string,
  work: (host: OneHost) => Promise<unknown>,
): Promise<number> {
  const host = await OneHost.make();
  const crowd = gatherOnce(host, networks, 0, `${directory}/run2`);
  const measured = new Measured(host.open(), crowd);
  await measured.settle(crowd.desired);
  await measured.close();
  const startMs = performance.now();
  await work(host);
  const ms = performance.now() - startMs;
  await assertComplete(host, crowd, peers);
  await host.end();
  return ms;
}

/** A crowd that the host is told of once. */
function gatherOnce(host: OneHost, networks: number, peers: number, runDirectory: string) {
  const crowd = gather({ networks, peers: [peers], runDirectory, workload: host.workloadPath });
  const [projection] = crowd.told.map((told) => readNews(new PieceReader(), told));
  if (projection === undefined) throw new Error("The host is told nothing");
  return { ...crowd, desired: buildDesired(projection, crowd.attachments) };
}

async function assertComplete(host: OneHost, crowd: Crowd, peers: number): Promise<void> {
  const names = crowd.names.map((name) => `agent-${name}`);
  const counts = await host.count(names);
  const pairs = peers * names.length;
  const wanted = { sas: 2 * pairs, policies: 2 * pairs, neighbours: pairs, fdbEntries: 2 * pairs };
  for (const [what, count] of Object.entries(wanted)) {
    if (counts[what] !== count) throw new Error(`There are ${counts[what]} ${what}, not ${count}`);
  }
}

/** What this program made to measure with is not collected at the cost of what is measured (--expose-gc). */
function collectGarbage(): void {
  (globalThis as { gc?: () => void }).gc?.();
}

function memoryMb(name: string): number {
  const text = Deno.readTextFileSync("/proc/self/status");
  return Number(text.match(new RegExp(`^${name}:\\s*(\\d+) kB$`, "m"))?.[1]) * 1024 / 1e6;
}

async function warmUp(): Promise<void> {
  const host = await OneHost.make();
  const directory = Deno.makeTempDirSync({ prefix: "reconcile" });
  const crowd = gatherOnce(host, 1, 20, directory);
  const measured = new Measured(host.open(), crowd);
  await measured.settle(crowd.desired);
  await measured.close();
  await host.end();
  Deno.removeSync(directory, { recursive: true });
}

async function runRound(options: Options): Promise<Figures> {
  const directory = Deno.makeTempDirSync({ prefix: "reconcile" });
  const { bulk, dumps } = await record(options, directory);
  const { figures, ip } = await measureOurs(options, directory, dumps);
  const replay_ms = await measureOther(
    options,
    directory,
    (host) => Promise.resolve(bulk.replay(host.name, host.prefix)),
  );
  const ip_batch_ms = await measureOther(
    options,
    directory,
    (host) => ip.run(host.name, host.prefix),
  );
  Deno.removeSync(directory, { recursive: true });
  return { ...figures, replay_ms, keys_ms: keysByHand(options), ip_batch_ms };
}

function report(rounds: readonly Figures[]): Figures {
  const names = Object.keys(rounds[0] ?? {});
  const of = (name: string) => rounds.map((figures) => figures[name] ?? Number.NaN);
  console.log(`\nmedian (min–max) of ${rounds.length} rounds`);
  const width = Math.max(...names.map(({ length }) => length)) + 2;
  for (const name of names) {
    const { median, min, max } = spread(of(name));
    console.log(`${name.padEnd(width)}${median.toFixed(1)} (${min.toFixed(1)}–${max.toFixed(1)})`);
  }
  const ratios: readonly (readonly [string, ...string[]])[] = [
    ["full_ms", "replay_ms"],
    // Messages that are sent again have their keys in them: a fair share of the time is to derive those.
    ["full_ms", "replay_ms", "keys_ms"],
    ["full_ms", "ip_batch_ms"],
    ["noop_ms", "dump_replay_ms"],
  ];
  for (const [left, ...right] of ratios) {
    const pairs = rounds.map((figures) => ({
      ours: figures[left] ?? Number.NaN,
      byHand: right.reduce((sum, name) => sum + (figures[name] ?? Number.NaN), 0),
    }));
    const { median, min, max } = ratioSpread(pairs);
    console.log(
      `${left} ÷ (${right.join(" + ")}): ${median.toFixed(2)} ` +
        `(${min.toFixed(2)}–${max.toFixed(2)})`,
    );
  }
  const medians = names.map((name) => [name, Number(median(of(name)).toFixed(1))] as const);
  // Later rounds of this process have the memory of earlier ones.
  return { ...Object.fromEntries(medians), peak_rss_mb: Math.round(of("peak_rss_mb")[0] ?? 0) };
}

async function main(options: Options): Promise<void> {
  const { peers, networks } = options;
  const kernel = Deno.osRelease();
  console.log(`kernel ${kernel}; ${networks} encrypted networks with ${peers} peers each`);
  // The first SA and the first filter of all have the kernel load modules.
  await warmUp();
  const rounds: Figures[] = [];
  for (let round = 0; round < options.rounds; round++) {
    const figures = await runRound(options);
    rounds.push(figures);
    const shown = Object.entries(figures).map(([name, value]) => `${name} ${value.toFixed(1)}`);
    console.log(`round ${round + 1}: ${shown.join(", ")}`);
  }
  const result = report(rounds);
  console.log(JSON.stringify({ bench: "reconcile", kernel, peers, networks, ...result }));
}

try {
  await main(parse(Deno.args));
} catch (error) {
  // What still watches a kernel would keep this process from its end.
  console.error(error);
  Deno.exit(1);
}
