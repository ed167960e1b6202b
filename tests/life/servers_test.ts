// needs: root netns all-cpus
import assert from "node:assert/strict";
import { availableCpus } from "../../scripts/runner/child.ts";
import { AGENT } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { TestLab } from "../lab/hosts.ts";
import { Capture } from "../lab/traffic/capture.ts";
import { Pinger } from "../lab/traffic/pinger.ts";
import { Server } from "../service/server.ts";

/** How long the services may take to answer after an outage. Guests are slow. */
const HEAL_MS = 150_000;
const DAY_SECONDS = 86_400;
/** The two services of docs/attach/services.md. */
const SERVICES = ["web", "site"];

/** Two servers. The first has the service `web`, the second has `site`, both on an encrypted network. */
interface Scene {
  readonly one: Server;
  readonly two: Server;
  /** Makes a further server, switched off. */
  readonly install: (number: number) => Promise<Server>;
  /** The address that each service had at first. */
  readonly addresses: Map<string, string>;
}

/** After each step, both services answer on both hosts, by their names and at their first addresses. */
const STEPS: readonly (readonly [name: string, step: (scene: Scene) => Promise<unknown>])[] = [
  ["the installation from a download, and the units of the documents", begins],
  ["a restart of the services", restartsServices],
  ["an upgrade, which loses no packet", upgrades],
  ["a new address of the worker", ({ two }) => two.move("192.0.2.22")],
  ["a reboot of the worker", ({ two }) => two.reboot()],
  ["a new address of the only manager", ({ one }) => one.move("192.0.2.11")],
  ["a start of the only manager with a clock that is 20 years ahead", bootsAhead],
  ["a clone of the worker", clones],
  ["a second manager", promotes],
  ["a power cut of all hosts", (scene) => cutsPower(scene, 0)],
  ["a year in which all hosts are off", (scene) => cutsPower(scene, 365 * DAY_SECONDS)],
];

Deno.test("services on servers survive", async (t) => {
  const directory = Deno.makeTempDirSync();
  await using lab = await TestLab.start();
  const cpus = availableCpus();
  const install = (number: number) =>
    Server.install(lab, { number, cpu: cpus[number % cpus.length] ?? 0, directory });
  const scene = { one: await install(1), two: await install(2), install, addresses: new Map() };
  const filter = "esp or udp portrange 20000-28191";
  const capture = await Capture.start({ host: lab.underlay, device: "underlay", filter });
  for (const [name, step] of STEPS) {
    if (await t.step(name, () => step(scene).then(() => isWell(scene)))) continue;
    for (const server of [scene.one, scene.two]) {
      const { stdout } = await server.output("agent doctor");
      console.error(`--- log of ${server.name}\n${await server.log()}${stdout}`);
    }
    break;
  }
  await t.step("all of it without a packet in the clear", async () => {
    await capture.sees(/ESP/);
    assert.deepEqual(await capture.stop("udp"), []);
  });
});

async function isWell({ one, two, addresses }: Scene): Promise<void> {
  const urls = SERVICES.map((name) => `-o /dev/null http://${name}/`).join(" ");
  const ask = `agent exec shop -- curl -sf --fail-early -m 5 -w '%{remote_ip} ' ${urls}`;
  await Promise.all([one, two].map(async (server) => {
    const found = (await until(server, ask)).split(" ");
    for (const [at, name] of SERVICES.entries()) {
      if (!addresses.has(name)) addresses.set(name, found[at] ?? "");
      assert.equal(found[at], addresses.get(name), `the address of ${name}`);
    }
    await until(server, "agent doctor");
  }));
}

/** Repeats a command until it succeeds. Returns its output. */
async function until(server: Server, script: string): Promise<string> {
  const { stdout } = await waitFor(`\`${script}\` on ${server.name}`, async () => {
    // The pause leaves the server's only CPU to its agent.
    const result = await server.output(`${script} || ! sleep 1`);
    return result.status === 0 && result;
  }, HEAL_MS);
  return stdout;
}

async function begins({ one, two }: Scene): Promise<void> {
  await Promise.all([one, two].map(async (server) => {
    await server.start();
    await server.copy(AGENT, "/root/agent");
    await server.sh("./agent --version");
  }));
  await one.sh("./agent init && mv agent download && agent network create shop --encrypted");
  const { token } = JSON.parse(await one.sh("agent token create --json"));
  await two.sh(`./agent join ${one.address} --token ${token} && mv agent download`);
  const read = (path: string) => Deno.readTextFileSync(new URL(`../../${path}`, import.meta.url));
  const [unit = ""] = /^\[Unit\]\n[^`]+/m.exec(read("docs/attach/services.md")) ?? [];
  await one.write("/etc/systemd/system/web.service", unit);
  for (
    const [text, path = ""] of read("docs/attach/services.md").matchAll(/^# (\/etc\S+)\n[^`]+/gm)
  ) {
    await two.write(path, text);
  }
  await one.sh("systemctl enable --now web");
  await two.sh("systemctl enable --now nginx");
  // The service itself finds others by name.
  await until(
    two,
    "nsenter --mount --net --target $(cat /run/nginx.pid) curl -sf -m 5 http://web/",
  );
}

async function restartsServices({ one, two }: Scene): Promise<void> {
  await Promise.all([one.sh("systemctl stop web"), two.sh("systemctl stop nginx-net")]);
  // A newcomer does not get their addresses.
  await two.sh("agent netns add newcomer shop");
  await Promise.all([one.sh("systemctl start web"), two.sh("systemctl start nginx")]);
  await two.sh("agent netns rm newcomer");
}

/** Pings `web` from beside `site`. */
function ping({ two, addresses }: Scene): Promise<Pinger> {
  const site = { spawn: (script: string) => two.spawn(`ip netns exec nginx ${script}`) };
  return Pinger.start(site, addresses.get("web") ?? "");
}

async function upgrades(scene: Scene): Promise<void> {
  const pinger = await ping(scene);
  for (const server of [scene.one, scene.two]) {
    await server.sh("./download install && systemctl restart agent");
    await pinger.goesOn();
  }
  assert.deepEqual((await pinger.stop()).lost, []);
}

async function clones(scene: Scene): Promise<void> {
  const { one, two, install } = scene;
  const clone = await install(3);
  await clone.takeDiskOf(two);
  const pinger = await ping(scene);
  await clone.start();
  await until(clone, "agent status | grep -i copy");
  await until(two, "agent status | grep -i copy");
  await until(one, "agent node ls | grep -i copy");
  await clone.cutPower();
  await pinger.goesOn();
  assert.deepEqual((await pinger.stop()).lost, []);
}

async function bootsAhead({ one }: Scene): Promise<void> {
  await one.shiftClockAtBoot(20 * 365 * DAY_SECONDS);
  await one.reboot();
  await until(one, "systemctl is-active agent");
  await one.output("agent network create meanwhile");
  // What a time server does.
  await one.sh(`date --set @${Math.round(Date.now() / 1000)}`);
  await one.shiftClockAtBoot(0);
}

async function promotes({ one }: Scene): Promise<void> {
  await one.sh("agent node promote host2");
  await until(one, "agent status | grep voter");
}

async function cutsPower({ one, two }: Scene, offSeconds: number): Promise<void> {
  const all = [one, two];
  await Promise.all(all.map((server) => server.shiftClockAtBoot(offSeconds)));
  await Promise.all(all.map((server) => server.cutPower()));
  await Promise.all(all.map((server) => server.start()));
  const aheadSeconds = Number(await one.sh("date +%s")) - Date.now() / 1000;
  assert(Math.abs(aheadSeconds - offSeconds) < 60, "the clock is as the test has set it");
}
