// needs: root netns all-cpus
import assert from "node:assert/strict";
import { availableCpus } from "../../scripts/runner/child.ts";
import { AGENT, STATE_DIR } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { TestLab } from "../lab/hosts.ts";
import { USES, withDropIn } from "../lab/systemd/unit.ts";
import { Capture } from "../lab/traffic/capture.ts";
import { Pinger } from "../lab/traffic/pinger.ts";
import { Server } from "./server.ts";

const PROGRAM = "/usr/local/bin/agent";
/** Address of a workload on the encrypted network. */
const VAULT = "10.64.1.10";

/** On the first server: its manager is out of reach, and its host is still a peer. */
const CUT_LINE =
  "nft 'table ip line { chain in { type filter hook input priority 0; tcp dport 443 iifname != lo drop; }; }'";

/** Two new servers. */
interface Scene {
  readonly lab: TestLab;
  readonly one: Server;
  readonly two: Server;
  /** Output of `traces` on the second server before the installation of the agent. */
  readonly untouched: string;
}

/** Each step needs the results of the steps before. */
const STEPS: readonly (readonly [name: string, test: (scene: Scene) => Promise<void>])[] = [
  ["`agent init` and `agent join` install the service", installsService],
  ["the service of docs/attach/services.md is reached from both hosts", runsWeb],
  ["an encrypted network carries packets between the hosts", encrypts],
  ["`agent network check` finds no fault", checks],
  ["an upgrade loses no packet", upgrades],
  ["after a reboot the agent, its networks and the service are back", reboots],
  ["after a power cut amid writes, a worker boots without a leader", bootsAlone],
  ["after `poweroff`, a worker boots without a leader, and its service is back", opensAlone],
  ["the agent makes no system call that the unit forbids", staysWithinFilters],
  ["`agent leave` leaves nothing", leaves],
];

Deno.test("the agent as a service", async (t) => {
  const directory = Deno.makeTempDirSync();
  await using lab = await TestLab.start();
  const cpus = availableCpus();
  const install = (number: number) =>
    Server.install(lab, { number, cpu: cpus[number % cpus.length] ?? 0, directory });
  const [one, two] = [await install(1), await install(2)];
  let isWell = false;
  try {
    await Promise.all([one, two].map(prepare));
    const scene = { lab, one, two, untouched: await traces(two) };
    for (const [name, test] of STEPS) {
      isWell = await t.step(name, () => test(scene));
      if (!isWell) break;
    }
  } finally {
    for (const server of isWell ? [] : [one, two]) {
      console.error(`--- log of ${server.name}\n${await server.log()}`);
    }
  }
});

async function prepare(server: Server): Promise<void> {
  await server.start();
  // Like on a host with Docker.
  await server.sh("echo net.ipv4.ip_forward=1 >/etc/sysctl.d/forward.conf; sysctl --system");
  // The first named namespace makes the two directories that all of them share, also those of other programs.
  await server.sh("ip netns add first && ip netns delete first && mkdir /etc/netns");
  await server.copy(AGENT, PROGRAM);
}

async function installsService({ one, two }: Scene): Promise<void> {
  // A port that needs a capability.
  await one.sh(`agent init --advertise ${one.address}:443`);
  await two.sh(await one.sh("agent token create"));
  for (const server of [one, two]) {
    const state = await server.sh("systemctl is-active agent; systemctl is-enabled agent");
    assert.equal(state, "active\nenabled\n");
    await server.sh("agent status");
    assert(await server.isAgentFiltered());
  }
}

async function runsWeb({ one, two }: Scene): Promise<void> {
  await one.sh("agent network create shop");
  const page = Deno.readTextFileSync(new URL("../../docs/attach/services.md", import.meta.url));
  const [unit = ""] = /^\[Unit\]\n[^`]+/m.exec(page) ?? [];
  await one.write("/etc/systemd/system/web.service", unit);
  await one.sh("systemctl enable --now web");
  for (const server of [one, two]) await reachesWeb(server);
}

async function reachesWeb(server: Server): Promise<void> {
  const ask = `agent exec shop -- curl --silent --fail --max-time 5 http://web/`;
  await waitFor(
    `the service to answer ${server.name}`,
    async () => (await server.output(ask)).stdout.includes("nginx"),
  );
}

async function encrypts({ lab, one, two }: Scene): Promise<void> {
  await one.sh("agent network create vault --encrypted");
  const point = { host: lab.underlay, device: two.port, filter: "esp or udp" };
  const capture = await Capture.start(point);
  const vault = `agent exec vault --name vault --ip ${VAULT} -- sleep infinity`;
  await one.sh(`systemd-run --quiet --unit vault ${vault}`);
  const ping = `agent exec vault -- ping -c 3 -i 0.2 -W 2 ${VAULT}`;
  await waitFor("packets", async () => (await two.output(ping)).status === 0);
  await capture.sees(/ESP/);
  assert.deepEqual(await capture.stop("udp portrange 20000-28191"), []);
}

async function checks({ one, two }: Scene): Promise<void> {
  await two.sh("systemd-run --quiet --unit other agent exec vault --name other -- sleep infinity");
  await waitFor(
    "a check without a fault",
    async () => (await one.output("agent network check vault")).status === 0,
  );
}

async function upgrades({ one, two }: Scene): Promise<void> {
  const workload = { spawn: (script: string) => two.spawn(`agent exec vault -- ${script}`) };
  const pinger = await Pinger.start(workload, VAULT);
  for (const server of [one, two]) {
    await server.sh(`cp ${PROGRAM} /root/new && mv /root/new ${PROGRAM}`);
    await server.sh("systemctl restart agent");
    await pinger.goesOn();
  }
  assert.deepEqual((await pinger.stop()).lost, []);
}

async function reboots({ one, two }: Scene): Promise<void> {
  await one.reboot();
  await reachesWeb(two);
  await waitFor("the agent", async () => (await one.output("agent status")).status === 0);
}

/** The power fails while the worker writes one projection after the other. What is not on its disk is lost. */
async function bootsAlone({ one, two }: Scene): Promise<void> {
  await two.write(
    "/etc/systemd/system/vault.service",
    `[Unit]
Wants=agent.service
After=agent.service
[Service]
ExecStart=agent exec vault --name other -- sleep infinity
[Install]
WantedBy=multi-user.target
`,
  );
  await one.sh("agent network update shop --spare 1");
  await one.sh(
    `systemd-run --quiet --unit vault agent exec vault --name vault --ip ${VAULT} -- sleep infinity`,
  );
  await two.sh("systemctl enable vault && agent exec shop -- true && sync");
  const kept = `cat ${STATE_DIR}/projection.json`;
  await waitFor("the disk", async () => /"isSpare"[^]*"isSpare"/.test(await two.sh(kept)));
  await waitFor("the disk", async () => (await two.sh(kept)).includes(`"${VAULT}"`));
  await one.sh(
    "systemd-run --quiet --unit changes sh -c 'while agent network rotate vault --wait; do :; done'",
  );
  const before = await two.sh(kept);
  await waitFor("a write", async () => await two.sh(kept) !== before);
  await two.cutPower();
  // The manager's host is still a peer.
  await one.sh(
    `systemctl stop changes; ${CUT_LINE}`,
  );
  await two.start();
  await waitFor(
    "its units",
    async () => (await two.output("systemctl is-active agent vault")).stdout === "active\nactive\n",
  );
  await waitFor(
    "it to work alone",
    async () => /offline since/.test((await two.output("agent status")).stdout),
  );
  await reachesWeb(two);
  const ping = `nsenter --net --target $(systemctl show -P MainPID vault) ping -c 1 -W 2 ${VAULT}`;
  await waitFor(
    "encrypted packets",
    async () => (await two.output(ping)).status === 0,
  );
  await one.sh("nft delete table ip line");
  await waitFor("the leader", async () => (await two.output("agent status")).status === 0);
  await two.sh("systemctl disable --now vault && rm /etc/systemd/system/vault.service");
}

/** The leader hears of the service's stop. Its network has no spares, and it has a chosen address. */
async function opensAlone({ one, two }: Scene): Promise<void> {
  const till = "10.64.1.20";
  await two.write(
    "/etc/systemd/system/till.service",
    `[Unit]
Wants=agent.service
After=agent.service
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=agent netns add till vault --name till --ip ${till}
ExecStop=agent netns rm till
[Install]
WantedBy=multi-user.target
`,
  );
  const ping = "agent exec vault -- ping -c 1 -W 2 till";
  const isReached = async () => (await one.output(ping)).stdout.includes(" 0% packet loss");
  await two.sh("systemctl enable --now till");
  await waitFor("the till", isReached);
  assert.match(
    (await two.output("agent doctor --offline")).stdout,
    /The latest desired state is saved on disk/,
  );
  await two.shutDown();
  assert.match(await one.sh("agent endpoint ls vault --kept"), new RegExp(`till .*${till} .*kept`));
  await one.sh(CUT_LINE);
  await two.start();
  await waitFor(
    "its unit",
    async () => (await two.output("systemctl is-active till")).status === 0,
  );
  assert.match((await two.output("agent status")).stdout, /offline since/);
  await waitFor(
    "encrypted packets",
    async () => (await two.output("ip netns exec till ping -c 1 -W 2 " + VAULT)).status === 0,
  );
  await one.sh("nft delete table ip line");
  await waitFor(
    "the leader to list it",
    async () => (await one.sh("agent endpoint ls vault")).includes(till),
  );
  await waitFor("the till", isReached);
  await two.sh("systemctl disable --now till && rm /etc/systemd/system/till.service");
}

/** The agent might ignore an EPERM. Without that setting, a forbidden call kills the caller. */
function staysWithinFilters({ one }: Scene): Promise<void> {
  return withDropIn(one, "[Service]\nSystemCallErrorNumber=\n", async () => {
    await one.sh(USES);
    await waitFor("a new key", () => one.sh("agent network rotate vault --wait"));
    assert.match(await one.sh(`agent node logs ${one.name}`), /version=/);
    assert.equal(await one.sh("systemctl show -P NRestarts agent"), "0\n");
  });
}

async function leaves({ two, untouched }: Scene): Promise<void> {
  await two.sh("agent leave");
  assert.equal(await traces(two), untouched);
}

/** Everything that an agent could have left. */
function traces(server: Server): Promise<string> {
  return server.sh(`
    find /etc /run /srv /usr/local /var/lib -path '/run/[lmsu]*' -prune -o -path /var/lib/systemd -prune -o -print | sort
    ps -eo comm | grep agent
    ip -brief link; ip netns; ip xfrm state; ip xfrm policy; tc qdisc; nft list ruleset`);
}
