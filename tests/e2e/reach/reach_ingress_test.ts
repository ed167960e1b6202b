// needs: root vxlan nft
import assert from "node:assert/strict";
import type { AttachmentRequest } from "../../../src/model/mod.ts";
import { Cluster, type ClusterHost, withHosts, type Workload } from "../../lab/cluster/cluster.ts";
import { assertTablesLoad } from "../../lab/cluster/firewalls.ts";
import { ask, serve, startLoad } from "../../lab/cluster/greetings.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { greeter } from "../../lab/greeter.ts";
import { leavesNothing } from "./leaving.ts";

const SHARED: Pick<AttachmentRequest, "aliases" | "publish"> = {
  aliases: ["web"],
  publish: [
    { mode: "ingress", hostPort: 8080, port: 80 },
    { mode: "ingress", hostPort: 5300, port: 80, protocol: "udp" },
  ],
};

/** A member without workloads, two members with one each, and a host outside of the cluster. */
interface Scene {
  readonly entry: ClusterHost;
  readonly near: ClusterHost;
  readonly far: ClusterHost;
  readonly outside: ClusterHost;
  readonly web1: Workload;
  readonly web2: Workload;
}

Deno.test(
  "a port of every host",
  { sanitizeOps: true, sanitizeResources: true },
  (t) =>
    withHosts(4, async (_, [entry, near, far, outside]) => {
      assert(entry !== undefined && near !== undefined && far !== undefined);
      assert(outside !== undefined);
      await Cluster.form([entry, near, far]);
      await entry.createNetwork("shop", { internal: true });
      const web1 = await near.addWorkload("web1", ["shop"], SHARED);
      const web2 = await far.addWorkload("web2", ["shop"], SHARED);
      for (const one of [web1, web2]) await serve(one);
      const scene: Scene = { entry, near, far, outside, web1, web2 };
      const steps: readonly [string, (scene: Scene) => Promise<void>][] = [
        ["each host leads to all workloads, with the client's address", leadsToAll],
        ["a saved ruleset of the host can be loaded again", savesRuleset],
        ["connections go on while an agent is killed and restarted", survivesKill],
        ["a host that is down gets no new connections until it is back", avoidsDown],
        ["the port is taken on every host", isTaken],
        ["a host on which a program has the port says so, and leaves it to the program", yields],
        ["a client goes on to a different workload when its own one goes", movesOn],
        [
          "a host that leaves keeps nothing, and can join again",
          () => leavesNothing(entry, outside),
        ],
        ["when the last host with such a workload goes, the others keep nothing of it", ends],
      ];
      // A failed step may leave a host down, and the next ones would wait for it.
      for (const [name, test] of steps) if (!await t.step(name, () => test(scene))) break;
    }),
);

/** The different answers to many connections from the outside; `-` for none. */
async function survey(
  { outside }: Scene,
  { address }: ClusterHost,
  protocol = "tcp",
): Promise<string> {
  const port = protocol === "tcp" ? 8080 : 5300;
  return (await outside.lab.exec(...greeter("survey", protocol, address, port))).trim();
}

function answersOf({ outside }: Scene, ...names: readonly string[]): string {
  return names.map((name) => `${name} sees ${outside.address}`).join("\n");
}

async function leadsToAll(scene: Scene): Promise<void> {
  const { entry, near, far } = scene;
  const both = answersOf(scene, "web1", "web2");
  for (const host of [near, far, entry]) {
    await waitFor("both workloads", async () => await survey(scene, host) === both);
    assert.equal(await survey(scene, host, "udp"), both);
    assert.deepEqual(await host.plan(), []);
  }
  assert.match(await ask(entry, "127.0.0.1", 8080) ?? "", /^web/);
}

function savesRuleset({ near }: Scene): Promise<void> {
  return assertTablesLoad(near, "agent_gateway", "agent_vxlan");
}

async function survivesKill(scene: Scene): Promise<void> {
  const { near, outside } = scene;
  const endLoad = await startLoad(outside, near);
  const rules = () => near.sh("ip netns exec agent_gateway nft --handle list ruleset");
  const before = await rules();
  await near.killAgent();
  assert.equal(await survey(scene, near), answersOf(scene, "web1", "web2"));
  await near.restartAgent();
  assert.match(await endLoad(), /^[1-9]\d* asked, 0 failed/);
  assert.equal(await rules(), before);
}

async function avoidsDown(scene: Scene): Promise<void> {
  const { entry, far } = scene;
  const leadsTo = async (...names: string[]) =>
    await survey(scene, entry) === answersOf(scene, ...names);
  await far.killAgent();
  await far.sh("ip link set eth0 down");
  await waitFor("all connections to reach web1", () => leadsTo("web1"));
  await far.sh("ip link set eth0 up");
  await far.restartAgent();
  await waitFor("web2 to have its share again", () => leadsTo("web1", "web2"));
}

async function isTaken({ entry }: Scene): Promise<void> {
  const refused = await entry.agent("exec", "shop", "--publish", "8080:80", "--", "true");
  assert.notEqual(refused.status, 0);
  assert.match(refused.stderr, /TCP ingress port 8080 already forwards to the endpoint .* of shop/);
}

async function yields({ entry, near, outside }: Scene): Promise<void> {
  await serve(entry);
  const other = await near.addWorkload("other", ["shop"], {
    publish: [{ mode: "ingress", hostPort: 80, port: 80 }],
  });
  const status = async () => (await entry.agent("status")).stdout;
  await waitFor("the alarm", async () => /port 80 is in use by deno/.test(await status()));
  // Else no host with such a program could join.
  assert.match(await status(), /Ready +yes/);
  assert.equal(await ask(outside, entry.address), `${entry.name} sees ${outside.address}`);
  assert.match(await ask(outside, entry.address, 8080) ?? "", /^web/);
  await other.detach();
  await waitFor("the alarm to go", async () => !/port 80 is in use/.test(await status()));
}

async function movesOn(scene: Scene): Promise<void> {
  const { entry, outside, web1, web2 } = scene;
  const client = outside.start(greeter("flow", entry.address, 5300));
  const lines = client.stdout.pipeThrough(new TextDecoderStream()).getReader();
  const [, first] = /^(web[12])/.exec((await lines.read()).value ?? "") ?? [];
  const [gone, left] = first === "web1" ? [web1, web2] : [web2, web1];
  await gone.detach();
  for (let text = ""; !text.includes(left.name);) {
    const { value, done } = await lines.read();
    assert(!done, "the client goes on");
    text = value;
  }
  await Promise.all([client.kill("SIGTERM"), lines.cancel(), client.stderr.cancel()]);
  assert.equal(await survey(scene, entry), answersOf(scene, left.name));
}

async function ends({ entry, near, far, outside }: Scene): Promise<void> {
  for (const host of [near, far]) await host.must("leave");
  const left = () => entry.sh("ip -o link; ip netns; nft list ruleset");
  await waitFor("the gateway to go", async () => !/agent0|agent_gateway/.test(await left()));
  assert.equal(await ask(outside, entry.address, 8080), null);
}
