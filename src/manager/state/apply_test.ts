import assert from "node:assert/strict";
import fc from "fast-check";
import { canonicalJson, decodeUtf8, type Id, type Json } from "../../base/mod.ts";
import type { Command, CommandEntry, NetworkKeys } from "../../model/mod.ts";
import { Level, OWN_LEVEL, siteOf, UNNAMED_LEVEL } from "../../protocol/mod.ts";
import { bodies } from "./bodies.ts";
import { StateConversation } from "./testing/conversation.ts";
import { featureAbove } from "./levels.ts";
import { ClusterState, decodeSnapshot, encodeSnapshot, NOTHING_INSTALLED, project } from "./mod.ts";
import { isAllowed } from "./networks/allowed.ts";
import { anyStep, begin, commandsOf, GENERATORS, stepOf } from "./testing/generators.ts";

/** Level 1 has a state machine of its own, in `manager/c7976cd`. */
const LEVELS = Object.values(Level).filter((level) => level >= UNNAMED_LEVEL);
/** Number of histories for each property and level. `STATE_SEEDS=100` runs more. */
const RUNS = Number(Deno.env.get("STATE_SEEDS") ?? 6);

const history = fc.array(anyStep, { minLength: 20, maxLength: 60, size: "max" });

/** Checks a property at every format level. Its arguments are the level, and values of the arbitraries. */
function assertAtEveryLevel(arbitraries, holds): void {
  for (const level of LEVELS) {
    fc.assert(fc.property(fc.constant(level), ...arbitraries, holds), { numRuns: RUNS });
  }
}

/** All of the state, except for what a rejection may change. */
function substance(state: ClusterState): string {
  const snapshot = JSON.parse(decodeUtf8(encodeSnapshot(state)));
  for (const key of ["timeMs", "steadyMs", "generated", "keyed"]) delete snapshot[key];
  return canonicalJson(snapshot);
}

function assertUnique<T>(values: readonly T[], what: string): void {
  assert.equal(new Set(values).size, values.length, `${what} twice among ${values}`);
}

function assertKeysSound(state: ClusterState, networkId: Id, keys: NetworkKeys): void {
  const { epochs, holders, formerHolders } = keys;
  assert.ok(epochs.length >= 1 && epochs.length <= 6);
  const newest = epochs[0]?.epoch ?? 0;
  const oldest = epochs.at(-1)?.epoch ?? 0;
  const tags = new Set(epochs.map(({ epoch }) => epoch % 7));
  assert.equal(tags.size, epochs.length, "no two live epochs have a tag in common");
  const attached = holders.filter(({ leftAtEpoch }) => leftAtEpoch === null);
  const keeping = state.keptPlacesOf(networkId).map(({ nodeId }) => nodeId);
  assert.deepEqual(
    attached.map(({ nodeId }) => nodeId),
    [...new Set([...state.nodesOfNetwork(networkId), ...keeping])].sort(),
  );
  const all = [...holders.map(({ nodeId }) => nodeId), ...formerHolders];
  assertUnique(all, "a holder");
  assert.ok(all.every((id) => state.nodes.has(id)), "a holder is a member");
  for (const { leftAtEpoch } of holders) {
    assert.ok(leftAtEpoch === null || (leftAtEpoch >= oldest && leftAtEpoch <= newest));
  }
}

function assertSound({ state }: StateConversation): void {
  const nodes = [...state.nodes.values()];
  assertUnique(nodes.map(({ index }) => index), "an index");
  assertUnique(nodes.map(({ facts }) => facts.hostname), "a hostname");
  assertUnique(nodes.flatMap(({ certificates }) => certificates.map((c) => c.spkiHash)), "a key");
  assert.ok(nodes.some(({ role }) => role === "manager"));
  for (const [site, members] of Map.groupBy(nodes, siteOf)) {
    for (const { isSpoke = false } of members) {
      assert.equal(isSpoke, state.sites.get(site)?.isSpoke);
    }
  }
  const networks = [...state.networks.values()];
  assertUnique(networks.map(({ vni }) => vni), "a VNI");
  assertUnique(networks.map(({ name }) => name), "a network's name");
  assertUnique(networks.map(({ subnet }) => subnet), "a subnet");
  const slots = [...networks, state.transit].flatMap((one) => one?.keys?.slot ?? []);
  const waiting = [...state.waitingNumbers];
  const waitingFor = (kind: string) =>
    waiting.filter((one) => one.kind === kind).map((one) => one.number);
  assertUnique([...slots, ...waitingFor("slot")], "a slot");
  assertUnique([...nodes.map(({ index }) => index), ...waitingFor("index")], "an index");
  for (const { nodes: waitedFor } of waiting) {
    assert.ok(waitedFor.length > 0 && waitedFor.every((id) => state.nodes.has(id)));
  }
  for (const { id, keys } of networks) if (keys !== null) assertKeysSound(state, id, keys);
  for (const one of networks) {
    const endpoints = [...state.endpointsOf(one.id), ...state.keptPlacesOf(one.id)];
    const expected = [...state.endpoints.values()].filter(({ networkId }) => networkId === one.id);
    assert.deepEqual(new Set(endpoints), new Set(expected));
    assertUnique(endpoints.map(({ ip }) => ip), "an address");
    assertUnique(endpoints.map(({ mac }) => mac), "a MAC");
    assertUnique(
      endpoints.flatMap(({ name, spoke }) => name === null ? [] : `${name} in ${spoke}`),
      "an endpoint's name",
    );
    for (const { nodeId, name, spoke } of endpoints) {
      const node = state.nodes.get(nodeId);
      assert.ok(node !== undefined && isAllowed(one.allowedNodes, node));
      if (name !== null && spoke === undefined) {
        assert.equal(state.endpointByName(one.id, name)?.nodeId, nodeId);
      }
    }
  }
  for (const { id } of nodes) {
    const expected = [...state.endpoints.values()].filter(({ nodeId, kept }) =>
      nodeId === id && !kept
    );
    assert.deepEqual(new Set(state.endpointsOnNode(id)), new Set(expected));
    const networksOfNode = new Set(expected.map(({ networkId }) => networkId));
    assert.deepEqual(new Set(state.networksOfNode(id)), networksOfNode);
  }
}

function digests(state: ClusterState): Map<string, string> {
  return new Map(
    [...state.nodes.keys()].map((id) => [id, project(state, id, NOTHING_INSTALLED)?.digest ?? ""]),
  );
}

Deno.test("every command kind has a generator", () => {
  assert.deepEqual(Object.keys(GENERATORS).sort(), Object.keys(bodies).sort());
});

/** What becomes of a generator's commands in new clusters, at best. */
function bestOutcomeOf(kind: string, level: number): string {
  let best = "above the level";
  for (const step of fc.sample(stepOf(kind), { seed: 1, numRuns: 20, unbiased: true })) {
    const talk = kind === "cluster.create" ? new StateConversation() : begin(level);
    for (const command of commandsOf(talk, [step])) {
      const changes = talk.state.wouldChange(command);
      const { outcome } = talk.apply(command);
      if (command.kind !== kind) continue;
      const canChange = kind !== "time.tick" && kind !== "cluster.raise";
      if (outcome.ok && (changes || !canChange)) return "effective";
      if (featureAbove(level, command) !== undefined) continue;
      best = outcome.ok ? "no effect" : outcome.rejection.message;
    }
  }
  return best;
}

Deno.test("each generator's commands take effect, at every format level that knows them", () => {
  const problems = Object.keys(GENERATORS).flatMap((kind) => {
    for (const level of LEVELS.toReversed()) {
      const outcome = bestOutcomeOf(kind, level);
      if (outcome === "above the level" && level < OWN_LEVEL) break;
      if (outcome !== "effective") return [`${kind} at level ${level}: ${outcome}`];
    }
    return [];
  });
  assert.deepEqual(problems, []);
});

Deno.test("after any commands, nothing is given out twice, and the indexes are right", () => {
  assertAtEveryLevel([history], (level, steps) => {
    const talk = begin(level);
    for (const command of commandsOf(talk, steps)) {
      talk.apply(command);
      assertSound(talk);
    }
  });
});

Deno.test("a change adds one revision; a rejection or a repeated request changes nothing", () => {
  assertAtEveryLevel([history], (level, steps) => {
    const talk = begin(level);
    const { state } = talk;
    let after = substance(state);
    for (const command of commandsOf(talk, steps)) {
      const [before, revision, what] = [after, state.revision, JSON.stringify(command)];
      const { outcome } = talk.apply(command);
      after = substance(state);
      // Like the time, a last contact is no change to programs that watch the revision.
      const counts = after !== before && command.kind !== "contacts.set";
      assert.equal(state.revision, revision + (counts ? 1 : 0), what);
      if (outcome.ok) assert.equal(outcome.revision, state.revision);
      else assert.equal(after, before, what);
    }
  });
});

Deno.test("every changed projection is announced, and so is the removal of a node", () => {
  assertAtEveryLevel([history], (level, steps) => {
    const talk = begin(level);
    let after = digests(talk.state);
    for (const command of commandsOf(talk, steps)) {
      const [before, what] = [after, JSON.stringify(command)];
      const { changed } = talk.apply(command);
      after = digests(talk.state);
      for (const [id, digest] of after) {
        if (before.get(id) !== digest) assert.ok(changed.allNodes || changed.nodes.has(id), what);
      }
      for (const id of before.keys()) assert.equal(changed.removedNodes.has(id), !after.has(id));
      for (const id of changed.nodes) assert.ok(after.has(id), what);
    }
  });
});

Deno.test("a state that was saved and read behaves like the original", () => {
  const isSame = (level, steps, cut) => {
    const [one, other] = [begin(level), begin(level)];
    let position = 0;
    for (const command of commandsOf(one, steps)) {
      if (position++ === cut) other.state = decodeSnapshot(encodeSnapshot(other.state));
      const what = JSON.stringify(command);
      other.timeMs = one.timeMs;
      assert.deepEqual(other.apply(command), one.apply(command), what);
      assert.deepEqual(digests(other.state), digests(one.state), what);
    }
    assert.equal(decodeUtf8(encodeSnapshot(other.state)), decodeUtf8(encodeSnapshot(one.state)));
  };
  const again = ["endpoint a/x2@host3", "drop x2", "endpoint a/x2@host3 ip=10.1.0.3"];
  for (const level of LEVELS) isSame(level, again, 2);
  assertAtEveryLevel([history, fc.nat(50)], isSame);
});

/** Puts a value somewhere into a JSON tree. */
function plant(target: Json, path: readonly number[], value: Json): Json {
  const [step, ...rest] = path;
  if (step === undefined || target === null || typeof target !== "object") return value;
  if (Array.isArray(target)) {
    return target.map((part, index) =>
      index === step % target.length ? plant(part, rest, value) : part
    );
  }
  const keys = Object.keys(target);
  const key = keys[step % (keys.length + 1)] ?? "unknown";
  return { ...target, [key]: plant(Reflect.get(target, key) ?? null, rest, value) };
}

Deno.test("apply never throws, for any entry", () => {
  const json = fc.jsonValue().map((value) => value as Json);
  const kinds = fc.oneof(
    fc.string({ minLength: 1 }),
    fc.constantFrom("constructor", "__proto__", "network.create"),
  );
  const spoiled = fc.record({ step: anyStep, path: fc.array(fc.nat(8), { maxLength: 4 }), json });
  const arbitrary = fc.record({ kind: kinds, body: json });
  assertAtEveryLevel([fc.array(fc.oneof(spoiled, arbitrary), { minLength: 5 })], (level, cases) => {
    const talk = begin(level);
    const check = (command) => {
      const before = substance(talk.state);
      if (!talk.apply(command).outcome.ok) assert.equal(substance(talk.state), before);
      assertSound(talk);
      decodeSnapshot(encodeSnapshot(talk.state));
    };
    for (const one of cases) {
      if (one.step === undefined) check(one);
      for (const command of commandsOf(talk, one.step === undefined ? [] : [one.step])) {
        check({ ...command, body: plant(command.body, one.path, one.json) });
        talk.apply(command);
      }
    }
  });
  fc.assert(fc.property(json, (entry) => {
    const state = ClusterState.empty();
    const { outcome } = state.apply(entry as unknown as CommandEntry);
    assert.equal(outcome.ok, false);
  }));
});

Deno.test("a rejection names the unknown or malformed field", () => {
  const conversation = begin();
  const cases: readonly (readonly [string, Json, string])[] = [
    ["network.destroy", {}, "unknown-command: "],
    ["constructor", {}, "unknown-command: "],
    ["network.delete", [], "invalid-value: "],
    ["network.delete", {}, "invalid-value /id: "],
    ["network.delete", { id: 1 }, "invalid-value /id: "],
    ["network.delete", { id: "aaaaaaaaaaaaaaaaaaaaaaaaaa", "a/b~": 1 }, "invalid-value /a~1b~0: "],
    [
      "node.update",
      { id: "aaaaaaaaaaaaaaaaaaaaaaaaaa", labels: { a: 1 } },
      "invalid-value /labels/a: ",
    ],
    ["endpoints.create", { endpoints: [] }, "invalid-value /endpoints: "],
    ["endpoints.create", { endpoints: [{}] }, "invalid-value /endpoints/0/id: "],
  ];
  for (const [kind, body, expected] of cases) {
    const answer = conversation.format(conversation.apply({ kind, body } as unknown as Command));
    assert.ok(answer.startsWith(expected), answer);
  }
});

Deno.test("labels are at most 64, of at most 256 characters, and never a prototype", () => {
  const conversation = begin();
  const label = (labels: string) => {
    const command = conversation.command("label", ["host1"]);
    const body = { ...command.body, labels: JSON.parse(labels) };
    return conversation.format(conversation.apply({ ...command, body } as Command));
  };
  const many = (count: number) =>
    Object.fromEntries(Array.from({ length: count }, (_, n) => [n, ""]));
  const long = "x".repeat(256);
  assert.match(label(JSON.stringify(many(64))), /rev/);
  assert.match(label(JSON.stringify(many(65))), /^invalid-value \/labels: /);
  assert.match(label(JSON.stringify({ [long]: long })), /rev/);
  assert.match(label(JSON.stringify({ [`${long}x`]: "" })), /^invalid-value \/labels\/x/);
  assert.match(label(JSON.stringify({ a: `${long}x` })), /^invalid-value \/labels\/a: /);
  assert.match(label(JSON.stringify({ "": "" })), /^invalid-value \/labels\/: /);
  assert.match(label('{"__proto__":"a"}'), /^invalid-value \/labels\/__proto__: /);
});
