// needs: root netns all-cpus
import assert from "node:assert/strict";
import { availableCpus } from "../../scripts/runner/child.ts";
import { Signer } from "../../src/lib/releases/testing/signer.ts";
import { AGENT } from "../lab/cluster/cluster.ts";
import { writeRelease } from "../lab/cluster/releases.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { TestLab } from "../lab/hosts.ts";
import { Pinger } from "../lab/traffic/pinger.ts";
import { Server } from "./server.ts";

const SLOW_MS = 240_000;

/** The blocks of the page that have commands or files. */
const BLOCKS = [
  ...Deno.readTextFileSync(new URL("../../docs/start/fleet.md", import.meta.url)).matchAll(
    /^```\w*\n([^]*?)^```/gm,
  ),
]
  .map(([, text]) => text);

Deno.test("the page for fleets leads from an image to an upgrade, which loses no packet between sites", async () => {
  const directory = Deno.makeTempDirSync();
  await using lab = await TestLab.start();
  const cpus = availableCpus();
  const install = (number) =>
    Server.install(lab, { number, cpu: cpus[number % cpus.length], directory });
  const [cloud, box] = [await install(1), await install(2)];
  await Promise.all([cloud, box].map(async (server) => {
    await server.start();
    await server.copy(AGENT, "/root/agent");
    await server.sh(`echo ${cloud.address} cloud.example.com >>/etc/hosts`);
  }));
  const blocks = [...BLOCKS];
  const follow = (server, fill = (text) => text) => server.sh(`set -e\n${fill(blocks.shift())}`);
  const followHere = () => lab.underlay.exec("sh", "-ec", `cd ${directory}\n${blocks.shift()}`);
  try {
    await followHere();
    for (const server of [cloud, box]) await server.copy(`${directory}/release_key.pub`, "/root");
    await follow(cloud);
    const [token] = /AGTKN\S+/.exec(await follow(cloud));
    await follow(box, (text) => text.replace("AGTKN-1-…", token));
    await box.reboot();
    const list = blocks.shift();
    const [fingerprint] = await waitFor(
      "the box to wait",
      async () => /\w{4}(-\w{4}){3}/.exec(await cloud.sh(list)),
      SLOW_MS,
    );
    await follow(cloud, (text) => text.replace(/\w{4}(-\w{4}){3}/, fingerprint));
    await waitFor(
      "the join",
      () => box.sh("systemctl is-active agent && agent upgrade trust | grep SHA256"),
      SLOW_MS,
    );
    await follow(cloud);
    const ping = blocks.shift();
    await waitFor("the first reply", () => box.sh(ping), SLOW_MS);

    const names = writeRelease(`${directory}/packages`, new Signer(), "9.0.0");
    Deno.removeSync(`${directory}/packages/SHA256SUMS.sig`);
    await followHere();
    await cloud.sh("mkdir packages");
    for (const name of names) await cloud.copy(`${directory}/packages/${name}`, "packages");
    const service = "systemctl show --property=MainPID,NRestarts agent";
    const before = await box.sh(service);
    await box.sh("agent netns add till pos");
    const [ip] = /10\.[\d.]+/.exec(await box.sh(ping));
    await waitFor("the till", () => box.sh(`ip netns exec till ping -c 1 -W 1 ${ip}`));
    assert.match(await box.sh("agent status"), /direct/);
    const pinger = await Pinger.start(
      {
        spawn: (script) => box.spawn(`ip netns exec till ${script}`),
      },
      ip,
      { perSecond: 20 },
    );
    const said = await follow(cloud, (text) => text.replaceAll("--wait", "--wait --trial 10s"));
    assert.match(said, /is done: 1 upgraded[^]*is done: 2 upgraded/);
    const { answered, lost } = await pinger.stop();
    console.log(`${answered} pings were answered`);
    assert.deepEqual(lost, []);
    assert.equal(await box.sh(service), before, "systemd has seen no restart");
    assert.match(await box.sh("agent --version"), /9\.0\.0/);
    assert.deepEqual(blocks, []);
  } catch (error) {
    for (const server of [cloud, box]) console.error(await server.log());
    throw error;
  }
});
