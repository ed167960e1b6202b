// needs: root vxlan
import assert from "node:assert/strict";
import {
  type Cluster,
  type ClusterHost,
  RUN_DIR,
  withCluster,
  type Workload,
} from "../lab/cluster/cluster.ts";
import { type Answer, problemOf } from "../lab/cluster/socket.ts";
import { pause, waitFor } from "../lab/cluster/wait.ts";

const sanitized = { sanitizeOps: true, sanitizeResources: true };

const FLOOD = 10_000;
const FEW = 500;
/** A write, so that the agent has to wait. The network exists already. */
const BODY = '{"name":"red"}';
const REQUEST = new TextEncoder().encode(
  "POST /v1/networks HTTP/1.1\r\nhost: agent\r\nconnection: close\r\n" +
    `content-type: application/json\r\ncontent-length: ${BODY.length}\r\n\r\n${BODY}`,
);

/** A request that must be refused with this status. The problem names this field. */
interface BadRequest {
  readonly what: string;
  readonly method: "POST" | "PATCH" | "GET";
  readonly path: string;
  readonly body?: unknown;
  readonly status: number;
  readonly field: string | undefined;
}

function network(what: string, body: object, status: number, field: string): BadRequest {
  return { what, method: "POST", path: "/v1/networks", body, status, field };
}

const NETWORKS: readonly BadRequest[] = [
  network("no name", {}, 422, "/name"),
  network("a name with capitals", { name: "Shop" }, 422, "/name"),
  network("a name with a slash", { name: "../shop" }, 422, "/name"),
  network("an endless name", { name: "a".repeat(64) }, 422, "/name"),
  network("a name like an id", { name: "abcdefghijklmnopqrstuvwxyz" }, 422, "/name"),
  network("a taken name", { name: "red" }, 409, "/name"),
  network("no subnet", { name: "n", subnet: "here" }, 422, "/subnet"),
  network("an overlapping subnet", { name: "n", subnet: "10.64.0.0/16" }, 409, "/subnet"),
  network("host bits set", { name: "n", subnet: "10.90.0.1/24" }, 422, "/subnet"),
  network("a subnet too small", { name: "n", subnet: "10.90.0.0/30" }, 422, "/subnet"),
  network("a subnet in use on a host", { name: "n", subnet: "192.0.2.0/24" }, 409, "/subnet"),
  network("IPv6", { name: "n", subnet: "fd00::/64" }, 422, "/subnet"),
  network("an MTU too small", { name: "n", mtuBytes: 100 }, 422, "/mtuBytes"),
  network("an MTU too large", { name: "n", mtuBytes: 65536 }, 422, "/mtuBytes"),
  network("an MTU that is a text", { name: "n", mtuBytes: "1400" }, 422, "/mtuBytes"),
  network("an unknown field", { name: "n", colour: "red" }, 422, "/colour"),
  network("labels that are a list", { name: "n", labels: [] }, 422, "/labels"),
  network(
    "keys that change too often",
    { name: "n", encrypted: true, rotationIntervalMs: 1000 },
    422,
    "/rotationIntervalMs",
  ),
  {
    what: "an endpoint on an unknown network",
    method: "POST",
    path: "/v1/networks/green/endpoints",
    body: {},
    status: 404,
    field: "network",
  },
  {
    what: "a taken address",
    method: "POST",
    path: "/v1/networks/red/endpoints",
    body: { ip: "10.64.0.2" },
    status: 409,
    field: "/ip",
  },
  {
    what: "a limit that is not a number",
    method: "GET",
    path: "/v1/networks?limit=many",
    status: 400,
    field: "limit",
  },
  {
    what: "a certificate that lives for a second",
    method: "PATCH",
    path: "/v1/cluster",
    body: { settings: { certificateValidityMs: 1000 } },
    status: 422,
    field: "/settings/certificateValidityMs",
  },
];

Deno.test(
  "bad input is refused with the name of its field, and changes nothing",
  sanitized,
  (t) =>
    withCluster(2, async (cluster) => {
      const { manager } = cluster;
      const worker = cluster.host(2);
      await manager.createNetwork("red");
      const ofManager = await manager.addWorkload("near", ["red"]);
      const ofWorker = await worker.addWorkload("far", ["red"]);
      await waitFor("the manager to know that both are attached", async () => {
        const list = await manager.socket.get<{ items: { attachment: string }[] }>(
          "/v1/networks/red/endpoints",
        );
        assert.deepEqual(list.items.map(({ attachment }) => attachment), ["attached", "attached"]);
        return true;
      });
      for (const bad of NETWORKS) {
        await t.step(bad.what, () => unchanged(cluster, () => refused(manager, bad)));
      }
      for (const near of [ofManager, ofWorker]) {
        for (const bad of attachments(near)) {
          await t.step(
            `${bad.what}, on ${near.host.name}`,
            () => unchanged(cluster, () => refused(near.host, bad)),
          );
        }
      }
      for (
        const [host, path] of [
          [manager, "/v1/networks"],
          [manager, "/v1/attachments"],
          [worker, "/v1/attachments"],
        ] as const
      ) {
        await t.step(`a body that is not JSON, to ${path} on ${host.name}`, () =>
          unchanged(cluster, () => noJson(host, path)));
      }
      await t.step("root on a worker may not make networks", () =>
        unchanged(cluster, async () => {
          const answer = await worker.socket.request("POST", "/v1/networks", { name: "mine" });
          assert.equal(problemOf(answer, "a network from a worker").code, "not-permitted");
          assert.match(
            (await worker.agent("network", "ls")).stderr,
            /A worker is not allowed to .* Run the command on host1/,
          );
        }));
    }),
);

/** Wrong attachments on a host that has one already. */
function attachments(near: Workload): BadRequest[] {
  const attachment = (what: string, body: object, status: number, field: string): BadRequest => {
    return { what, method: "POST", path: "/v1/attachments", body, status, field };
  };
  const networks = [{ network: "red" }];
  const netns = "/run/netns/free";
  return [
    attachment("neither netns nor pid", { networks }, 422, "/netns"),
    attachment("both netns and pid", { netns, pid: 1, networks }, 422, "/pid"),
    attachment("no network", { netns, networks: [] }, 422, "/networks"),
    attachment(
      "an unknown network",
      { netns, networks: [{ network: "green" }] },
      404,
      "/networks/0/network",
    ),
    attachment("no such namespace", { netns: "/run/netns/none", networks }, 422, "/netns"),
    attachment("a path to no namespace", { netns: "/etc/passwd", networks }, 422, "/netns"),
    attachment("a dead pid", { pid: 4_000_000, networks }, 422, "/pid"),
    attachment(
      "the namespace of an endpoint that exists",
      { netns: near.attachment.netns, networks },
      409,
      "/netns",
    ),
    attachment(
      "a taken address",
      { netns, networks: [{ network: "red", ip: near.ip }] },
      409,
      "/networks/0/ip",
    ),
    attachment(
      "an address outside",
      { netns, networks: [{ network: "red", ip: "10.65.0.2" }] },
      422,
      "/networks/0/ip",
    ),
    attachment("an unknown field", { netns, networks, speed: 10 }, 422, "/speed"),
  ];
}

async function refused(host: ClusterHost, bad: BadRequest): Promise<void> {
  await host.sh("ip netns add free");
  try {
    const answer = await host.socket.request(bad.method, bad.path, bad.body);
    const problem = problemOf(answer, bad.what);
    assert.deepEqual([problem.status, problem.field], [bad.status, bad.field], problem.detail);
  } finally {
    await host.sh("ip netns del free");
  }
}

async function noJson(host: ClusterHost, path: string): Promise<void> {
  const json = { "content-type": "application/json" };
  const send = (headers: Record<string, string>, body: string) =>
    host.socket.send(path, { method: "POST", headers, body });
  const answers: [string, number, Answer][] = [
    ["malformed-json", 400, await send(json, '{"name": "n"')],
    ["malformed-json", 400, await send(json, "")],
    ["unsupported-media-type", 415, await send({ "content-type": "text/plain" }, "{}")],
    ["body-too-large", 413, await send(json, JSON.stringify({ name: "n".repeat(70_000) }))],
  ];
  for (const [code, status, answer] of answers) {
    const problem = problemOf(answer, code);
    assert.deepEqual([problem.code, problem.status], [code, status]);
  }
}

/** Asserts that the lists of objects and the hosts' namespaces are as before. */
async function unchanged(cluster: Cluster, attempt: () => Promise<void>): Promise<void> {
  const before = await everything(cluster);
  await attempt();
  assert.deepEqual(await everything(cluster), before);
}

async function everything({ manager, hosts }: Cluster): Promise<unknown> {
  const [networks, tokens] = [await manager.list("networks"), await manager.list("tokens")];
  const endpoints = await manager.socket.get("/v1/networks/red/endpoints?limit=1000");
  const { settings } = await manager.socket.get<{ settings: unknown }>("/v1/cluster");
  const ofHosts = [];
  for (const host of hosts) {
    ofHosts.push(await host.socket.get("/v1/attachments"), await host.sh("ip netns | sort"));
  }
  return [networks, tokens, endpoints, settings, ofHosts];
}

Deno.test(
  "of 10,000 requests at once, those over 256 are postponed, and no memory remains in use",
  sanitized,
  () =>
    withCluster(2, async ({ hosts, manager }) => {
      await manager.createNetwork("red");
      for (const host of hosts) {
        // The first requests use memory that remains in use, for instance for compiled code.
        await flood(host, FEW);
        const before = await settledMemoryMb(host);
        const { answered, putOff, unserved, others } = await flood(host, FLOOD);
        assert.deepEqual(others, [], "each is answered or postponed");
        assert(
          answered + putOff + unserved === FLOOD && putOff > 0 && answered + unserved > 0,
          `${answered} answered, ${putOff} postponed, ${unserved} unserved`,
        );
        await waitFor(
          `the memory of ${host.name} to be back within 20 MB of ${before} MB`,
          () =>
            memoryMb(host) <= before + 20 ? true : Promise.reject(new Error(`${memoryMb(host)}`)),
        );
      }
    }),
);

/**
 * Sends requests at once, each on its own connection, while the agent is stopped. Each must be answered, or
 * postponed with the time after which to try again.
 */
async function flood(
  host: ClusterHost,
  requests: number,
): Promise<
  { answered: number; putOff: number; unserved: number; others: readonly string[] }
> {
  const path = host.lab.path(`${RUN_DIR}/agent.sock`);
  const connections = await Promise.all(Array.from({ length: requests }, () => connect(path)));
  const pid = `${host.agentPid()}`;
  await host.lab.exec("kill", "-STOP", pid);
  await Promise.all(connections.map((connection) => connection.write(REQUEST)));
  await host.lab.exec("kill", "-CONT", pid);
  const answers = await Promise.all(
    connections.map((connection) => new Response(connection.readable).text()),
  );
  const ofStatus = (status: RegExp) => answers.filter((answer) => status.test(answer));
  const putOff = ofStatus(/^HTTP\/1.1 429 /);
  // On a slow machine, the manager is flooded too, and may not answer a request of a worker in time.
  const unserved = ofStatus(/^HTTP\/1.1 503 /);
  for (const answer of [...putOff, ...unserved]) assert.match(answer, /^retry-after: [1-9]\d*\r$/m);
  // The manager answers that the name is taken, and a worker that its root may not make networks.
  const answered = ofStatus(/^HTTP\/1.1 (409|403) /);
  const others = ofStatus(/^(?!HTTP\/1.1 (429|503|409|403) )/).map((answer) =>
    answer.slice(0, 300)
  );
  return {
    answered: answered.length,
    putOff: putOff.length,
    unserved: unserved.length,
    others,
  };
}

/** Connects to the socket. Tries again while the kernel's queue is full. */
async function connect(path: string): Promise<Deno.UnixConn> {
  for (;;) {
    try {
      return await Deno.connect({ transport: "unix", path });
    } catch (error) {
      if (!String(error).includes("os error 11")) throw error;
      await pause(5);
    }
  }
}

/** Resident memory of a host's agent. */
function memoryMb(host: ClusterHost): number {
  const status = Deno.readTextFileSync(host.lab.path(`/proc/${host.agentPid()}/status`));
  return Number(status.match(/^VmRSS:\s+(\d+) kB$/m)?.[1]) / 1024;
}

/** Waits until the agent uses no less memory in three further looks. Returns the lowest value. */
async function settledMemoryMb(host: ClusterHost): Promise<number> {
  let lowest = memoryMb(host);
  let looks = 0;
  return await waitFor("the memory to settle", () => {
    const now = memoryMb(host);
    looks = now < lowest ? 0 : looks + 1;
    lowest = Math.min(lowest, now);
    return looks > 3 ? lowest : null;
  });
}
