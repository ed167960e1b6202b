// needs: root netns vxlan nft by-name
// uses: cloud-systemd-root
/** Runs examples/cloud-init with Debian's cloud-init and systemd. The only data source is a seed on the server's disk. */
import assert from "node:assert/strict";
import { ClusterHost } from "../lab/cluster/cluster.ts";
import { blocksOf, copyExample, ROOT } from "../lab/cluster/examples.ts";
import { pause, waitFor } from "../lab/cluster/wait.ts";
import { TestLab } from "../lab/hosts.ts";
import { ROUTER, SystemdLab } from "../lab/systemd/lab.ts";

const SEED = "/var/lib/cloud/seed/nocloud";
/** What the scripts of the packages would do. */
const FINISH_PACKAGES = `ln -s nc.openbsd /usr/bin/nc; mkdir -p /etc/ssl/certs
  cat /usr/share/ca-certificates/mozilla/*.crt >/etc/ssl/certs/ca-certificates.crt
  ln -s ../sites-available/default /etc/nginx/sites-enabled
  install -D /usr/share/nginx/html/index.html /var/www/html/index.html`;
const USER_DATA = Deno.readTextFileSync(`${ROOT}examples/cloud-init/user-data.yaml`);

const until = (what, condition) => waitFor(what, () => pause(2000).then(condition), 300_000);

Deno.test("instances of one image join a scaling group, replace each other, and return", async (t) => {
  await using lab = await TestLab.start();
  await SystemdLab.within(lab, (hosts) => scales(t, lab, hosts), { system: "cloud" });
});

async function scales(t, lab, hosts) {
  const manager = new ClusterHost(
    await lab.addHost("host1", { address: "192.0.2.1/24", nameServer: ROUTER }),
  );
  const server = await hosts.addHost(2, { setup: FINISH_PACKAGES });
  await manager.must("init");
  const [commands] = blocksOf("examples/cloud-init/README.md");
  const [token] = /AGTKN\S+/.exec(
    await manager.sh(
      await copyExample(manager, "cloud-init") +
        commands.replace("--ephemeral", "$& --remove-after 1m"),
    ),
  );
  await manager.must("netns", "add", "client", "shop");

  await server.write(`${SEED}/meta-data`, "instance-id: i-1\nlocal-hostname: ip-0-2\n");
  await server.write(`${SEED}/user-data`, USER_DATA.replace("AGTKN-1-…", token));
  await server.sh(`./agent install
    echo '${manager.address} manager.example.com' >>/etc/hosts
    mkdir -p /var/log/journal
    cd /usr/lib/systemd/system; systemctl enable $(grep -l '^WantedBy=cloud-init.target' cloud-*.service)
    grep -qx 'datasource_list: .NoCloud.' /etc/cloud/cloud.cfg.d/99_lab.cfg
    echo '{ locale: false, ssh_genkeytypes: [] }' >/etc/cloud/cloud.cfg.d/99_minimal.cfg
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
  const health = () =>
    manager.sh(`curl -sS -m 20 -o /dev/null -w '%{http_code}' http://${server.address}:8099/`);
  const reports = (status) =>
    until(`the health check to report ${status}`, async () => (await health()).trim() === status);
  const isRemoved = () => until("the removal", async () => (await workers()).length === 0);
  let first;

  await t.step("the first boot joins, and starts a replica", async () => {
    await server.start();
    await serves();
    [first] = await workers();
    assert.deepEqual(
      [first.hostname, first.labels, first.removeAfterMs],
      ["ip-0-2", { role: "web" }, 60_000],
    );
    assert.match(await server.sh("cloud-init status --wait --long"), /done[^]*DataSourceNoCloud/);
    await reports("200");
  });

  await t.step("a replacement with the same name and address takes over", async () => {
    await server.cutPower();
    await restoreImage();
    await server.start();
    await until("a new node", async () => (await workers()).some(({ id }) => id !== first.id));
    await serves();
    assert.deepEqual((await workers()).map(({ hostname }) => hostname), ["ip-0-2"]);
  });

  await t.step("an instance that was stopped past its timeout serves again", async () => {
    const [{ id }] = await workers();
    await server.shutDown();
    await isRemoved();
    // It boots offline, and learns of its removal only later.
    await manager.killAgent("TERM");
    await server.start();
    await reports("200");
    await manager.restartAgent();
    await until("a new node", async () => (await workers()).length === 1);
    await serves();
    await reports("200");
    assert.notEqual((await workers())[0].id, id);
    assert.match(await server.sh("journalctl --boot -1 --unit web"), /web.shop is drained/);
  });

  await t.step("so does one that was cut off while its replica kept running", async () => {
    await server.sh("systemctl stop agent-join.path");
    await lab.underlay.exec("ip", "link", "set", server.port, "nomaster");
    await isRemoved();
    await lab.underlay.exec("ip", "link", "set", server.port, "master", "underlay");
    await until("the host to learn of it", () => server.sh("test -e /var/lib/agent/removed"));

    // A join that no leader answers resets the count of failures, so an outage fails no check.
    await manager.killAgent("TERM");
    await server.sh(`sed -i 's/--wait 2m/--wait 2s/' /etc/systemd/system/agent-join.service
      systemctl daemon-reload; seq 6 >/run/agent-join-failures; systemctl start agent-join`);
    await until(
      "a timeout",
      async () => await server.property("agent-join", "ExecMainStatus") === "4",
    );
    await reports("200");
    await manager.restartAgent();
    await server.sh("systemctl start agent-join.path; systemctl restart agent-join");
    await until("a new node", async () => (await workers()).length === 1);
    await serves();
    await reports("200");
  });

  await t.step("a host that an operator has removed stays out, and fails its check", async () => {
    await manager.must("node", "rm", (await workers())[0].id);
    await until("a refusal", () => server.sh("test -s /run/agent-join-failures"));
    assert.equal((await health()).trim(), "200", "one refusal is not enough");
    assert.equal(await server.sh("wc -l </run/agent-join-failures"), "1\n", "the next try waits");
    await server.sh(`cd /etc/systemd/system
      sed -i 's/^RestartSec=30/RestartSec=1/' agent-join.service
      systemctl daemon-reload`);
    await reports("503");
    assert.deepEqual(await workers(), []);
    assert.match((await server.output("agent status")).stderr, /no record of an automatic/);
    assert.equal((await server.output("systemctl is-active agent")).stdout.trim(), "inactive");
  });
}
