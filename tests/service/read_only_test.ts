// needs: root netns all-cpus by-name
import assert from "node:assert/strict";
import { availableCpus } from "../../scripts/runner/child.ts";
import { Signer } from "../../src/lib/releases/testing/signer.ts";
import { AGENT } from "../lab/cluster/cluster.ts";
import { writeRelease } from "../lab/cluster/releases.ts";
import { pause, waitFor } from "../lab/cluster/wait.ts";
import { TestLab } from "../lab/hosts.ts";
import { Capture } from "../lab/traffic/capture.ts";
import { Server } from "./server.ts";

const FSTAB = `/dev/ubda / ext4 ro 0 0
/dev/ubdb /data ext4 nofail 0 0
tmpfs /tmp tmpfs defaults 0 0
tmpfs /var/tmp tmpfs defaults 0 0
`;

const until = (what, condition) => waitFor(what, () => pause(2000).then(condition), 300_000);

Deno.test("a box with a read-only root joins a manager with a noexec /var/lib/agent", async (t) => {
  const [directory, cpus, signer] = [Deno.makeTempDirSync(), availableCpus(), new Signer()];
  const dataDisk = `${directory}/data`;
  await using lab = await TestLab.start();
  await lab.underlay.exec("mkfs.ext4", "-q", dataDisk, "600M");
  const cloud = await Server.install(lab, { number: 1, cpu: cpus[0], directory });
  const box = await Server.install(lab, { number: 2, cpu: cpus.at(-1), directory, dataDisk });
  const prepare = async (server, script) => {
    await server.start();
    await server.copy(AGENT, "/root/agent");
    await server.write("/root/key", signer.publicKey);
    return server.sh(`set -e; ${script}`);
  };
  const founding = `mkdir -p /var/lib/agent; mount --bind -o noexec /var/lib/agent /var/lib/agent
    ./agent init --state-dir /srv/agent --release-key key
    agent network create pos --encrypted --subnet 10.80.0.0/16
    agent netns add api pos`;
  const imaging = `./agent install --state-dir /data/agent --service
    rm -r /data/agent; printf '${FSTAB}' >/etc/fstab`;
  await prepare(box, imaging);
  await box.reboot();
  const founded = await prepare(cloud, founding);
  const refusal = (command) => box.sh(`! agent ${command} 2>&1`);
  const assertSkipped = async () => {
    const shown = await box.sh("systemctl start agent; systemctl show -p ConditionResult agent");
    assert.equal(shown.trim(), "ConditionResult=no");
  };

  await t.step("the image's service waits for the join, which needs no --state-dir", async () => {
    assert.match(await box.sh("! touch /etc/x 2>&1"), /Read-only/);
    await assertSkipped();
    const [token] = /AGTKN\S+/.exec(founded);
    const said = await box.sh(
      `agent join ${cloud.address} --token ${token} --release-key key 2>&1`,
    );
    assert.match(said, /runs as agent.service/);
    assert.doesNotMatch(said, /Warning/);
  });

  await t.step("its encrypted network returns after a power cut, without cleartext", async () => {
    const capture = await Capture.start({ host: lab.underlay, device: box.port });
    const [ip] = /(?<=inet )10\.80\.[\d.]+/.exec(await box.sh("agent host attach pos && ip -4 a"));
    const answers = () =>
      until("an answer", () => cloud.sh(`ip netns exec api ping -c1 -W2 ${ip}`));
    await answers();
    await box.cutPower();
    await box.start();
    await answers();
    await capture.sees(/ESP/);
    assert.deepEqual(await capture.stop("udp portrange 20000-28191"), []);
  });

  await t.step("commands name a way that works", async () => {
    assert.match(await refusal("install"), /--prefix/);
    assert.match(await refusal("cni install"), /--directory/);
    assert.match(await refusal("netns add till pos"), /tmpfs/);
    await box.sh("agent cni install --directory /data/cni && grep /data/agent /data/cni/agent");
  });

  await t.step("a rollout names the box, and upgrades the manager", async () => {
    await cloud.sh("mkdir packages");
    for (const name of writeRelease(`${directory}/packages`, signer, "9.0.1")) {
      await cloud.copy(`${directory}/packages/${name}`, "packages");
    }
    const said = await cloud.sh("agent upgrade start packages --trial 10s 2>&1");
    assert.match(said, /Left out: host2\. \/usr\/local\/bin\/agent is read-only/);
    await until("the new program", () => cloud.sh("head -n 2 /usr/local/bin/agent | grep 9.0.1"));
    await until(
      "the end of the rollout",
      () => cloud.sh("agent upgrade status | grep '1 upgraded'"),
    );
  });

  await t.step("leaving empties the data partition, and the service stays down", async () => {
    await box.sh("agent leave");
    await assertSkipped();
    assert.equal((await box.sh("ls /data")).trim(), "lost+found");
  });
});
