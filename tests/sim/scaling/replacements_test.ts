/** The real state and the leader's real eviction logic on a simulated clock. The test plays the hosts and the key rotation. */
import assert from "node:assert/strict";
import { HandClock } from "../../../src/base/testing/clock.ts";
import { keepingLogger } from "../../../src/base/testing/logger.ts";
import { EphemeralNodes } from "../../../src/manager/cluster/ephemeral/ephemeral_nodes.ts";
import { FreedNumbers } from "../../../src/manager/cluster/keys/freed_numbers.ts";
import { Presence } from "../../../src/manager/cluster/nodes/presence.ts";
import { reportOf } from "../../../src/manager/cluster/testing/plane.ts";
import { idOf, StateConversation } from "../../../src/manager/state/testing/conversation.ts";
import { decodeSnapshot, encodeSnapshot } from "../../../src/manager/state/snapshot/snapshot.ts";
import type { Command } from "../../../src/model/mod.ts";

const GROUP_SIZE = 10;
const PERMANENT = [idOf("host1"), idOf("host2")];

class Simulation {
  readonly clock = new HandClock();
  readonly talk = new StateConversation();
  readonly counts = { joined: 0, displaced: 0, expired: 0 };
  #presence: Presence;
  #leader: EphemeralNodes;
  #batch = Promise.resolve();

  constructor() {
    this.talk.say("init host1 level=14");
    this.elect();
    this.#say("token token");
    this.#say("join host2 level=14");
    this.#say("token group ephemeral=60 uses=100000 seconds=31536000");
    this.#say("network shop encrypted=secret");
    this.#say("network wide subnet=10.65.0.0/16");
    this.#say("endpoint shop/db@host1 shop/cache@host2");
    this.#launch(0);
  }

  /** A new leader starts from a snapshot. */
  elect(): void {
    this.#leader?.close();
    const state = this.talk.state = decodeSnapshot(encodeSnapshot(this.talk.state));
    this.#presence = new Presence(this.clock, state.nodes.keys());
    const commit = (principal, command) => {
      this.counts.expired++;
      return Promise.resolve(this.#apply(command, principal));
    };
    this.#leader = new EphemeralNodes({ state, commit }, {
      clock: this.clock,
      logger: keepingLogger([]),
      presence: this.#presence,
      selfId: PERMANENT[0],
      isConnected: () => false,
      probe: (suspects) => {
        for (const { sweep } of suspects) sweep.noteMiss({ arePeersLeft: false });
        return Promise.resolve(new Map(suspects.map(({ node }) => [node.id, "unanswered"])));
      },
      deferRotations: (work) => this.#batch = work(),
    });
  }

  /** In odd rounds, the successors arrive before the removal, and each has the name of one node and the address of another. */
  async replaceGroup(round: number): Promise<void> {
    this.#report(this.talk.state.nodes.keys());
    for (let seconds = round % 2 === 1 ? 63 : 90; seconds > 0; seconds -= 9) {
      this.clock.pass(9000);
      this.talk.timeMs += 9000;
      this.#report(PERMANENT);
      await this.#batch;
    }
    this.#launch(round);
    this.#say(`rotate shop ${round + 1}`);
    this.#say(`retire shop ${round}`);
    const { state } = this.talk;
    const confirmations = new FreedNumbers();
    for (const id of state.nodes.keys()) {
      confirmations.sent(id, "digest", state.revision);
      confirmations.applied(id, "digest");
    }
    this.#apply({ kind: "numbers.free", body: confirmations.free(state) });
  }

  #launch(round: number): void {
    for (let slot = 0; slot < GROUP_SIZE; slot++) {
      const name = `i${10_000 + this.counts.joined++}`;
      const { kind, body } = this.talk.command("join", [
        name,
        "token=group",
        "level=14",
        `hostname=vm${1000 + Math.floor(round / 2)}-${slot}`,
        `vtep=192.0.2.${10 + (slot + round) % GROUP_SIZE}`,
      ]);
      const token = this.talk.state.tokenBySecret(body.secretHash);
      const displaces = this.#leader.displacedBy(token, body.node, "default").map(({ id }) => id);
      this.counts.displaced += displaces.length;
      this.#apply({ kind, body: { ...body, ...(displaces.length > 0 && { displaces }) } });
      this.#say(`endpoint shop/${name}-api@${name} aliases=api wide/${name}-job@${name}`);
    }
  }

  #report(ids: Iterable<string>): void {
    for (const id of ids) {
      this.#presence.record(id, reportOf(this.talk.state.nodes.get(id).facts));
      this.#leader.heard(id);
    }
  }

  #say(line: string): void {
    const [verb, ...words] = line.split(" ");
    this.#apply(this.talk.command(verb, words));
  }

  #apply(command: Command, principal = "leader"): void {
    const applied = this.talk.apply(command, { principal });
    assert(applied.outcome.ok, applied.outcome.rejection?.message ?? "");
    this.#leader.onApplied(applied);
    for (const id of applied.changed.removedNodes) {
      for (const part of [this.#leader, this.#presence]) part.forget(id);
    }
  }
}

/** The number of values in each part of a snapshot. Its size in bytes also grows with the digits of counters. */
function sizesOf({ state }: StateConversation): Record<string, number> {
  const count = (value: unknown): number =>
    value instanceof Object ? Object.values(value).reduce((sum, one) => sum + count(one), 0) : 1;
  const snapshot = JSON.parse(new TextDecoder().decode(encodeSnapshot(state)));
  return Object.fromEntries(Object.entries(snapshot).map(([key, value]) => [key, count(value)]));
}

Deno.test("10,000 replacements exhaust nothing, and the state stops growing", async () => {
  const simulation = new Simulation();
  const { talk, clock, counts } = simulation;
  let halfway: Record<string, number> | undefined;
  for (let round = 1; round <= 1000; round++) {
    if (round % 250 === 0) simulation.elect();
    await simulation.replaceGroup(round);
    assert.equal(talk.state.nodes.size, PERMANENT.length + GROUP_SIZE);
    if (round === 500) halfway = sizesOf(talk);
  }
  assert.deepEqual(counts, { joined: 10_010, displaced: 5000, expired: 5000 });
  assert.deepEqual(sizesOf(talk), halfway);
  assert.deepEqual([...talk.state.waitingNumbers], []);
  assert.equal(clock.timers, GROUP_SIZE + 1, "one for each host, and one for the probes");
  assert.equal(talk.state.events()[0].action, "founded", "older events are not pushed out");
});
