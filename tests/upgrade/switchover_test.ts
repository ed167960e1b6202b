// needs: root vxlan esp nft by-name
// uses: bc230115
import assert from "node:assert/strict";
import { Traffic } from "../e2e/switchover/scene.ts";
import { AGENT, withHosts } from "../lab/cluster/cluster.ts";
import { powerCycle } from "../lab/cluster/power.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { serveEcho, Stream } from "../lab/traffic/stream.ts";
import { MixedCluster, releasedProgram } from "./rolling.ts";

Deno.test("a network that has become encrypted stays so", async (t) => {
  const old = await releasedProgram("bc230115");
  await withHosts(3, async (lab, hosts) => {
    const [one, two, three] = hosts;
    const cluster = await MixedCluster.form(hosts, AGENT, 1);
    const agent = (line) => one.agent(...line.split(" "));
    await one.createNetwork("shop");
    const server = await one.addWorkload("server", ["shop"], {
      publish: [{ hostPort: 7001, port: 7, mode: "ingress" }],
    });
    const away = await three.addWorkload("away", ["shop"]);
    await two.must("host", "attach", "shop");
    const twoReaches = () => waitFor("a reply", () => two.sh(`ping -c 1 -W 1 ${server.ip}`));
    const isSealed = async (meanwhile) =>
      assert(!await new Traffic(lab).isReadable(() => meanwhile().then(twoReaches)));

    await t.step("a host of bc230115 is named before anything changes", async () => {
      await cluster.install(two, old);
      for (const flag of ["--encrypted", "--grow"]) {
        assert.match((await agent(`network update shop ${flag}`)).stderr, /Upgrade host2/);
      }
      await cluster.install(two, AGENT);
    });
    await t.step(
      "a host that is off holds it up until it is given up, and its cleartext is dropped",
      async () => {
        await serveEcho(server);
        await lab.underlay.exec("ip", "address", "add", "192.0.2.254/24", "dev", "underlay");
        const stream = await Stream.start(
          { spawn: (script) => lab.underlay.spawn(["sh", "-c", `exec ${script}`]) },
          two.address,
          7001,
        );
        await three.killAgent();
        const said = await one.sh(
          `echo 'networks: [{ name: shop, encrypted: true }]' | ${AGENT} apply - 2>&1`,
        );
        assert.match(said, /^Encrypting shop is final/);
        await waitFor(
          "the notice",
          async () =>
            /not encrypted yet: step 1 of 6 \(receive\), waits for host3/.test(
              (await agent("doctor")).stdout,
            ),
        );
        assert(await away.reaches(server.ip));
        const { stdout } = await agent("network update shop --give-up host3 --wait");
        assert.match(stdout, /Encrypted +yes[^]*host3 may still send cleartext/);
        assert(!await away.reaches(server.ip));
        await stream.stop();
        await three.restartAgent();
        await waitFor("the host to follow", () => away.reaches(server.ip));
        await waitFor(
          "its name to go",
          async () => !(await one.socket.get("/v1/networks/shop")).switchover,
        );
      },
    );
    await t.step("after a boot offline", () =>
      isSealed(async () => {
        await one.sh(
          `nft 'table ip cut { chain in { type filter hook input priority 0; ip saddr ${two.address} tcp dport 7443 reject; }; }'`,
        );
        await powerCycle(lab, two);
        two.startAgent();
        await waitFor("the interface", () => two.sh("ip link show ag-shop"));
        await two.sh(`ping -c 3 -W 1 ${server.ip} || true`);
        await one.sh("nft delete table ip cut");
        await two.ready();
      }));
    await t.step("under bc230115", () => isSealed(() => cluster.install(two, old)));
  });
});
