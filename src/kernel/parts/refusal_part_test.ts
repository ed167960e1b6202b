import assert from "node:assert/strict";
import { RefusalPart } from "./refusal_part.ts";

const hostOf = (number: number) => (
  { side: "near", address: `192.0.2.${number}`, nodeId: `id${number}`, name: `host${number}` }
);

/** A receiver on whose network host2 and host3 have one address each. */
function receiver(firstCount = 0) {
  const at = { nowMs: 0, frames: firstCount, desired: null };
  const grant = (owners: Record<string, number>, prefixes: string[] = []) => {
    const addresses = Object.entries({ "10.64.0.2": 2, "10.64.0.3": 3, ...owners })
      .map(([ip, number]) => ({ ip, sender: hostOf(number) }));
    const grants = {
      addresses,
      prefixes: prefixes.map((prefix) => ({ prefix, sender: hostOf(2) })),
    };
    at.desired = { networks: [{ id: "shop", name: "shop", vni: 4096, grants }] };
  };
  const part = new RefusalPart(
    { monotonicMs: () => at.nowMs },
    () => at.frames === 0 ? [] : [{ ...hostOf(2), vni: 4096, frames: at.frames }],
  );
  /** Lets time pass, in which host2 has this many frames a second refused. Returns who is named. */
  const pass = (seconds: number, rate: number) => {
    for (let left = seconds; left > 0; left--) {
      at.nowMs += 1000;
      at.frames += rate;
      part.poll(at.desired);
    }
    return part.faults().map(({ subject }) => subject);
  };
  grant({});
  pass(1, 0);
  return { part, grant, pass };
}

Deno.test("a host that keeps sending is named, until it has stopped for 5 minutes", () => {
  const { part, pass } = receiver();
  assert.deepEqual(pass(15, 1), []);
  assert.deepEqual(pass(5, 1), ["host2"]);
  assert(part.hasWork);
  assert.deepEqual(part.counts, [{ networkName: "shop", peer: "host2", frames: 20 }]);
  assert.deepEqual(pass(300, 0), []);
});

Deno.test("a host that sends one false frame a minute is named", () => {
  const { pass } = receiver();
  const named = [1, 2, 3, 4].map(() => (pass(1, 1), pass(59, 0)));
  assert.deepEqual(named, [[], [], [], ["host2"]]);
});

Deno.test("a burst names no host, nor do the counts from before the agent's start", () => {
  const { pass } = receiver(5000);
  pass(3, 0);
  pass(4, 100_000);
  assert.deepEqual(pass(60, 0), []);
});

Deno.test("a host is not named for an address or a route that has moved to it", () => {
  for (const change of [[{ "10.64.0.9": 2 }], [{ "10.64.0.9": 3 }, ["172.20.0.0/16"]]]) {
    const { grant, pass } = receiver();
    grant({ "10.64.0.9": 3 });
    pass(60, 10);
    grant(...change);
    assert.deepEqual(pass(5, 10), []);
  }
});

Deno.test("a new workload with a free address does not clear its host", () => {
  const { grant, pass } = receiver();
  pass(60, 10);
  grant({ "10.64.0.9": 2 });
  assert.deepEqual(pass(5, 10), ["host2"]);
});

Deno.test("a host reads no counts until it has a peer", () => {
  let [nowMs, readings] = [0, 0];
  const part = new RefusalPart({ monotonicMs: () => nowMs += 5000 }, () => (readings++, []));
  for (const [sender, expected] of [[null, 0], [hostOf(2), 1]]) {
    part.poll({ networks: [{ grants: { addresses: [{ ip: "10.64.0.2", sender }] } }] });
    assert.equal(readings, expected);
  }
});
