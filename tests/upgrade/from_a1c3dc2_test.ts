// needs: root netns vxlan nft by-name
// uses: a1c3dc2
import assert from "node:assert/strict";
import { OWN_LEVEL } from "../../src/protocol/mod.ts";
import { AGENT, type ClusterHost, withHosts } from "../lab/cluster/cluster.ts";
import { ask, serve } from "../lab/cluster/greetings.ts";
import { assertNothingLost, Writer } from "../lab/cluster/managers.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { Pinger } from "../lab/traffic/pinger.ts";
import { MixedCluster, releasedProgram } from "./rolling.ts";

/** The fields of each kind of object that only a request changes. */
const STORED = {
  nodes: "id index hostname role labels controlAddress joinedAt",
  networks: "id name vni subnet labels mtuBytes allowedNodes internal createdAt",
  endpoints: "id networkId nodeId name aliases ports ip mac createdAt",
  tokens: "id role createdAt",
  operators: "id name role state createdAt",
  events: "revision action object changes",
};

/** All that the leader has stored, one line for each object. */
async function stored(host: ClusterHost): Promise<string[]> {
  const { id, settings } = await host.socket.get<{ id: string; settings: object }>("/v1/cluster");
  const lines = [id, ...Object.entries(settings).map((setting) => setting.join(" "))];
  for (const [kind, fields] of Object.entries(STORED)) {
    const { items } = await host.socket.get<{ items: Record<string, unknown>[] }>(
      `/v1/${kind}?limit=1000`,
    );
    lines.push(
      ...items.map((item) =>
        JSON.stringify([kind, ...fields.split(" ").map((field) => item[field])])
      ),
    );
  }
  return lines;
}

async function assertHas(host: ClusterHost, before: readonly string[]): Promise<void> {
  const now = new Set(await stored(host));
  assert.deepEqual(before.filter((line) => !now.has(line)), []);
}

Deno.test("a cluster of a1c3dc2 is upgraded host by host, and loses no packet and no write", async (t) => {
  const old = await releasedProgram("a1c3dc2");
  await withHosts(5, async (_lab, [one, two, three, worker, spare]) => {
    const cluster = await MixedCluster.form([one, two, three, worker], old, 3);
    const step = async (name: string, work: () => Promise<void>) =>
      assert(await t.step(name, work));
    // The steps depend on who leads. With the local timing, a leader that waits 0.6 s for the CPU is replaced.
    const settings = { workerSubnetPercent: 80, managerTiming: "wide-area" };
    await one.socket.patch("/v1/cluster", { settings });
    for (
      const line of [
        "node update host4 --label zone=a",
        "network create red --subnet 10.70.0.0/20",
        "network create shop --label tier=web --mtu 1400",
        "network create bank --internal --allow-node host2 --allow-label zone=a",
        "endpoint add shop --node host4 --name later --network-alias spare --publish 8077:80",
        "operator add alice",
      ]
    ) await cluster.must(one, ...line.split(" "));
    const web = await worker.addWorkload("web", ["shop", "bank"], {
      name: "web",
      aliases: ["www"],
      publish: [{ hostPort: 8080, port: 80 }, { hostPort: 8090, port: 80, mode: "ingress" }],
    });
    const db = await two.addWorkload("db", ["bank"], { name: "db" });
    const app = await three.addWorkload("app", ["shop"], { name: "app" });
    await serve(web);
    const pingers = [await Pinger.start(app, web.ip), await Pinger.start(web, db.ip)];
    const before = await stored(one);
    const writers = [
      new Writer(one, "one", { pauseMs: 250 }),
      new Writer(worker, "worker", { pauseMs: 250 }),
    ];

    const ROUTE = "route add shop 172.20.0.0/16 --via app";
    const RULE = "rule add shop --from app --to web";
    const assertRefused = async (host: ClusterHost, line: string, why: RegExp) => {
      const { status, stderr } = await host.agent(...line.split(" "));
      assert.match(stderr, why);
      assert.equal(status, 1);
    };

    let round = 0;
    const works = async () => {
      await cluster.must(two, "network", "create", `round${++round}`, "--label", "a=b");
      for (const host of [one, worker]) {
        await cluster.must(
          host,
          "exec",
          "shop",
          "--name",
          `job${round}-${host.name}`,
          "--",
          "ping",
          "-c1",
          "-w20",
          "www",
        );
      }
      for (const [host, port] of [[worker, 8080], [one, 8090]] as const) {
        assert.equal(await ask(spare, host.address, port), `web sees ${spare.address}`);
      }
      await Promise.all(writers.map((writer) => writer.goesOn()));
    };

    await step("a new worker and a new manager work under an old leader", async () => {
      await cluster.install(worker, AGENT);
      await cluster.install(two, AGENT);
      await cluster.lead(one);
      await works();
      assert.match(
        await cluster.must(two, "node", "ls"),
        /runs on 2 of 4 hosts\. Upgrade host1 and host3\./,
      );
    });

    await step("a new host joins the old leader, but gets no second site", async () => {
      const join = ["join", one.address, "--token", (await one.createToken()).token];
      assert.match((await spare.agent(...join, "--site", "shop")).stderr, /needs format level 5/);
      await spare.must(...join);
      await spare.must("leave");
    });

    await step("routes, pod networks and rules are refused while a manager is old", async () => {
      const lines = [ROUTE, "network create pods --kubernetes", "host attach shop"];
      const closing = [RULE, "network update shop --default deny"];
      for (const line of [...lines, ...closing]) {
        await assertRefused(two, line, /upgrade (the|all) managers/i);
      }
      await cluster.lead(two);
      for (const line of closing) await assertRefused(two, line, /needs format level 8/);
      for (const line of lines) {
        await assertRefused(
          two,
          line,
          /(needs|requires) format level 6, .* Upgrade (host1, host3|all managers)/,
        );
      }
    });

    await step("an old manager has all that a new leader has written", async () => {
      await cluster.lead(two);
      await works();
      assert.equal(await cluster.level(), 2);
      const written = (await stored(one)).filter((line) => !line.includes('"job'));
      await cluster.lead(three);
      await assertHas(one, written);
    });

    await step("until the level rises, a manager and a worker can go back", async () => {
      await cluster.install(two, old);
      await cluster.install(worker, old);
      await works();
    });

    await step(
      "the level rises with the last manager; an old worker holds nothing back",
      async () => {
        await cluster.install(three, AGENT);
        await cluster.install(two, AGENT);
        await cluster.lead(two);
        await cluster.hasReported(three, OWN_LEVEL);
        assert.equal(await cluster.level(), 2);
        assert.match((await two.agent("doctor")).stdout, /new features until you upgrade host1\./);
        await cluster.install(one, AGENT);
        await waitFor("the level to rise", async () => await cluster.level() === OWN_LEVEL);
        await works();
      },
    );

    await step("the old program no longer becomes a manager, and is told why", async () => {
      const { stderr } = await one.agent("node", "promote", "host4");
      assert.match(stderr, /host4 cannot be a manager.*Upgrade host4/);
      const { token } = await one.createToken({ role: "manager" });
      const joined = await spare.lab.output([old, "join", one.address, "--token", token]);
      assert.match(joined.stderr, /Upgrade host5/);
    });

    await step("an old worker is on no network that has routes", async () => {
      await assertRefused(one, ROUTE, /A route of shop needs format level 6 .* Upgrade host4/);
      await cluster.must(one, "network", "create", "blue");
      await cluster.must(one, "route", "add", "blue", "172.21.0.0/16", "--node", "host1");
      const { stderr } = await worker.lab.output([old, "exec", "blue", "--", "true"]);
      assert.match(stderr, /A route of blue needs format level 6 .* Upgrade host4/);
    });

    await step("an old worker is on no closed network", async () => {
      await cluster.must(one, ...RULE.split(" "));
      const why = /needs format level 8 .* Upgrade host4/;
      await assertRefused(one, "network update shop --default deny", why);
      await cluster.must(one, "network", "create", "vault", "--default", "deny");
      assert.match((await worker.lab.output([old, "exec", "vault", "--", "true"])).stderr, why);
    });

    await step("nothing is lost, and no kernel has to change", async () => {
      await cluster.install(worker, AGENT);
      await works();
      for (const pinger of pingers) assert.deepEqual((await pinger.stop()).lost, []);
      await Promise.all(writers.map((writer) => writer.stop()));
      await assertHas(one, before);
      for (const host of cluster.hosts) {
        await waitFor("an empty plan", async () => (await host.plan()).length === 0);
      }
      await assertNothingLost(cluster.managers, writers);
    });
  });
});
