// needs: root netns by-name
import assert from "node:assert/strict";
import { AUTOLOCK_FILE } from "../../src/lib/autolock/mod.ts";
import { pause, waitFor } from "../lab/cluster/wait.ts";
import { withSystemdLab } from "../lab/systemd/lab.ts";

const RESTART_MS = 300_000;

/** An agent of the server, with a unit, a hostname and a network namespace of its own. `setUp` makes it a member. */
async function addAgent(server, name, number, setUp) {
  const flags = `--state-dir /var/lib/${name} --run-dir /run/${name}`;
  const inside = `nsenter --net=/run/netns/${name} --uts=/run/${name}.uts`;
  await server.sh(`ip netns add ${name}
    touch /run/${name}.uts; unshare --uts=/run/${name}.uts hostname ${name}
    ip link add ${name} master lan up type veth peer name eth0 netns ${name}
    ${inside} sh -ec 'ip link set lo up; ip link set eth0 up; ip address add 198.51.100.${number}/24 dev eth0
      ip route add default via 198.51.100.254'
    mkdir -m 700 /var/lib/${name}; ln -s /var/lib/agent/runtime /var/lib/${name}/runtime`);
  const said = await server.sh(`${inside} agent ${setUp} ${flags} --no-service 2>&1`);
  await server.sh(`kill $(cat /var/lib/${name}/lock); flock /var/lib/${name}/lock true
    sed 's,/var/lib/agent,/var/lib/${name},g; s,/run/agent,/run/${name},
      s,^RestrictNamespaces=,&uts ,; s,^ExecStart=,&${inside} ,' /root/unit >/etc/systemd/system/${name}.service`);
  return said;
}

Deno.test("systemd restarts a frozen worker and a frozen manager, and leaves a locked manager alone", () =>
  withSystemdLab(async (lab) => {
    const server = await lab.addHost(1);
    const show = (unit, name) => server.property(unit, name);
    const until = (what, condition) => waitFor(what, () => pause(3000).then(condition), RESTART_MS);
    await server.sh(`./agent install --service; cp /etc/systemd/system/agent.service unit
      ip link add lan up type bridge; ip address add 198.51.100.254/24 dev lan`);

    await addAgent(server, "locked", 3, "init");
    const [token] = /AGTKN\S+/.exec(await addAgent(server, "manager", 1, "init"));
    await server.sh("systemctl start locked manager");
    await until("a leader", async () => await show("locked", "StatusText") === "Ready");
    await server.sh("agent autolock enable --run-dir /run/locked");
    await until("the locked disk", () => server.sh(`ls /var/lib/locked/${AUTOLOCK_FILE}`));
    await server.sh("systemctl restart locked");
    await addAgent(server, "worker", 2, `join 198.51.100.1 --token ${token}`);
    // The worker has the unit of an older release, whose signal would dump core.
    await server.sh(
      `sed -i 's/^WatchdogSignal=.*/LimitCORE=infinity/' /etc/systemd/system/worker.service
      systemctl daemon-reload; systemctl start worker`,
    );
    const frozen = ["manager", "worker"];
    const areReady = async () => {
      for (const unit of frozen) if (await show(unit, "StatusText") !== "Ready") return false;
      return true;
    };
    await until("both agents", areReady);
    assert.match(await show("locked", "StatusText"), /This manager is locked/);

    await server.sh(`kill -STOP $(cat ${frozen.map((unit) => `/var/lib/${unit}/lock`).join(" ")})`);
    for (const unit of frozen) {
      await until(`a restart of the ${unit}`, async () => await show(unit, "NRestarts") === "1");
      assert.match(await server.sh(`journalctl -u ${unit}`), /Watchdog timeout/);
    }
    await until("both agents to work again", areReady);
    assert.match(
      await server.sh("journalctl -u worker"),
      /code=killed, status=6\/ABRT/,
      "no core is dumped",
    );

    assert.equal(await show("locked", "NRestarts"), "0");
    assert.match(await show("locked", "StatusText"), /This manager is locked/);
    const fedUs = await show("locked", "WatchdogTimestampMonotonic") -
      await show("locked", "ActiveEnterTimestampMonotonic");
    assert(fedUs > 100e6, "the locked manager keeps feeding its watchdog");

    // Only a rollout creates the fallback script, and only real systemd shows that the unit quotes its call correctly.
    // A manager deletes the script when it starts.
    await server.sh(`cd /var/lib/locked; umask 077
      plant() { mkdir fallback; echo 'echo "$1" >>/run/guard-calls' >fallback/guard; }
      plant; systemctl restart locked
      plant; chown 1 fallback/guard; systemctl stop locked`);
    assert.equal(await server.sh("cat /run/guard-calls"), "stopped\nstart\n");
  }));
