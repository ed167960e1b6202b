// needs: root netns vxlan nft by-name
/** Runs examples/cloud-init with Debian's cloud-init and systemd. The only data source is a seed on the server's disk. */
import assert from "node:assert/strict";
import { availableCpus } from "../../scripts/runner/child.ts";
import { AGENT, ClusterHost } from "../lab/cluster/cluster.ts";
import { blocksOf, copyExample, ROOT } from "../lab/cluster/examples.ts";
import { pause, waitFor } from "../lab/cluster/wait.ts";
import { TestLab } from "../lab/hosts.ts";
import { Server } from "./server.ts";

const SEED = "/var/lib/cloud/seed/nocloud";
/** Nothing listens there, so lookups fail at once. */
const NAME_SERVER = "192.0.2.254";
const HEALTH_CHECK = "systemctl is-active agent";
const USER_DATA = Deno.readTextFileSync(`${ROOT}examples/cloud-init/user-data.yaml`);

const until = (what, condition) => waitFor(what, () => pause(2000).then(condition), 300_000);

Deno.test("instances of one image join a scaling group, and replace each other", async (t) => {
  const directory = Deno.makeTempDirSync();
  await using lab = await TestLab.start();
  const manager = new ClusterHost(
    await lab.addHost("host1", { address: "192.0.2.1/24", nameServer: NAME_SERVER }),
  );
  const server = await Server.install(lab, { number: 2, cpu: availableCpus().at(-1), directory });
  await manager.must("init");
  const [commands] = blocksOf("examples/cloud-init/README.md");
  const [token] = /AGTKN\S+/.exec(
    await manager.sh(await copyExample(manager, "cloud-init") + commands),
  );
  await manager.must("netns", "add", "client", "shop");

  await server.start();
  await server.copy(AGENT, "/root/agent");
  await server.write(`${SEED}/meta-data`, "instance-id: i-1\nlocal-hostname: ip-0-2\n");
  await server.write(`${SEED}/user-data`, USER_DATA.replace("AGTKN-1-…", token));
  await server.sh(`set -e; ./agent install
    echo '${manager.address} manager.example.com' >>/etc/hosts
    rm -f /etc/resolv.conf; echo 'nameserver ${NAME_SERVER}' >/etc/resolv.conf
    grep -qx 'datasource_list: .NoCloud.' /etc/cloud/cloud.cfg.d/99_lab.cfg
    echo 'locale: false' >/etc/cloud/cloud.cfg.d/99_no_locales.cfg
    cloud-init schema --config-file ${SEED}/user-data
    rm /etc/cloud/cloud-init.disabled`);
  await server.shutDown();
  const restoreImage = await server.saveImage();

  const workers = async () => (await manager.list("nodes")).filter(({ role }) => role === "worker");
  const serves = () =>
    until(
      "the replica to answer",
      () => manager.sh("ip netns exec client curl -sS -m 2 http://web/ | grep nginx"),
    );
  let first;

  await t.step("the first boot joins, and starts a replica", async () => {
    await server.start();
    await serves();
    [first] = await workers();
    assert.deepEqual(
      [first.hostname, first.labels, first.removeAfterMs],
      ["ip-0-2", { role: "web" }, 600_000],
    );
    assert.match(await server.sh("cloud-init status --wait --long"), /done[^]*DataSourceNoCloud/);
  });

  await t.step("a replacement with the same name and address takes over", async () => {
    await server.cutPower();
    await restoreImage();
    await server.start();
    await until("a new node", async () => (await workers()).some(({ id }) => id !== first.id));
    await serves();
    assert.deepEqual((await workers()).map(({ hostname }) => hostname), ["ip-0-2"]);
  });

  await t.step("the health check fails on a host that was removed", async () => {
    await server.sh(HEALTH_CHECK);
    await manager.must("node", "rm", "ip-0-2");
    await until("a failure", async () => (await server.output(HEALTH_CHECK)).status !== 0);
  });
});
