import assert from "node:assert/strict";
import { Shop, SIDES, WITNESSES } from "./shop.ts";

const SEEDS = Number(Deno.env.get("LIVENESS_SEEDS") ?? 16);
const UNDISTURBED = new Set(["write to primary", "route by primary"]);

Deno.test("liveness: random drop-outs of up to 30 s, loss and queues reset nothing, and hide no dead host", () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const shop = new Shop(seed, SIDES[seed % 2]);
    const { prng, line, seen } = shop;
    const weather = () => {
      line.loss = prng.pick([0, 0.02, 0.1]);
      line.queueMs = prng.pick([0, 0, 600, prng.below(6_000)]);
      shop.pass(prng.below(8_000));
      shop.dropOut(prng.below(prng.pick([5_000, 30_000])));
      shop.pass(line.queueMs + 3_000);
    };
    for (let round = 0; round < 8; round++) weather();
    assert.ok(
      !seen.has("reset primary") && !seen.has("reset standby"),
      `seed ${seed}: ${[...seen]}`,
    );
    shop.killPrimary(prng.pick([...WITNESSES, "none"]));
    // Replies that are already in the queue still arrive.
    const dueAtMs = shop.clock.monotonicMs() + 6_000 + 60_000;
    weather();
    shop.pass(dueAtMs - shop.clock.monotonicMs());
    assert.ok(
      seen.has("reset primary") && !seen.has("write to standby"),
      `seed ${seed}: ${[...seen]}`,
    );
  }
});

Deno.test("liveness: a drop-out refuses nothing and moves no route, even if the primary goes first and returns last", () => {
  for (const side of SIDES) {
    for (const outMs of [2_000, 3_000, 3_500, 4_000, 9_000, 50_000]) {
      const shop = new Shop(1, side);
      shop.dead.add("primary");
      shop.pass(500);
      shop.dropOut(outMs);
      shop.pass(1_500);
      shop.dead.clear();
      shop.pass(10_000);
      assert.deepEqual(shop.seen, UNDISTURBED, `${side}, ${outMs} ms`);
    }
  }
});

Deno.test("liveness: after a long outage, all peers get time to answer", () => {
  const shop = new Shop(1, "far");
  shop.dropOut(100_000);
  shop.seen.clear();
  shop.dead.add("primary");
  shop.pass(3_000);
  assert.deepEqual(shop.seen, UNDISTURBED);
});

Deno.test("liveness: a restart of the agent during a drop-out refuses nothing", () => {
  const shop = new Shop(1, "far");
  shop.line.isUp = false;
  shop.pass(10_000);
  shop.restart();
  shop.pass(20_000);
  assert.deepEqual(shop.seen, UNDISTURBED);
});

Deno.test("liveness: any one witness confirms a dead host in 3.5 s, or a second later between sites", () => {
  for (const [side, deadMs] of [["near", 3_500], ["far", 4_500]]) {
    for (const witness of WITNESSES) {
      const shop = new Shop(1, side);
      shop.killPrimary(witness);
      shop.pass(deadMs);
      assert.ok(shop.seen.has("refuse") && !shop.seen.has("reset primary"), `${side} ${witness}`);
      shop.pass(3_000);
      assert.ok(shop.seen.has("reset primary"), `${side} ${witness}`);
      shop.pass(30_000);
      assert.ok(shop.leaderRequests <= (witness === "leader" ? 12 : 0), `${side} ${witness}`);
    }
  }
});

Deno.test("liveness: hosts of the own site are no witnesses for a far one, yet its standby router takes over at once", () => {
  const shop = new Shop(1, "near", { primary: "far" });
  shop.dead.add("primary");
  shop.pass(4_500);
  assert.ok(shop.seen.has("route by standby"));
  shop.pass(50_000);
  assert.deepEqual(shop.seen, new Set([...UNDISTURBED, "route by standby"]));
  shop.pass(5_500);
  assert.ok(shop.seen.has("reset primary"));
  assert.equal(shop.leaderRequests, 0);
});

Deno.test("liveness: a witness that answers first after a drop-out does not confirm the misses of that drop-out", () => {
  const shop = new Shop(1, "far");
  shop.dropOut(20_000);
  shop.killPrimary("relay");
  shop.pass(3_000);
  assert.deepEqual(shop.seen, UNDISTURBED);
});
