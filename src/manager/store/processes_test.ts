// needs: slow
import assert from "node:assert/strict";
import type { StreamStats } from "../../lib/tls/mod.ts";
import { WIDE_AREA_TIMING } from "./mod.ts";
import type { LoadResult } from "./testing/manager_child.ts";
import { pause } from "./testing/managers.ts";
import { ChildError, type ChildManager, ChildManagers } from "./testing/processes.ts";
import { random } from "./testing/store.ts";

/** Writes numbered entries through the leader, and keeps the acknowledged ones. */
class Writers {
  readonly acknowledged: string[] = [];
  readonly #managers: ChildManagers;
  #isOver = false;
  #done: Promise<unknown>;

  constructor(managers: ChildManagers, count: number) {
    this.#managers = managers;
    this.#done = Promise.all(Array.from({ length: count }, (_, writer) => this.#write(writer)));
  }

  /** Resolves after `count` more acknowledgements, however slow the disk is. */
  async more(count: number): Promise<void> {
    const enough = this.acknowledged.length + count;
    while (this.acknowledged.length < enough) await pause(10);
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await this.#done;
  }

  async #write(writer: number): Promise<void> {
    let leader: ChildManager | null = null;
    for (let number = 0; !this.#isOver; number++) {
      const text = `${writer}/${number}`;
      try {
        leader ??= await this.#managers.leader();
        await leader.ask({ op: "propose", text });
        this.acknowledged.push(text);
      } catch (error) {
        // Any of these errors will do: only acknowledged writes count.
        if (!(error instanceof ChildError)) throw error;
        leader = null;
        await pause(10);
      }
    }
  }
}

async function assertNothingLost(managers: ChildManagers, writers: Writers): Promise<void> {
  const all = await managers.entries();
  const [first] = all;
  assert.ok(first !== undefined);
  for (const entries of all) {
    assert.deepEqual(entries, first, "managers have different logs");
    const kept = new Set(entries);
    assert.equal(kept.size, entries.length, "nothing is done twice");
    const lost = writers.acknowledged.filter((text) => !kept.has(text));
    assert.deepEqual(lost, [], "acknowledged writes are lost");
  }
}

Deno.test("managers that are killed at any moment keep all acknowledged writes", async () => {
  await using managers = await ChildManagers.create(3, { snapshotEvery: 200 });
  const writers = new Writers(managers, 4);
  for (let round = 0; round < 6; round++) {
    await pause(random.below(400));
    const leader = await managers.leader();
    // Kill the leader every other time, otherwise a random manager, and in the end all of them.
    const victims = round === 5
      ? managers.all
      : [round % 2 === 0 ? leader : managers.all[random.below(3)] ?? leader];
    await Promise.all(victims.map((victim) => victim.kill()));
    await pause(random.below(300));
    for (const victim of victims) await managers.restart(victim);
    await writers.more(5);
  }
  await writers.stop();
  await assertNothingLost(managers, writers);
});

Deno.test("when the leader is killed, a different manager acknowledges the next write", async () => {
  await using managers = await ChildManagers.create(3);
  for (let round = 0; round < 3; round++) {
    const leader = await managers.leader();
    await leader.ask({ op: "propose", text: `before ${round}` });
    await leader.kill();
    const next = await managers.leader();
    await next.ask({ op: "propose", text: `after ${round}` });
    await managers.restart(leader);
  }
  const [entries] = await managers.entries();
  assert.deepEqual(entries, [0, 1, 2].flatMap((round) => [`before ${round}`, `after ${round}`]));
});

Deno.test("a leader that is paused is replaced, and becomes a follower when it continues", async () => {
  await using managers = await ChildManagers.create(3);
  const writers = new Writers(managers, 2);
  await writers.more(20);
  const stopped = await managers.leader();
  const others = managers.all.filter((manager) => manager !== stopped);
  stopped.signal("SIGSTOP");
  const next = await managers.leader(others);
  for (let number = 0; number < 20; number++) {
    await next.ask({ op: "propose", text: `while it stands still ${number}` });
  }
  // Longer than it takes to detect a dead stream.
  await pause(4000);
  stopped.signal("SIGCONT");
  await writers.more(20);
  await writers.stop();
  await assertNothingLost(managers, writers);
});

Deno.test("a paused follower costs the leader only a few MiB, however much is written", async () => {
  await using managers = await ChildManagers.create(3, { record: false, timing: WIDE_AREA_TIMING });
  const leader = await managers.leader();
  const follower = managers.all.find((manager) => manager !== leader);
  assert.ok(follower !== undefined);
  const load = { op: "load", kind: "write", proposers: 16, ms: 500, bytes: 200_000 } as const;
  follower.signal("SIGSTOP");
  for (let writtenBytes = 0; writtenBytes < 15_000_000;) {
    writtenBytes += (await leader.ask<LoadResult>(load)).perSecond * 0.5 * load.bytes;
    const { id } = follower.options;
    const { pendingBytes } = await leader.ask<StreamStats>({ op: "pending", id });
    assert.ok(pendingBytes <= 6 * 1024 * 1024, `${pendingBytes} bytes`);
  }
  follower.signal("SIGCONT");
  await managers.caughtUp(follower);
});
