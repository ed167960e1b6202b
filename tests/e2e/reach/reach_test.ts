// needs: root vxlan nft all-cpus
import assert from "node:assert/strict";
import type { AttachmentRequest } from "../../../src/model/mod.ts";
import { Cluster, type ClusterHost, withHosts, type Workload } from "../../lab/cluster/cluster.ts";
import { ask, serve, startLoad } from "../../lab/cluster/greetings.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { Capture } from "../../lab/traffic/capture.ts";

/** How soon flushed rules are back. The file runs alone, so that no other test takes that time. */
const REPAIR_MS = 1_000;

const PORTS: AttachmentRequest["publish"] = [
  { hostPort: 8080, port: 80 },
  { hostPort: 5300, port: 80, protocol: "udp" },
];

/** A host with workloads, a second member, and a host outside of the cluster. */
interface Scene {
  readonly host: ClusterHost;
  readonly outside: ClusterHost;
  /** On a network that is not internal, with published ports. */
  readonly web: Workload;
  /** On an internal network, with a published port. */
  readonly vault: Workload;
}

Deno.test(
  "reach",
  { sanitizeOps: true, sanitizeResources: true },
  (t) =>
    withHosts(3, async (_, [manager, host, outside]) => {
      assert(manager !== undefined && host !== undefined && outside !== undefined);
      await Cluster.form([manager, host]);
      await manager.createNetwork("shop");
      await manager.createNetwork("bank", { internal: true });
      const scene: Scene = {
        host,
        outside,
        web: await host.addWorkload("web", ["shop"], { publish: PORTS }),
        // Its port gives it a link to the gateway, too. Otherwise nothing there would have to keep the two apart.
        vault: await host.addWorkload("vault", ["bank"], {
          publish: [{ hostPort: 9090, port: 80 }],
        }),
      };
      const { web, vault } = scene;
      await Promise.all([web, vault, host, outside].map((one) => serve(one)));
      const steps: readonly [string, (scene: Scene) => Promise<void>][] = [
        ["a workload reaches the outside, and no overlay address is on the wire", goesOut],
        [
          "a published port answers outside, on the host and on localhost, with the client's address",
          answers,
        ],
        [
          "no network, host or outsider reaches what is not published, and no workload its host",
          isolates,
        ],
        ["a port that a program has is refused, and the program is named", refusesTakenPort],
        ["connections go on while the agent is killed and restarted", survivesKill],
        ["flushed nftables rules are back within a second", survivesFlush],
        ["a host that leaves the cluster keeps nothing of the gateway", leaves],
      ];
      for (const [name, test] of steps) await t.step(name, () => test(scene));
    }),
);

async function goesOut({ host, outside, web }: Scene): Promise<void> {
  const capture = await Capture.start({ host: outside.lab, device: "eth0" });
  assert.equal(await ask(web, outside.address), `${outside.name} sees ${host.address}`);
  await capture.sees(new RegExp(`${host.address}\\.\\d+ > ${outside.address}\\.80: Flags \\[F`));
  const packets = await capture.stop();
  assert.deepEqual(packets.filter((line) => line.includes(web.ip)), []);
}

async function answers({ host, outside, web }: Scene): Promise<void> {
  for (const protocol of ["tcp", "udp"] as const) {
    const port = protocol === "tcp" ? 8080 : 5300;
    assert.equal(await ask(outside, host.address, port, protocol), `web sees ${outside.address}`);
    assert.equal(await ask(host, host.address, port, protocol), `web sees ${host.address}`);
    assert.equal(await ask(host, "127.0.0.1", port, protocol), `web sees ${host.address}`);
  }
  assert.match(await ask(web, host.address, 8080) ?? "", /^web sees/);
  assert.deepEqual(await host.plan(), []);
}

async function isolates({ host, outside, web, vault }: Scene): Promise<void> {
  await outside.sh(`ip route add 10.64.0.0/16 via ${host.address}`);
  assert.equal(await ask(outside, host.address, 9090), `vault sees ${outside.address}`);
  const closed: readonly (readonly [from: ClusterHost | Workload, address: string])[] = [
    [web, vault.ip],
    [vault, web.ip],
    [host, web.ip],
    [outside, web.ip],
    [vault, outside.address],
    [web, host.address],
    [web, "169.254.77.8"],
  ];
  const captures = await Promise.all(
    [web, vault].map(({ name }) =>
      Capture.start({
        host: host.lab,
        netns: name,
        device: "gw0",
        direction: "in",
        filter: "tcp[tcpflags] == tcp-syn",
      })
    ),
  );
  await Promise.all(closed.map(async ([from, address]) => {
    assert.equal(await ask(from, address), null, `${from.name} to ${address}`);
  }));
  // A missing answer does not show that no packet has arrived. Each workload sees only this connection begin.
  for (const port of [8080, 9090]) assert(await ask(outside, host.address, port));
  for (const capture of captures) {
    await capture.sees(/Flags \[S\]/);
    assert.equal((await capture.stop()).length, 1);
  }
}

async function refusesTakenPort({ host, outside }: Scene): Promise<void> {
  const refused = await host.agent("exec", "shop", "--publish", "80:80", "--", "true");
  assert.notEqual(refused.status, 0);
  assert.match(refused.stderr, /port 80 is in use by deno \(pid \d+\)/);
  assert.equal(await ask(outside, host.address), `${host.name} sees ${outside.address}`);
  await waitFor("the refused endpoint to be gone", async () => (await host.plan()).length === 0);
}

async function survivesKill({ host, outside }: Scene): Promise<void> {
  const endLoad = await startLoad(outside, host);
  await host.killAgent();
  assert.match(await ask(outside, host.address, 8080) ?? "", /^web sees/);
  await host.restartAgent();
  assert.deepEqual(await host.plan(), []);
  assert.match(await endLoad(), /^[1-9]\d* asked, 0 failed/);
}

async function survivesFlush({ host, outside, web }: Scene): Promise<void> {
  const endLoad = await startLoad(outside, host);
  const rules = () => host.sh("nft list table ip agent_gateway");
  const before = withoutCounters(await rules());
  const beganMs = performance.now();
  await host.sh("nft flush ruleset");
  await waitFor("the rules", async () => withoutCounters(await rules()) === before);
  assert(performance.now() - beganMs < REPAIR_MS, "the rules are back in time");
  assert.equal(await ask(web, outside.address), `${outside.name} sees ${host.address}`);
  assert.match(await endLoad(), /^[1-9]\d* asked, 0 failed/);
}

const withoutCounters = (text: string) => text.replaceAll(/packets \d+ bytes \d+/g, "");

async function leaves({ host, outside }: Scene): Promise<void> {
  await host.must("leave");
  assert.equal(await ask(outside, host.address, 8080), null);
  assert.doesNotMatch(
    await host.sh("ip -o link; ip netns; nft list ruleset"),
    /agent0|agent_gateway/,
  );
  assert.equal(await host.sh("sysctl -n net.ipv4.conf.eth0.forwarding"), "0\n");
}
