import assert from "node:assert/strict";
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { at, type EncryptedNetwork, type EncryptedScene } from "../../lab/esp/encrypted_scene.ts";
import { Flow } from "../../lab/traffic/flow.ts";
import { UdpPair } from "../../lab/traffic/udp_pair.ts";

/** Numbers of rotations that a host misses. */
const MISSED = [1, 2, 4];

/** Three hosts rotate the keys of a network, and some of them miss rotations. */
export async function rotations(
  t: Deno.TestContext,
  scene: EncryptedScene,
  trio: EncryptedNetwork,
): Promise<void> {
  const [, stopped, cut] = scene.hosts;
  assert(stopped !== undefined && cut !== undefined);
  await t.step(
    "the command waits until all hosts use the new keys",
    () => byCommand(scene, trio),
  );
  await using control = await ControlLink.to(cut, scene);
  for (const missed of MISSED) {
    await t.step(
      `no packet is lost when a stopped agent and one without control plane miss ${missed}`,
      () => keepTalking(scene, trio, missed, [gone(stopped, missed), control]),
    );
    await t.step(
      `a host that is cut off misses ${missed}`,
      () => cutHost(scene, trio, missed, cut),
    );
  }
}

async function byCommand(scene: EncryptedScene, { workloads }: EncryptedNetwork): Promise<void> {
  using flow = await Flow.start(workloads);
  const [before] = await scene.epochs("trio");
  const said = await scene.manager.must("network", "rotate", "trio", "--wait");
  assert.equal(at(await scene.epochs("trio"), 0), (before ?? 0) + 1, said);
  await scene.settled("trio");
  await flow.lostNothing();
}

/** A way to make a host miss rotations without an effect on packets of workloads. */
interface Absence {
  leave(): Promise<void>;
  comeBack(): Promise<void>;
}

/** Rotates while some hosts are absent. No pair may lose a packet, neither then nor afterwards. */
async function keepTalking(
  scene: EncryptedScene,
  { workloads }: EncryptedNetwork,
  missed: number,
  absences: readonly Absence[],
): Promise<void> {
  using flow = await Flow.start(workloads);
  await Promise.all(absences.map((absence) => absence.leave()));
  const newest = await rotateWithout(scene, missed, absences.length);
  await flow.goesOn();
  await Promise.all(absences.map((absence) => absence.comeBack()));
  await scene.settled("trio");
  assert.deepEqual(await scene.epochs("trio"), [newest]);
  await flow.lostNothing();
  scene.ledger.check();
}

/** Stops the agent and continues it. For the longest absence, kills it and starts a new one. */
function gone(host: ClusterHost, missed: number): Absence {
  if (missed === Math.max(...MISSED)) {
    return { leave: () => host.killAgent(), comeBack: () => host.restartAgent() };
  }
  const signal = (name: string) => async () =>
    void await host.lab.exec("kill", `-${name}`, `${host.agentPid()}`);
  return { leave: signal("STOP"), comeBack: signal("CONT") };
}

/** Rotates this many times. All hosts but the missing ones take part in each rotation before the next one. */
async function rotateWithout(
  scene: EncryptedScene,
  times: number,
  missing: number,
): Promise<number> {
  let newest = 0;
  for (let time = 0; time < times; time++) {
    newest = await scene.rotate("trio");
    await waitFor(`the other hosts to have epoch ${newest}`, async () => {
      const [first] = (await scene.view("trio")).encryption?.epochs ?? [];
      return first?.epoch === newest && first.installed.length >= scene.hosts.length - missing;
    });
  }
  return newest;
}

/** Cuts the control plane of a host, and nothing else. */
class ControlLink implements Absence {
  readonly #device: string;
  readonly #underlay: EncryptedScene["lab"]["underlay"];

  private constructor(device: string, underlay: EncryptedScene["lab"]["underlay"]) {
    this.#device = device;
    this.#underlay = underlay;
  }

  /**
   * Adds the qdisc for the filters. Do this while no packet may be lost yet: the device drops packets while a qdisc
   * is added or removed (`dev_deactivate` in `qdisc_graft`).
   */
  static async to({ lab: { port } }: ClusterHost, scene: EncryptedScene): Promise<ControlLink> {
    const { underlay } = scene.lab;
    await underlay.exec("tc", "qdisc", "add", "dev", port, "clsact");
    return new ControlLink(port, underlay);
  }

  async leave(): Promise<void> {
    const filters = ["ingress", "egress"].flatMap((way) =>
      ["src_port", "dst_port"].map((field) =>
        `filter add dev ${this.#device} ${way} protocol ip pref 1 flower ip_proto tcp ${field} 7443 action drop`
      )
    );
    await this.#batch(filters);
  }

  async comeBack(): Promise<void> {
    await this.#batch(["ingress", "egress"].map((way) => `filter del dev ${this.#device} ${way}`));
  }

  async #batch(commands: readonly string[]): Promise<void> {
    await this.#underlay.exec("sh", "-c", `tc -batch - <<BATCH\n${commands.join("\n")}\nBATCH`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#underlay.exec("tc", "qdisc", "del", "dev", this.#device, "clsact");
  }
}

async function cutHost(
  scene: EncryptedScene,
  { workloads }: EncryptedNetwork,
  missed: number,
  away: ClusterHost,
): Promise<void> {
  const [near, middle, far] = [at(workloads, 0), at(workloads, 1), at(workloads, 2)];
  using there = new UdpPair(near, far);
  using back = new UdpPair(far, middle);
  using flow = await Flow.start([near, middle]);
  const set = (state: "up" | "down") =>
    scene.lab.underlay.exec("ip", "link", "set", away.lab.port, state);
  await set("down");
  const newest = await rotateWithout(scene, missed, 1);
  assert.equal(there.send(10), 0);
  await set("up");
  await there.getsThrough();
  await back.getsThrough();
  await waitFor("all hosts to use only the newest epoch", async () => {
    const epochs = await scene.epochs("trio");
    return epochs.length === 1 && epochs[0] === newest;
  }, 30_000);
  await flow.lostNothing();
  scene.ledger.check();
}
