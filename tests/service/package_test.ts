// needs: root netns all-cpus
// uses: git a1c3dc2 packaging arm-runtime
import assert from "node:assert/strict";
import { mustRun, root } from "../../scripts/packing/commands.ts";
import { availableCpus } from "../../scripts/runner/child.ts";
import { AGENT_VERSION } from "../../src/agent/version.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { TestLab } from "../lab/hosts.ts";
import { Pinger } from "../lab/traffic/pinger.ts";
import { Server } from "./server.ts";

/** Address of a workload of the first server, on an encrypted network. */
const VAULT = "10.64.0.10";
const INSTALL = "dpkg --install /root/agent.deb";

/** Two servers that run a1c3dc2, and have the .deb. */
interface Scene {
  readonly one: Server;
  readonly two: Server;
}

/** Each step needs the results of the steps before. In each, a workload of the second server pings {@linkcode VAULT}. */
const STEPS: readonly (readonly [name: string, test: (scene: Scene) => Promise<void>])[] = [
  ["`agent install` refreshes the unit of a1c3dc2", refreshes],
  ["the package takes over the installation, and restarts the agent", takesOver],
  [
    "removing and purging it destroys no state, and installing it again brings the agent back",
    removes,
  ],
];

Deno.test("the .deb on servers that run a1c3dc2 loses no packet", async (t) => {
  const directory = Deno.makeTempDirSync();
  const old = (await mustRun([`${root}/scripts/setup`, "--release", "a1c3dc2"])).trim();
  const made = await mustRun([
    `${root}/scripts/package`,
    `--target=${Deno.build.arch}`,
    `--output=${directory}/made`,
  ]);
  const [deb = ""] = /^.*\.deb$/m.exec(made) ?? [];
  await using lab = await TestLab.start();
  const cpus = availableCpus();
  const install = (number: number) =>
    Server.install(lab, { number, cpu: cpus[number % cpus.length] ?? 0, directory });
  const [one, two] = [await install(1), await install(2)];
  let isWell = false;
  try {
    await Promise.all([one, two].map(async (server) => {
      await server.start();
      await server.copy(old, "/root/agent");
      await server.copy(deb, "/root/agent.deb");
      await server.sh("./agent install");
    }));
    await form({ one, two });
    for (const [name, test] of STEPS) {
      isWell = await t.step(name, () => withoutLoss(two, () => test({ one, two })));
      if (!isWell) break;
    }
  } finally {
    for (const server of isWell ? [] : [one, two]) {
      console.error(`--- log of ${server.name}\n${await server.log()}`);
    }
  }
});

async function form({ one, two }: Scene): Promise<void> {
  await one.sh("agent init && agent network create vault --encrypted && agent cni install");
  await two.sh(await one.sh("agent token create"));
  await one.sh(`agent netns add vault vault --name vault --ip ${VAULT}`);
  await two.sh("agent netns add client vault");
}

async function withoutLoss(two: Server, action: () => Promise<void>): Promise<void> {
  await waitFor("a first answer", () => two.sh(`ip netns exec client ping -c 1 -W 2 ${VAULT}`));
  // Ten a second: a guest's only CPU also has to unpack the program.
  const spawn = (script: string) =>
    two.spawn(`ip netns exec client ${script.replace("-i 0.01", "-i 0.1")}`);
  const pinger = await Pinger.start({ spawn }, VAULT);
  await action();
  await pinger.goesOn();
  assert.deepEqual((await pinger.stop()).lost, []);
}

const LIMIT = "systemctl show --value --property=LimitNOFILESoft agent";

async function refreshes({ two }: Scene): Promise<void> {
  assert.equal(await two.sh(LIMIT), "1024\n");
  const said = await two.sh("dpkg-deb --extract agent.deb new && new/usr/bin/agent install");
  assert.match(said, /^Wrote \/etc\/systemd\/system\/agent\.service$/m);
  assert.equal(await two.sh(LIMIT), "524288\n");
}

async function takesOver({ one, two }: Scene): Promise<void> {
  for (const server of [one, two]) {
    await server.sh(INSTALL);
    await runsPackage(server);
  }
  const plugin = JSON.parse(await one.sh("/usr/local/libexec/netavark/agent info"));
  assert.equal(plugin.version, AGENT_VERSION);
}

async function runsPackage(server: Server): Promise<void> {
  assert.equal(await server.sh('realpath "$(command -v agent)"'), "/usr/bin/agent\n");
  assert.equal(await server.sh(LIMIT), "524288\n");
  const status = await waitFor("the agent", () => server.sh("agent status --json"));
  assert.equal(JSON.parse(status).agentVersion, AGENT_VERSION);
  // Without a path, as in docs/attach/services.md.
  const unit = "[Service]\nType=oneshot\nExecStart=agent exec vault ping -c 1 -w 20 vault\n";
  await server.write("/run/systemd/system/ping.service", unit);
  await server.sh("systemctl daemon-reload && systemctl start ping");
}

async function removes({ one }: Scene): Promise<void> {
  const state =
    "find /var/lib/agent -name runtime -prune -o -type f ! -name lock -exec sha256sum {} + | sort";
  // Not the whole file, because a running agent also notes in it when it last learned of the managers.
  const identity = `grep -E '"(clusterId|nodeId)"' /var/lib/agent/node.json`;
  const before = await one.sh(identity);
  await one.sh("dpkg --remove agent && ! command -v agent && ! systemctl is-active agent");
  const stopped = await one.sh(state);
  assert.match(stopped, /store\/log\.db/);
  // As at a boot: the missing program is no failure that systemd repeats.
  await one.sh('systemctl start agent && [ "$(systemctl is-active agent)" = inactive ]');
  await one.sh("dpkg --purge agent && test ! -L /usr/local/bin/agent");
  assert.equal(await one.sh(state), stopped);
  await one.sh(INSTALL);
  await runsPackage(one);
  assert.equal(await one.sh(identity), before);
  assert.equal(
    JSON.parse(await one.sh("/usr/local/libexec/netavark/agent info")).version,
    AGENT_VERSION,
  );
}
