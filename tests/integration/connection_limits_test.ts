// needs: root vxlan nft
// After a change of rules: RECORD=1 ./scripts/test integration connection_limits
/** What a network's `maxConnections` counts, with real connections through the gateway. */
import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { Slicer } from "../../src/base/mod.ts";
import { LimitedPlace } from "../../src/kernel/limits/limited_place.ts";
import { buildDesired } from "../../src/kernel/mod.ts";
import { inNamespace, openNamespace, systemClock } from "../../src/lib/sys/mod.ts";
import { OUTSIDE, type Scene, sceneTest } from "./host_interfaces/scene.ts";
import { until } from "./overlay/overlay_lab.ts";

const GOLDEN = new URL("../golden/rulesets/limits/agent_limits.nft", import.meta.url);
const LOAD = `python3 -S ${
  fileURLToPath(new URL("../lab/traffic/connections.py", import.meta.url))
}`;
/** The first port drops all packets. The second accepts connections, and closes none. */
const [DEAD, HUNG] = [9, 7000];
const LIMIT = 10;
const NUMBERS = { crawler: 2, neighbour: 3 };

/** Host 1 with two workloads on a limited network. */
class Limited {
  readonly accepted: Deno.Conn[] = [];
  readonly #clients: Deno.ChildProcess[] = [];
  readonly #listener: Deno.Listener;
  readonly #accepting: Promise<void>;

  constructor(readonly scene: Scene) {
    const namespace = openNamespace(`/run/netns/${scene.namespace(3)}`);
    this.#listener = inNamespace(namespace, () => Deno.listen({ port: HUNG }));
    namespace.close();
    this.#accepting = (async () => {
      for await (const connection of this.#listener) this.accepted.push(connection);
    })();
  }

  async apply(workloads = Object.keys(NUMBERS), limits = {}): Promise<void> {
    const { lab } = this.scene;
    const [projection, local] = lab.inputs(1, [{
      name: "shop",
      internal: false,
      endpoints: workloads.map((name) => ({
        host: 1,
        number: NUMBERS[name],
        name,
        workload: name,
      })),
    }]);
    const networks = projection.networks.map((one) => ({
      ...one,
      maxConnections: LIMIT,
      ...limits,
    }));
    lab.reconciler(1).setDesired(buildDesired({ ...projection, networks }, local));
    assert.deepEqual((await lab.reconciler(1).settled()).problems, []);
  }

  inGateway(command: string): Promise<string> {
    return this.scene.lab.in(`${this.scene.lab.prefix}-1-agent_gateway`, command);
  }

  /** Opens connections that stay until the test ends. The result reads the client's next line. */
  async hold(place, verb: string, count: number): Promise<() => Promise<string>> {
    const line = `netns exec ${
      this.scene.namespace(place)
    } ${LOAD} ${verb} ${OUTSIDE} ${HUNG} ${count}`;
    const client = new Deno.Command("ip", {
      args: line.split(" "),
      stdin: "piped",
      stdout: "piped",
    }).spawn();
    this.#clients.push(client);
    const next = async () => {
      const reader = client.stdout.getReader();
      return new TextDecoder().decode(
        (await reader.read().finally(() => reader.releaseLock())).value,
      ).trim();
    };
    assert.equal(await next(), `${count} made`);
    return next;
  }

  abandon(port: number, count: number): Promise<string> {
    return this.scene.sh("crawler", `${LOAD} abandon ${OUTSIDE} ${port} ${count}`);
  }

  async admitsNeighbour(): Promise<boolean> {
    return await this.scene.ask("neighbour", OUTSIDE) === "192.0.2.1";
  }

  /** Waits for the fault that explains the limit, and repeats `meanwhile` until then. */
  async cause(meanwhile = async () => {}): Promise<string> {
    const causes = () =>
      this.scene.lab.reconciler(1).result.faults.filter(({ arguments: { workload } }) => workload);
    await until("a cause", async () => (await meanwhile(), causes().length > 0));
    return causes().map((one) => `${one.code}: ${Object.values(one.arguments).join(", ")}`).join();
  }

  async close(): Promise<void> {
    for (const client of this.#clients) {
      await Promise.all([client.stdin.close(), client.stdout.cancel()]);
      client.kill("SIGKILL");
      await client.status;
    }
    this.#listener.close();
    await this.#accepting;
    for (const connection of this.accepted) connection.close();
  }
}

function limitTest(name: string, test: (limited: Limited, scene: Scene) => Promise<void>): void {
  sceneTest(name, async (scene) => {
    await scene.add(...Object.keys(NUMBERS));
    await scene.sh(
      3,
      `nft "table ip dead { chain in { type filter hook input priority 0; tcp dport ${DEAD} drop; }; }"`,
    );
    const limited = new Limited(scene);
    try {
      await limited.apply();
      await test(limited, scene);
    } finally {
      await limited.close();
    }
  });
}

const linesOf = (text: string, pattern: RegExp) =>
  text.split("\n").filter((line) => pattern.test(line));

limitTest(
  "the table of limits has its golden ruleset, which nft can load again",
  async (limited, { lab }) => {
    await limited.apply(undefined, { maxConnectionRate: 200 });
    const listing = "nft --stateless list table inet agent_limits";
    // Newer versions of nft print the unit of a timeout.
    const normalize = (text: string) => text.replaceAll(/(?<=syn_sent : \d+)s/g, "");
    const text = normalize(await limited.inGateway(listing));
    if (Deno.env.has("RECORD")) Deno.writeTextFileSync(GOLDEN, text);
    assert.equal(text, Deno.readTextFileSync(GOLDEN));
    const loaded = await limited.inGateway(
      `${listing} | unshare --net sh -ec 'nft -f /dev/stdin; ${listing}'`,
    );
    assert.equal(normalize(loaded), text);
    assert.deepEqual(await lab.reconciler(1).plan(), []);
  },
);

limitTest(
  "attempts at a dead server count for seconds, and are not called a leak",
  async (limited) => {
    await limited.abandon(DEAD, LIMIT);
    const timeouts = async () =>
      linesOf(await limited.inGateway("conntrack -L"), /SYN_SENT/).map((line) =>
        Number(line.split(/ +/)[2])
      );
    const fresh = await timeouts();
    assert.equal(fresh.length, LIMIT);
    assert(Math.max(...fresh) <= 10, `${fresh}`);

    // A kernel without timeout policies has such entries.
    await limited.inGateway(
      `conntrack -I -p tcp -s 10.64.0.2 -d ${OUTSIDE} --sport 1 --dport 2 --state SYN_SENT -t 120`,
    );
    assert.match(
      await limited.cause(() => limited.abandon(DEAD, LIMIT)),
      new RegExp(`^connection-limit-unanswered: crawler, \\d+, ${OUTSIDE} port ${DEAD}$`),
    );
    assert(Math.max(...await timeouts()) <= 10);
  },
);

limitTest("half-closed connections stop counting, and still get their answer", async (limited) => {
  await limited.hold("crawler", "keep", 2);
  const answered = await limited.hold("crawler", "half-close", 2);
  await limited.abandon(HUNG, LIMIT - 4);
  assert(!await limited.admitsNeighbour());
  assert.equal(
    await limited.cause(),
    `connection-limit-half-closed: crawler, 8, ${OUTSIDE} port ${HUNG}`,
  );
  assert(await limited.admitsNeighbour());
  assert.equal(linesOf(await limited.inGateway("conntrack -L"), /ESTABLISHED/).length, 2);
  for (const connection of limited.accepted) await connection.write(Uint8Array.of(1));
  assert.equal(await answered(), "2 answered");
});

limitTest("a workload's connections count until it is removed", async (limited, scene) => {
  await limited.hold("neighbour", "keep", 1);
  await limited.hold("crawler", "keep", LIMIT - 1);
  assert(!await limited.admitsNeighbour());
  assert.equal(await limited.cause(), `connection-limit-held: crawler, 9, ${OUTSIDE} port ${HUNG}`);
  assert(!await limited.admitsNeighbour());

  // The next agent learns from the kernel whose flows were counted.
  await scene.lab.reconciler(1).close();
  scene.lab.start(1);
  await limited.apply(["neighbour"]);
  for (
    const flows of [await limited.inGateway("conntrack -L"), await scene.sh(1, "conntrack -L")]
  ) {
    assert.equal(linesOf(flows, /ESTABLISHED/).length, 1, flows);
  }
  assert(await limited.admitsNeighbour());
});

limitTest(
  "a container keeps its flows while it has its address, or may have it",
  async (_, scene) => {
    const [host, container] = [scene.lab.testHost(1), "172.18.0.2"];
    await scene.sh(
      1,
      `conntrack -I -p tcp -s ${container} -d ${OUTSIDE} --sport 1 --dport 2 --state ESTABLISHED -t 600`,
    );
    const place = new LimitedPlace("host", {
      host,
      slicer: new Slicer(systemClock),
      clock: systemClock,
      onNews() {},
    });
    const limits = [{ network: { id: "shop" } }];
    const hasFlowAfter = async (sources, inUse) => {
      await place.deleteOrphanedFlows(limits, sources, () => inUse);
      return (await scene.sh(1, "conntrack -L")).includes(container);
    };
    try {
      assert(await hasFlowAfter([{ addresses: [container], networkIds: ["shop"] }], new Set()));
      assert(await hasFlowAfter([], null));
      assert(await hasFlowAfter([], new Set([container])));
      assert(!await hasFlowAfter([], new Set()));
    } finally {
      place.close();
    }
  },
);
