import assert from "node:assert/strict";
import { decodeUtf8, encodeUtf8 } from "../../base/mod.ts";
import type { Command, CommandBodies } from "../../model/mod.ts";
import { Level, OWN_LEVEL } from "../../protocol/mod.ts";
import { internalsOf } from "./cluster_state.ts";
import { idOf, StateConversation } from "./testing/conversation.ts";
import {
  decodeEntry,
  decodeSnapshot,
  dueLevel,
  encodeSnapshot,
  isAllowed,
  propose,
} from "./mod.ts";
import { projected } from "./testing/projection.ts";

const DONE = / \| rev \d+/;
const ENVELOPE = { requestId: "r", principal: "p", bodyHash: "h", from: null, at: 1 };
const NETWORK = { id: idOf("shop"), name: "shop", labels: {}, allowedNodes: "any" } as const;
const CREATE: Command = { kind: "network.create", body: NETWORK };

/** Three managers and a worker, all with the program of level 2. */
function oldCluster(): StateConversation {
  const talk = new StateConversation();
  for (
    const line of [
      "init host1 level=2",
      "token token",
      "token chief role=manager",
      "join host2 role=manager token=chief level=2",
      "join host3 role=manager token=chief level=2",
      "join host4 level=2",
    ]
  ) assert.match(talk.say(line), DONE, line);
  return talk;
}

function raisedCluster(): StateConversation {
  const talk = oldCluster();
  for (const host of [1, 2, 3]) talk.say(`describe host${host} level=${OWN_LEVEL}`);
  assert.match(talk.say(`raise ${OWN_LEVEL}`), DONE);
  return talk;
}

function written({ state }: StateConversation, command: Command) {
  const proposal = propose(state, command, ENVELOPE);
  return "entry" in proposal ? JSON.parse(decodeUtf8(proposal.entry)) : proposal.rejection;
}

Deno.test("the level rises when all managers have it, whatever workers have", () => {
  const talk = oldCluster();
  const due = () => dueLevel(talk.state, () => OWN_LEVEL);
  talk.say(`describe host1 level=${OWN_LEVEL}`);
  assert.equal(due(), null);
  assert.match(talk.say(`raise ${OWN_LEVEL}`), /upgrade-needed.*Upgrade host2, host3 \|/);
  talk.say(`describe host2 level=${OWN_LEVEL}`);
  talk.say(`describe host3 level=${Level.faults}`);
  assert.equal(due(), Level.faults);
  assert.equal(talk.state.level, 2);
  talk.say(`raise ${Level.faults}`);
  assert.equal(talk.state.level, Level.faults);
  assert.equal(due(), null);
  assert.deepEqual(talk.state.events().at(-1)?.changes.map(({ field }) => field), ["level"]);
});

Deno.test("a level on record does not count while that manager is not heard with it", () => {
  const talk = oldCluster();
  for (const host of [1, 2, 3]) talk.say(`describe host${host} level=${OWN_LEVEL}`);
  const dueIf = (third: number | undefined) =>
    dueLevel(talk.state, (id) => id === idOf("host3") ? third : OWN_LEVEL);
  assert.deepEqual([undefined, 2, OWN_LEVEL].map(dueIf), [null, null, OWN_LEVEL]);
});

Deno.test("the level never falls, and outlasts a snapshot", () => {
  const talk = raisedCluster();
  talk.say(`raise ${Level.faults}`);
  assert.equal(decodeSnapshot(encodeSnapshot(talk.state)).level, OWN_LEVEL);
  assert.throws(() => decodeSnapshot(encodeSnapshot(talk.state), 2), /upgrade this manager/);
});

Deno.test("entries and snapshots are those of the old release until the level rises", () => {
  const [old, raised] = [oldCluster(), raisedCluster()];
  assert.equal(written(old, CREATE).v, 1);
  assert.match(decodeUtf8(encodeSnapshot(old.state)), /^\{\s*"v":2,/);
  assert.equal(written(raised, CREATE).v, OWN_LEVEL);
  // The old release stops at every version but 1. It would skip an unknown command of version 1.
  assert.equal(
    written(old, { kind: "cluster.raise", body: { level: Level.faults } }).v,
    Level.faults,
  );
});

Deno.test("a host below the level joins as a worker, and does not become a manager", () => {
  const talk = raisedCluster();
  assert.match(
    talk.say("join host5 role=manager token=chief level=2"),
    /upgrade-needed.*Upgrade host5 \|/,
  );
  assert.match(talk.say("join host5 level=2"), DONE);
  const promote = () =>
    talk.apply({ kind: "node.update", body: { id: idOf("host5"), role: "manager" } });
  assert.match(talk.format(promote()), /upgrade-needed.*Upgrade host5 \|/);
  talk.say(`describe host5 level=${OWN_LEVEL}`);
  assert.ok(promote().outcome.ok);
});

for (
  const [what, change] of Object.entries({
    "a higher level": { v: OWN_LEVEL + 1 },
    "an unknown command": { kind: "network.merge" },
    "an unknown field": { body: { ...NETWORK, billing: true } },
    "an unknown field deep in the body": {
      body: { ...NETWORK, allowedNodes: { ids: [], labels: {}, zones: [] } },
    },
    "an unknown field of the envelope": { priority: 1 },
  })
) {
  Deno.test(`a manager stops at an entry with ${what}`, () => {
    for (const talk of [oldCluster(), raisedCluster()]) {
      const bytes = encodeUtf8(JSON.stringify({ ...written(talk, CREATE), ...change }));
      assert.throws(() => decodeEntry(bytes), {
        code: "unknown-version",
        message: /upgrade this manager$/,
      });
    }
  });
}

Deno.test("an invalid value stops a manager above level 2, where no leader writes one", () => {
  const body = { ...NETWORK, subnet: "2001:db8::/64" };
  const [old, raised] = [oldCluster(), raisedCluster()];
  const logged = (talk: StateConversation) =>
    encodeUtf8(JSON.stringify({ ...written(talk, CREATE), body }));
  assert.equal(old.state.apply(decodeEntry(logged(old))).outcome.ok, false);
  assert.throws(() => decodeEntry(logged(raised)), /upgrade this manager/);
  for (const talk of [old, raised]) {
    assert.equal(written(talk, { kind: "network.create", body }).code, "invalid-value");
  }
});

Deno.test("a leader does not write what would stop the managers", () => {
  const body = { ...NETWORK, billing: true };
  assert.equal(written(raisedCluster(), { kind: "network.create", body }).field, "/billing");
  const lossy = { ...NETWORK, mtuBytes: NaN };
  assert.equal(
    written(raisedCluster(), { kind: "network.create", body: lossy }).field,
    "/mtuBytes",
  );
});

Deno.test("an entry of a lower level does not get the features of a higher one", () => {
  const talk = oldCluster();
  for (const host of [1, 2, 3]) talk.say(`describe host${host} level=${OWN_LEVEL}`);
  assert.equal(
    talk.apply({ kind: "cluster.raise", body: { level: OWN_LEVEL } }, { v: 1 }).outcome.ok,
    false,
  );
  assert.equal(talk.state.level, 2);
});

Deno.test("a host that cannot enforce a restriction does not get the network", () => {
  const talk = raisedCluster();
  internalsOf(talk.state).tables.restrictions = [
    { level: OWN_LEVEL, what: "The fence", isIn: ({ labels }) => "fenced" in labels },
  ];
  const fence = (name: string) =>
    talk.format(
      talk.apply({ kind: "network.update", body: { id: idOf(name), labels: { fenced: "yes" } } }),
    );
  const networksOf = (host: string) => projected(talk, host).networks.map(({ name }) => name);
  for (const line of ["network shop", "network bank", "endpoint shop/a@host4"]) talk.say(line);
  assert.match(fence("shop"), /upgrade-needed.*The fence of shop .* Upgrade host4 \|/);
  assert.match(fence("bank"), DONE);
  assert.match(talk.say("endpoint bank/b@host4"), /upgrade-needed.*Upgrade host4 \|/);
  assert.match(talk.say("endpoint bank/c@host1"), DONE);

  talk.say(`describe host4 level=${OWN_LEVEL}`);
  assert.match(talk.say("endpoint bank/b@host4"), DONE);
  assert.deepEqual(networksOf("host4")?.sort(), ["bank", "shop"]);
  const back = talk.apply(talk.command("describe", ["host4", "level=2"]));
  assert.ok(back.changed.nodes.has(idOf("host4")));
  assert.deepEqual(networksOf("host4"), ["shop"]);
  assert.deepEqual(networksOf("host1"), ["bank"]);
});

Deno.test("claimed labels need level 3, are in snapshots, and allow a node nowhere", () => {
  const id = idOf("host4");
  const claim: Command = {
    kind: "node.update",
    body: { id, labels: { zone: "a" }, claimedLabels: ["zone"] },
  };
  assert.equal(written(oldCluster(), claim).code, "upgrade-needed");
  const { state } = raisedCluster();
  const nodeAfter = (command: Command, requestId: string) => {
    const proposal = propose(state, command, { ...ENVELOPE, requestId });
    assert("entry" in proposal && state.apply(decodeEntry(proposal.entry)).outcome.ok);
    const node = decodeSnapshot(encodeSnapshot(state)).nodes.get(id);
    assert(node !== undefined);
    return node;
  };
  const rule = { ids: [], labels: { zone: "a" } };
  assert.equal(isAllowed(rule, nodeAfter(claim, "claim")), false);
  assert.equal(
    isAllowed(
      rule,
      nodeAfter({ kind: "node.update", body: { id, labels: { zone: "a", b: "c" } } }, "other"),
    ),
    false,
  );
  const confirmed = nodeAfter({ kind: "node.update", body: { id, claimedLabels: [] } }, "confirm");
  assert.equal(isAllowed(rule, confirmed), true);
  assert.equal("claimedLabels" in confirmed, false);
});

Deno.test("no manager of 0.2.0 gets a patch or a condition on a node", () => {
  const id = idOf("host4");
  const commands: readonly Command[] = [
    { kind: "network.update", body: { id, labelsPatch: null } },
    { kind: "network.update", body: { id, allowedNodesPatch: {} } },
    { kind: "network.update", body: { id, keepsMulticast: true } },
    { kind: "node.update", body: { id, labelsPatch: { a: null } } },
    { kind: "node.update", body: { id, ifVtepAddress: "192.0.2.4" } },
    { kind: "node.remove", body: { id, ifRole: "worker" } },
    { kind: "endpoint.rename", body: { id, name: null } },
    { kind: "endpoint.rename", body: { id, aliases: [] } },
  ];
  for (const command of commands) {
    assert.match(written(oldCluster(), command).message, /needs format level 9,/);
    assert.deepEqual(written(raisedCluster(), command).body, command.body);
  }
});

Deno.test("a patch confirms only the claimed labels that it names", () => {
  const talk = raisedCluster();
  const id = idOf("host4");
  const claimsAfter = (body: Omit<CommandBodies["node.update"], "id">) => {
    assert.ok(talk.apply({ kind: "node.update", body: { id, ...body } }).outcome.ok);
    return talk.state.nodes.get(id)?.claimedLabels;
  };
  claimsAfter({ labels: { a: "1", b: "2", c: "3" }, claimedLabels: ["a", "b", "c"] });
  assert.deepEqual(claimsAfter({ labelsPatch: { a: "1", b: null, d: "4" } }), ["c"]);
  assert.equal(claimsAfter({ labelsPatch: null }), undefined);
});

Deno.test("a feature above the cluster's level is refused, with the managers to upgrade", () => {
  const ports = Array.from(
    { length: 33 },
    (_, at) =>
      ({
        mode: "host",
        protocol: "tcp",
        hostAddress: null,
        hostPort: 8000 + at,
        port: 80,
      }) as const,
  );
  const endpoints = [{ id: idOf("web"), networkId: idOf("shop"), nodeId: idOf("host4"), ports }];
  const command: Command = { kind: "endpoints.create", body: { endpoints } };
  const [old, raised] = [oldCluster(), raisedCluster()];
  old.say(`describe host1 level=${OWN_LEVEL}`);
  assert.match(
    written(old, command).message,
    /32 published ports needs format level 4.* Upgrade host2, host3$/,
  );
  for (const talk of [old, raised]) talk.say("network shop");
  // A leader of the old release has written it, and all its managers have rejected it.
  assert.equal(old.apply(command).outcome.ok, false);
  assert.equal(raised.apply(command).outcome.ok, true);
});

Deno.test("an alias with dots needs the level of names, and outlasts a snapshot", () => {
  const longest = [63, 63, 63, 61].map((length) => "a".repeat(length)).join(".");
  const aliases = [..."abcdefgh"].map((letter) => longest.replace("a", letter));
  const endpoint = { id: idOf("files"), networkId: NETWORK.id, nodeId: idOf("host1"), aliases };
  const create: Command = { kind: "endpoints.create", body: { endpoints: [endpoint] } };
  const rename: Command = {
    kind: "endpoint.rename",
    body: { id: endpoint.id, name: null, aliases },
  };
  const [old, raised] = [oldCluster(), raisedCluster()];
  for (const talk of [old, raised]) assert.match(talk.say("network shop"), DONE);
  for (const command of [create, rename]) {
    assert.match(written(old, command).message, /^An alias with a dot needs format level 4.*host1/);
    assert.ok(raised.apply(command).outcome.ok);
  }
  const restored = decodeSnapshot(encodeSnapshot(raised.state));
  assert.deepEqual(restored.endpoints.get(endpoint.id)?.aliases, aliases);
  for (const alias of [`${longest}a`, "a..b", "a.", ".a", "a.B", "a.-b", "*.a"]) {
    const body = { ...rename.body, aliases: [alias] };
    assert.equal(raised.apply({ ...rename, body }).outcome.ok, false, alias);
  }
});
