// needs: root vxlan
import assert from "node:assert/strict";
import { Cluster, type ClusterHost, withHosts } from "../lab/cluster/cluster.ts";
import { assertNothingLost, leaderOf, managerOf, voters, Writer } from "../lab/cluster/managers.ts";
import { pause, waitFor } from "../lab/cluster/wait.ts";
import type { TestLab } from "../lab/hosts.ts";
import { Pinger } from "../lab/traffic/pinger.ts";

const sanitized = { sanitizeOps: true, sanitizeResources: true };
const KILLS = 3;

/** Three managers and two workers, with a writer at each of them and a ping between the workers. */
class Scene {
  readonly lab: TestLab;
  readonly managers: readonly ClusterHost[];
  readonly writers: readonly Writer[];
  readonly pinger: Pinger;

  private constructor(lab: TestLab, { hosts }: Cluster, pinger: Pinger) {
    this.lab = lab;
    this.managers = hosts.slice(0, 3);
    this.writers = hosts.map((host) => new Writer(host, host.name));
    this.pinger = pinger;
  }

  static async set(lab: TestLab, hosts: readonly ClusterHost[]): Promise<Scene> {
    const cluster = await Cluster.form(hosts, { managers: 3 });
    await voters(hosts, 3);
    await cluster.manager.createNetwork("red", { subnet: "10.64.0.0/14" });
    const [from, to] = [
      await cluster.host(4).addWorkload("from", ["red"], { name: "from" }),
      await cluster.host(5).addWorkload("to", ["red"], { name: "to" }),
    ];
    return new Scene(lab, cluster, await Pinger.start(from, to.ip));
  }

  /** Waits until every writer has written again. */
  async writesGoOn(writers: readonly Writer[] = this.writers): Promise<void> {
    await Promise.all(writers.map((writer) => writer.goesOn()));
  }

  others(host: ClusterHost): readonly ClusterHost[] {
    return this.managers.filter((one) => one !== host);
  }

  async cut({ lab: { port } }: ClusterHost, link: "down" | "up"): Promise<void> {
    await this.lab.underlay.exec("ip", "link", "set", port, link);
  }

  /** @throws when an acknowledged write is missing anywhere, or a ping was lost */
  async close(): Promise<void> {
    await Promise.all(this.writers.map((writer) => writer.stop()));
    assert.deepEqual((await this.pinger.stop()).lost, []);
    await assertNothingLost(this.managers, this.writers);
  }
}

function withScene(test: (scene: Scene) => Promise<void>): Promise<void> {
  return withHosts(5, async (lab, hosts) => await test(await Scene.set(lab, hosts)));
}

Deno.test(
  "leaders are killed during writes, then all managers at once: no acknowledged write is lost",
  sanitized,
  () =>
    withScene(async (scene) => {
      for (let kill = 0; kill < KILLS; kill++) {
        await scene.writesGoOn();
        // Not a wait for a condition: the kill must come at a random moment.
        await pause(Math.random() * 300);
        const leader = await leaderOf(scene.managers);
        await leader.killAgent();
        const there = scene.writers.filter((_, index) => scene.managers[index] !== leader);
        await scene.writesGoOn(there);
        await leader.restartAgent();
      }
      await Promise.all(scene.managers.map((host) => host.killAgent()));
      await Promise.all(scene.managers.map((host) => host.restartAgent()));
      await scene.writesGoOn();
      await scene.close();
    }),
);

Deno.test(
  "a leader that is cut off, stopped or restarted is replaced, and acknowledges nothing more",
  sanitized,
  () =>
    withScene(async (scene) => {
      await scene.writesGoOn();
      const cutOff = await leaderOf(scene.managers);
      await scene.cut(cutOff, "down");
      const next = await leaderOf(scene.others(cutOff));
      await waitFor("the old leader to know that it does not lead", async () => {
        return (await managerOf(cutOff))?.role === "candidate";
      });
      const answer = await cutOff.socket.request("POST", "/v1/networks", { name: "minority" });
      assert.equal(answer.status, 503, JSON.stringify(answer.body));
      const atOthers = scene.writers.filter((_, index) => scene.managers[index] !== cutOff);
      await scene.writesGoOn(atOthers);
      await scene.cut(cutOff, "up");
      await scene.writesGoOn();

      await next.sh(`kill -STOP ${next.agentPid()}`);
      const third = await leaderOf(scene.others(next));
      const atRunning = scene.writers.filter((_, index) => scene.managers[index] !== next);
      for (let second = 0; second < 10; second++) {
        await pause(1_000);
        await scene.writesGoOn(atRunning);
      }
      await next.sh(`kill -CONT ${next.agentPid()}`);
      await scene.writesGoOn();
      assert((await managerOf(third)) !== null);
      await voters(scene.managers, 3);

      for (const host of scene.managers) {
        await host.killAgent("TERM");
        await host.restartAgent();
        await scene.writesGoOn();
      }
      await voters(scene.managers, 3);
      await scene.close();
    }),
);
