// needs: root
/**
 * What one container's change costs on a network that shares labels, among 10 and among 1,000 containers on 10 hosts. The leader
 * with its store, the streams to all hosts and one reader's socket are real, and run in this process. No kernel is involved.
 * Each figure is the CPU time of its own phase.
 *
 * Usage: scripts/bench listing [--pairs N] [--changes N]
 *
 * @module
 */
import { Agent, get } from "node:http";
import process from "node:process";
import { json } from "node:stream/consumers";
import { parseArgs } from "node:util";
import { newestFacts } from "../../src/agent/testing/lifecycle/world.ts";
import { concatBytes, PieceReader } from "../../src/base/mod.ts";
import { realClock } from "../../src/base/testing/clock.ts";
import { Discovery } from "../../src/host/discovery/mod.ts";
import {
  commit,
  keepingLogger,
  reportOf,
  TestPlane,
} from "../../src/manager/cluster/testing/plane.ts";
import { TestReader } from "../../src/manager/cluster/testing/reader.ts";
import { readProjection, StreamFrame } from "../../src/protocol/mod.ts";
import { median, spread } from "./statistics.ts";

const [FEW, MANY, HOSTS] = [10, 1000, 10];

const { values } = parseArgs({
  args: Deno.args,
  options: { pairs: { type: "string", default: "5" }, changes: { type: "string", default: "40" } },
});

/** About 1 KB, like a Compose container with TLS and basic authentication. */
function metadataOf(name: string) {
  const labels = Object.fromEntries(Array.from({ length: 8 }, (_, at) => [
    `traefik.http.routers.${name}.option${at}`,
    at === 0 ? crypto.randomUUID() : "x".repeat(64),
  ]));
  const containerId = crypto.getRandomValues(new Uint8Array(32)).toHex();
  return { containerId, name, image: "web", createdAtMs: 0, ports: ["80/tcp"], labels };
}

async function cpuMsOf(work: () => unknown): Promise<number> {
  const before = process.cpuUsage();
  await work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000;
}

function heapBytes(): number {
  // Unused bytecode goes only after several collections, and would count as a negative size.
  for (let count = 0; count < 10; count++) globalThis.gc();
  return Deno.memoryUsage().heapUsed;
}

/** The news of a host's next projection. */
async function receive(host): Promise<Uint8Array> {
  const parts = [];
  for (;;) {
    const { kind, header, body } = await host.stream.next();
    if (kind !== StreamFrame.projection) continue;
    host.digest = header.digest;
    if (parts.push(body) === header.parts) return concatBytes(...parts);
  }
}

async function setUp(count: number) {
  const cluster = await TestPlane.found({
    facts: newestFacts("first"),
    settings: { subnetPrefixLength: 20 },
  });
  const write = (kind, body) => commit(cluster.plane, cluster.manager, { kind, body });
  const { id: networkId } = await cluster.network("proxy");
  await write("network.update", { id: networkId, shareLabels: ["traefik"] });
  const hosts = [];
  for (let at = 0; at < HOSTS; at++) {
    const host = await cluster.member(`host${at}`, "worker", newestFacts(`host${at}`));
    const endpoints = Array.from({ length: count / HOSTS }, (_, index) => (
      { id: cluster.plane.newId(), networkId, nodeId: host.id, name: `web${at}-${index}` }
    ));
    for (let start = 0; start < endpoints.length; start += 10) {
      const some = endpoints.slice(start, start + 10);
      await write("endpoints.create", { endpoints: some });
      const containers = some.map(({ id, name }) => ({ id, metadata: metadataOf(name) }));
      await write("containers.publish", { nodeId: host.id, containers });
    }
    hosts.push({ ...host, endpoints, attached: endpoints.map(({ id }) => id), digest: null });
  }
  const report = ({ id, facts, attached, digest }) =>
    cluster.plane.leader().report(
      id,
      reportOf(facts, { attached, received: digest, applied: digest, verdicts: [] }),
    );
  for (const host of hosts) await report({ ...host, digest: "A".repeat(43) });
  for (const host of hosts) await (host.stream = await TestReader.open(cluster, host.id)).isQuiet();

  let projection = null;
  const directory = Deno.makeTempDirSync();
  const discovery = new Discovery({
    ...{ clock: realClock, logger: keepingLogger(), directory, peers: { answers: () => true } },
    runtime: { containers: () => new Map(), find: () => [] },
    ...{ proxyDirectory: `${directory}/.proxies`, files: { write() {} }, attachments: () => [] },
    agent: () => ({ projection: () => projection, connected: true }),
  });
  const [[reader, ...others], pieces] = [hosts, new PieceReader()];
  const read = async () => {
    projection = readProjection(pieces, await receive(reader), reader.digest, projection);
    discovery.update();
  };
  const agent = new Agent({ keepAlive: true });
  const ask = (path) =>
    new Promise((resolve) =>
      get({ socketPath: `${directory}/proxy/docker.sock`, path, agent }, resolve)
    ).then(json);
  await reader.stream.isQuiet();
  const heapBefore = heapBytes();
  await read();
  const listed = await ask("/containers/json").then(({ length }) => length);
  const memoryKb = (heapBytes() - heapBefore) / 1000;
  if (listed !== count) throw new Error(`The reader lists ${listed} of ${count} containers`);
  // They only confirm. If they decoded here, the leader's phase would collect their garbage.
  const readOthers = () => Promise.all(others.map(receive));
  await readOthers();
  for (const host of hosts) await report(host);

  let turn = 0;
  return {
    memoryKb,
    /** A container gets new labels, and all hosts receive and confirm that. */
    async measure() {
      const [total, changes] = [{ leaderMs: 0, readerMs: 0 }, Number(values.changes)];
      for (let done = 0; done < changes; done++, turn++) {
        const { id: nodeId, endpoints } = hosts[turn % HOSTS];
        const { id, name } = endpoints[Math.floor(turn / HOSTS) % endpoints.length];
        const containers = [{ id, metadata: metadataOf(name) }];
        total.leaderMs += await cpuMsOf(async () => {
          await write("containers.publish", { nodeId, containers });
          for (const { stream } of hosts) stream.frames.unshift(await stream.next());
        });
        total.readerMs += await cpuMsOf(read);
        await readOthers();
        total.leaderMs += await cpuMsOf(() => Promise.all(hosts.map(report)));
      }
      return { leaderMs: total.leaderMs / changes, readerMs: total.readerMs / changes };
    },
    /** What Traefik does after each event. The figure includes this process's client. */
    refreshMs: () =>
      cpuMsOf(async () => {
        for (const { Id } of await ask("/containers/json")) await ask(`/containers/${Id}/json`);
      }),
    async close() {
      agent.destroy();
      for (const { stream } of hosts) stream.goAway();
      await discovery.close();
      await cluster[Symbol.asyncDispose]();
      Deno.removeSync(directory, { recursive: true });
    },
  };
}

// What is slow or large the first time is no part of the comparison.
const warm = await setUp(FEW);
await warm.measure();
await warm.close();
const scenes = [await setUp(FEW), await setUp(MANY)];
for (const scene of scenes) await scene.measure();
const pairs = [];
for (let turn = 0; turn < Number(values.pairs); turn++) {
  // In the order A B B A, a drift of the machine's speed weighs on both alike.
  const runs = [];
  for (const at of [0, 1, 1, 0]) runs.push(await scenes[at].measure());
  const mean = (one, other) => (
    { leaderMs: (one.leaderMs + other.leaderMs) / 2, readerMs: (one.readerMs + other.readerMs) / 2 }
  );
  pairs.push([mean(runs[0], runs[3]), mean(runs[1], runs[2])]);
}
const sizes = {};
for (const [at, count] of [FEW, MANY].entries()) {
  await scenes[at].refreshMs();
  sizes[count] = {
    leaderMs: median(pairs.map((pair) => pair[at].leaderMs)),
    readerMs: median(pairs.map((pair) => pair[at].readerMs)),
    readerHeapKb: scenes[at].memoryKb,
    refreshMs: await scenes[at].refreshMs(),
  };
  await scenes[at].close();
}
const leaderRatio = spread(pairs.map(([few, many]) => many.leaderMs / few.leaderMs));
console.log(JSON.stringify({ leaderRatio, ...sizes }));
