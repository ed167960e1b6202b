// needs: root vxlan nft bridge-nf by-name
// uses: 75097bd5
import assert from "node:assert/strict";
import { startDocker, withRuntimeHosts } from "../containers/runtimes.ts";
import { runContainer } from "../e2e/borders/containers.ts";
import { partyOf } from "../e2e/borders/scene.ts";
import { AGENT } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { nameServerScript } from "../lab/hosts.ts";
import { arrivals, datagram } from "../lab/traffic/arrivals.ts";
import { Capture } from "../lab/traffic/capture.ts";
import { Talks } from "../lab/traffic/talks.ts";
import { MixedCluster, releasedProgram } from "./rolling.ts";

/** A client of the VPN container. */
const CLIENT = "198.51.100.9";

Deno.test("an upgrade from 75097bd5 under running containers resets no connection, and ends spoofing", async () => {
  const old = await releasedProgram("75097bd5");
  await withRuntimeHosts(2, async (_lab, [host, outside]) => {
    await host.sh(`set -e; ip route replace default via ${outside.address}
      ${nameServerScript(outside.address)}`);
    const cluster = await MixedCluster.form([host], old, 1);
    const run = (line: string) => cluster.must(host, ...line.split(" "));
    await run("network create shop");
    await run("network create blog");
    await run("network create vault --egress deny");
    await run(`rule add vault --from any --to outside:${outside.address}`);
    await startDocker(host);
    await run("docker enable");
    const start = (name: string, options: string) =>
      runContainer({ host }, "docker", name, options);
    const web = await start("web", "--network shop -p 8080:80");
    const db = await start("db", "--network shop");
    const vpn = await start("vpn", "--network blog");
    const pay = await start("pay", "--network vault");
    // Like a container of Swarm, it is on the bridge and on no network of the cluster.
    const foreign = await start("foreign", "--network docker_gwbridge");
    const sourceOf = async (name: string, ip: string): Promise<string> =>
      JSON.parse(await host.sh(`ip -n ${name} -j route get ${ip}`))[0].prefsrc;
    const [webOnBridge, vpnOnBridge] = [
      await sourceOf("web", outside.address),
      await sourceOf("vpn", outside.address),
    ];
    await host.sh(`set -e; ip -n vpn address add ${CLIENT}/32 dev lo
      ip route add 198.51.100.0/24 via ${vpnOnBridge}`);

    const world = partyOf(outside);
    using talks = new Talks();
    const all = [
      ...[web, vpn, pay, foreign].map((one) => talks.open(one, world, outside.address, 443)),
      talks.open(world, web, host.address, 8080, { server: { ip: "0.0.0.0", port: 80 } }),
      talks.open(web, db, await sourceOf("db", "10.64.0.1"), 5432),
      talks.open(vpn, partyOf(host), host.address, 22, { source: { ip: CLIENT, port: 0 } }),
    ];
    await talks.expect({ pass: all });
    const spoofed = async () => {
      await host.sh(`ip -n vpn address add ${webOnBridge}/32 dev lo`);
      const [forged, honest] = [webOnBridge, vpnOnBridge]
        .map((source) => datagram(vpn, outside.address, { source }));
      const arrived = await arrivals({ host: outside.lab, device: "eth0" }, { forged }, honest);
      await host.sh(`ip -n vpn address delete ${webOnBridge}/32 dev lo`);
      return arrived;
    };
    assert.deepEqual(await spoofed(), ["forged"]);

    const capture = await Capture.start({ host: host.lab, device: "any", filter: "tcp" });
    const talking = setInterval(() => {
      for (const talk of all) talk.say();
      talks.pump();
    }, 50);
    try {
      await cluster.install(host, AGENT);
      await waitFor("the check of all four containers", async () => {
        const listed = await host.sh("nft list set bridge agent_docker checked");
        return listed.match(/veth/g)?.length === 4;
      });
      await talks.expect({ pass: all });
      assert.deepEqual(await spoofed(), []);
      assert.deepEqual(await host.plan(), []);
    } finally {
      clearInterval(talking);
    }
    await talks.expect({ pass: all });
    assert.deepEqual(all.filter(({ isRefused }) => isRefused).map(({ name }) => name), []);
    const ofTalks = "(port 443 or port 80 or port 8080 or port 5432 or port 22)";
    assert.deepEqual(await capture.stop(`${ofTalks} and tcp[tcpflags] & tcp-rst != 0`), []);
  });
});
