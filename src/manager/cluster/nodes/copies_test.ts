import assert from "node:assert/strict";
import type { Id } from "../../../base/mod.ts";
import { HandClock } from "../../../base/testing/clock.ts";
import type { MachineChange } from "../../../model/mod.ts";
import { RejectedError } from "../rejected_error.ts";
import { QUICK_PACE } from "../../../protocol/mod.ts";
import { commit, keepingLogger, type LogLine, TestPlane } from "../testing/plane.ts";
import { UnavailableError } from "../unavailable_error.ts";
import { Copies } from "./copies.ts";

const HOME = "192.0.2.2";
const AWAY = "192.0.2.3";
const ROUTER = "198.51.100.1";
const MOBILE = "203.0.113.1";

/** Results of {@linkcode Scene.ask}. */
type Answer = "taken" | "wait" | "copied";

/** A leader, and machines that say that they are `host2`. */
class Scene implements AsyncDisposable {
  readonly clock = new HandClock();
  readonly lines: LogLine[] = [];
  /** Whether the node has a stream. */
  connected = false;
  replaced = 0;
  asked = 0;
  pace = QUICK_PACE;
  readonly cluster: TestPlane;
  readonly id: Id;
  #copies: Copies;

  private constructor(cluster: TestPlane, id: Id) {
    this.cluster = cluster;
    this.id = id;
    this.#copies = this.elect();
  }

  /** `bootId`: the boot that the cluster knows. */
  static async set(bootId = "original"): Promise<Scene> {
    const cluster = await TestPlane.found();
    const facts = { controlAddress: `${HOME}:7443`, vtepAddress: HOME };
    const { id } = await cluster.member("host2", "worker", facts);
    const { incarnation } = cluster.plane.state;
    const bootKey = { publicKey: "E".repeat(43), bootId, reportNumber: 1 };
    await commit(cluster.plane, { kind: "node", id, role: "worker" }, {
      kind: "node.publish-key",
      body: { id, incarnation, bootKey },
    });
    return new Scene(cluster, id);
  }

  /** A new leader, which has not heard any node. */
  elect(): Copies {
    this.connected = false;
    this.#copies = new Copies({
      paceOf: () => this.pace,
      askForReport: () => this.asked++,
      state: () => this.cluster.plane.state,
      clock: this.clock,
      logger: keepingLogger(this.lines),
      isConnected: () => this.connected,
      onReplaced: () => void this.replaced++,
    });
    return this.#copies;
  }

  /** A machine sends a request; one that is taken opens a stream. */
  ask(
    bootId: string,
    address: string,
    change: MachineChange | null = null,
    moveId: string | null = null,
  ): Answer {
    try {
      this.#copies.heard(this.id, bootId, `${address}:50000`, change, moveId);
      this.connected = true;
      return "taken";
    } catch (error) {
      if (error instanceof UnavailableError) return "wait";
      assert(error instanceof RejectedError && error.code === "node-copied");
      return "copied";
    }
  }

  /** Each of these machines asks every three seconds. Returns the last answer to each. */
  pass(ms: number, ...machines: readonly (Parameters<Scene["ask"]>)[]): Answer[] {
    let answers: Answer[] = [];
    for (let leftMs = ms; leftMs > 0; leftMs -= 3_000) {
      this.clock.pass(Math.min(leftMs, 3_000));
      answers = machines.map((machine) => this.ask(...machine));
    }
    return answers;
  }

  get fault(): string | null {
    return this.#copies.faultOf(this.id);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.cluster[Symbol.asyncDispose]();
  }
}

Deno.test("a copy is refused and named once, and the original stays the node", async () => {
  await using scene = await Scene.set();
  assert.equal(scene.ask("original", HOME), "taken");
  assert.equal(scene.ask("copy", AWAY), "wait");
  assert.equal(scene.fault, null, "it may be the same host after a reboot");
  assert.deepEqual(scene.pass(60_000, ["original", HOME], ["copy", AWAY]), ["taken", "copied"]);
  assert.match(
    scene.fault ?? "",
    /^Two machines run as host2.* 192\.0\.2\.2 .* 192\.0\.2\.3 is refused/,
  );
  assert.deepEqual(scene.lines.map(({ level }) => level), ["error"]);
  assert.equal(scene.replaced, 0);
  // The original's agent is away for a minute, as when it is upgraded.
  scene.connected = false;
  assert.deepEqual(scene.pass(60_000, ["copy", AWAY]), ["copied"]);
  assert.equal(scene.ask("original", HOME), "taken");
  // The copy is switched off.
  scene.pass(40_000, ["original", HOME]);
  assert.equal(scene.fault, null);
});

Deno.test("a rebooted host is the same node again at once, or as soon as the reboot is certain", async () => {
  await using scene = await Scene.set();
  scene.ask("original", HOME);
  scene.connected = false;
  assert.equal(scene.ask("rebooted", HOME), "taken");
  // The host lost power, and the leader does not know yet that the old connection is dead.
  assert.equal(scene.ask("again", HOME), "wait");
  assert.deepEqual(scene.pass(9_000, ["again", HOME]), ["wait"]);
  assert.deepEqual(scene.pass(1_000, ["again", HOME]), ["taken"]);
  assert.deepEqual([scene.replaced, scene.fault, scene.lines], [2, null, []]);
});

Deno.test("a copy that began while the original was off gives way to it", async () => {
  await using scene = await Scene.set();
  scene.ask("original", HOME);
  scene.connected = false;
  assert.equal(scene.ask("copy", AWAY), "wait", "the original's agent may only be restarting");
  assert.deepEqual(scene.pass(30_000, ["copy", AWAY]), ["taken"]);
  assert.equal(scene.ask("rebooted", HOME), "taken", "it has the node's address");
  assert.deepEqual(scene.pass(12_000, ["rebooted", HOME], ["copy", AWAY]), ["taken", "copied"]);
  assert.match(scene.fault ?? "", / 192\.0\.2\.3 is refused/);
});

Deno.test("a new leader first waits for the machine that the state names", async () => {
  await using scene = await Scene.set();
  assert.equal(scene.ask("copy", AWAY), "wait");
  assert.equal(scene.ask("original", AWAY), "taken", "it has several addresses");
  scene.elect();
  assert.equal(scene.ask("rebooted", HOME), "taken");
  scene.elect();
  // Restored on a new machine with a new address; the old one is gone.
  assert.deepEqual(scene.pass(9_000, ["restored", AWAY]), ["wait"]);
  assert.deepEqual(scene.pass(1_000, ["restored", AWAY]), ["taken"]);
});

Deno.test("a foreign machine is refused at once and for ever, also with the node's boot id", async () => {
  await using scene = await Scene.set();
  scene.ask("original", HOME);
  assert.equal(scene.ask("original", AWAY, "foreign"), "copied");
  assert.match(scene.fault ?? "", /^Two machines run as host2/);
  assert.deepEqual(scene.pass(600_000, ["original", AWAY, "foreign"]), ["copied"]);
  assert.match(scene.fault ?? "", /agent advertise 192\.0\.2\.3/);
  assert.deepEqual([scene.replaced, scene.lines.length], [0, 1]);
  scene.elect();
  assert.deepEqual(scene.pass(60_000, ["original", AWAY, "foreign"]), ["copied"]);
});

Deno.test("a machine with a new address is the node only if the old address has fallen silent", async () => {
  await using scene = await Scene.set();
  scene.ask("original", HOME);
  assert.deepEqual(scene.pass(12_000, ["copy", AWAY, "moved"], ["original", HOME]), [
    "copied",
    "taken",
  ]);
  assert.deepEqual(scene.pass(4_000, ["later", AWAY, "moved"]), ["wait"]);
  assert.deepEqual(scene.pass(1_000, ["later", AWAY, "moved"]), ["taken"]);
});

Deno.test("a machine without the node's address waits while its boot id is heard elsewhere", async () => {
  await using scene = await Scene.set();
  const lost = ["original", AWAY, "lost"] as const;
  assert.deepEqual(scene.pass(12_000, ["original", HOME], [...lost]), ["taken", "wait"]);
  assert.deepEqual(scene.pass(9_000, [...lost]), ["taken"]);
});

Deno.test("an original whose address a copy has taken is the node again when the copy is off", async () => {
  await using scene = await Scene.set();
  assert.equal(scene.ask("copy", HOME), "taken", "it looks like a reboot");
  assert.deepEqual(scene.pass(12_000, ["copy", HOME], ["original", HOME]), ["taken", "copied"]);
  assert.match(scene.fault ?? "", /the original, switch the other one off and wait 5 min/);
  scene.connected = false;
  assert.deepEqual(scene.pass(300_000, ["original", HOME]), ["taken"]);
  assert.equal(scene.fault, null);
});

Deno.test("a copy behind the node's router is refused, also in a moment without a stream", async () => {
  await using scene = await Scene.set();
  scene.ask("original", ROUTER);
  scene.connected = false;
  assert.equal(scene.ask("copy", ROUTER, "moved", "a"), "wait");
  assert.deepEqual(scene.pass(12_000, ["original", ROUTER], ["copy", ROUTER, "moved", "a"]), [
    "taken",
    "copied",
  ]);
  assert.match(scene.fault ?? "", /both connect from 198\.51\.100\.1/);
  assert.equal(scene.replaced, 0);
});

Deno.test("a copy with the node's memory cannot roam away with it", async () => {
  await using scene = await Scene.set();
  scene.ask("original", ROUTER);
  assert.equal(scene.ask("original", ROUTER, "lost"), "wait");
  assert.deepEqual(scene.pass(12_000, ["original", ROUTER], ["original", ROUTER, "moved", "a"]), [
    "taken",
    "copied",
  ]);
});

Deno.test("a host that roams is the node after five seconds, and is never taken for a copy", async () => {
  await using scene = await Scene.set();
  // Its cable is loose: each move is given up before it is confirmed.
  for (const moveId of ["a", "b", "c", "d"]) {
    assert.deepEqual(scene.pass(3_000, ["original", ROUTER]), ["taken"]);
    assert.deepEqual(scene.pass(3_000, ["original", MOBILE, "moved", moveId]), ["wait"]);
  }
  assert.deepEqual(scene.pass(2_000, ["original", MOBILE, "moved", "d"]), ["taken"]);
  assert.equal(scene.ask("original", MOBILE), "taken", "the move is confirmed");
  assert.equal(scene.ask("original", ROUTER), "taken", "only its router has a new address");
  assert.deepEqual([scene.replaced, scene.fault, scene.lines], [1, null, []]);
});

const SLOW = { reportMs: 40_000, heartbeatMs: 40_000, silenceMs: 121_000, patienceMs: 141_000 };

Deno.test("a copy does not take the place of a slow host between two of its reports", async () => {
  await using scene = await Scene.set();
  scene.pace = SLOW;
  scene.ask("original", HOME);
  scene.clock.pass(35_000);
  assert.equal(scene.ask("copy", HOME), "wait");
  assert.equal(scene.asked, 1);
  assert.deepEqual(scene.pass(9_000, ["original", HOME], ["copy", HOME]), ["taken", "copied"]);
});

Deno.test("a slow host that has moved waits no longer than a quick one", async () => {
  await using scene = await Scene.set();
  scene.pace = SLOW;
  scene.ask("original", HOME);
  assert.equal(scene.ask("original", AWAY, "moved", "move"), "wait");
  assert.deepEqual(scene.pass(4_999, ["original", AWAY, "moved", "move"]), ["wait"]);
  assert.deepEqual(scene.pass(1, ["original", AWAY, "moved", "move"]), ["taken"]);
});
