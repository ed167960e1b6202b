import assert from "node:assert/strict";
import fc from "fast-check";
import { decodeUtf8 } from "../../../base/mod.ts";
import { hashOf, idOf, type StateConversation } from "../testing/conversation.ts";
import {
  type ClusterState,
  decodeSnapshot,
  encodeSnapshot,
  lackForSites,
  NOTHING_INSTALLED,
  project,
} from "../mod.ts";
import { projected } from "../testing/projection.ts";
import { oneSite, sayAll, twoSites } from "../testing/sites.ts";

function revisionOf(talk: StateConversation, hostname: string): number | undefined {
  const holders = projected(talk, "host1").transit?.encryption.holders;
  return holders?.find(({ nodeId }) => nodeId === idOf(hostname))?.revision;
}

function waiting({ state }: StateConversation, kind: string): number[] {
  return [...state.waitingNumbers].filter((one) => one.kind === kind).map(({ nodes }) =>
    nodes.length
  );
}

Deno.test("the transit keys open only when needed, and close only when not", () => {
  const talk = oneSite("network bank encrypted=x", "transit open early");
  assert.equal(talk.state.transit, null);
  sayAll(talk, "place host2 site=home", "transit open transit", "transit open other");
  sayAll(talk, "transit close transit");
  const { id, port, encryption } = projected(talk, "host2").transit ?? {};
  assert.deepEqual([id, port, encryption?.slot], [idOf("transit"), 20001, 1]);
  assert.deepEqual(encryption?.epochs, [{ epoch: 1, secret: hashOf("secret 1 of transit") }]);
  assert.equal(talk.state.networks.size, 1);
  sayAll(talk, "delete bank");
  assert.match(talk.say("set encryptedVxlanPortBase=30000"), /^in-use.*transit encryption/);

  sayAll(talk, "place host2 site=default", "transit close transit");
  assert.equal(projected(talk, "host2").transit, undefined);
  assert.ok(!decodeUtf8(encodeSnapshot(talk.state)).includes(hashOf("secret 1 of transit")));
  assert.deepEqual(waiting(talk, "slot"), [2]);
  assert.ok(projected(talk, "host2").goneUpTo > 0);
});

Deno.test("a removed holder makes a rotation due, and its index waits for all others", () => {
  const talk = twoSites("join host4 level=5 site=shop", "remove host4");
  assert.equal(talk.state.transit?.keys.rotation, "due");
  assert.deepEqual(waiting(talk, "index"), [3]);
});

Deno.test("a change of site makes rotations due, and peers install their SAs anew", () => {
  const talk = twoSites("network bank encrypted=x", "network other encrypted=y");
  sayAll(talk, "endpoint bank/a@host2 other/b@host1", "place host2 site=home");
  const rotations = ["transit", "bank", "other"].map((name) =>
    talk.state.keysOf(idOf(name))?.rotation
  );
  assert.deepEqual(rotations, ["due", "due", "by-interval"]);
  assert.equal(revisionOf(talk, "host2"), talk.state.revision);
});

Deno.test("a host that is alone in its site moves without any change for its peers' SAs", () => {
  const talk = twoSites();
  const before = revisionOf(talk, "host3");
  sayAll(talk, "describe host3 level=5 vtep=10.0.0.3");
  assert.deepEqual([revisionOf(talk, "host3"), talk.state.transit?.keys.rotation], [
    before,
    "by-interval",
  ]);
  sayAll(talk, "describe host2 level=5 vtep=10.0.0.2");
  assert.equal(revisionOf(talk, "host2"), talk.state.revision);
});

Deno.test("a recovery discards the transit keys, and keeps the sites", () => {
  const talk = twoSites("recover again keep=host1");
  assert.deepEqual([talk.state.transit, talk.state.needsTransit], [null, true]);
  assert.ok(!decodeUtf8(encodeSnapshot(talk.state)).includes(hashOf("secret 1 of transit")));
});

const host = fc.constantFrom("host1", "host2", "host3", "host4");
const site = fc.constantFrom("site=default", "site=home", "site=shop");
const facts = fc.constantFrom(
  "level=5",
  "level=5 vtep=10.64.0.9",
  "level=5 vtep=192.0.2.2 mtu=1300",
  "level=5 control=10.64.0.8:1",
  "level=5 encryption=no",
  "level=4",
);
const keys = fc.constantFrom("transit", "transit", "next");
const endpoint = fc.constantFrom("a", "b", "c", "d");
const epoch = fc.integer({ min: 1, max: 4 });

/** A line of these words, in this order. */
function lineOf(...words: readonly (string | fc.Arbitrary<unknown>)[]): fc.Arbitrary<string> {
  return fc.tuple(...words.map((word) => typeof word === "string" ? fc.constant(word) : word))
    .map((all) => all.join(" "));
}

const lines = fc.array(
  fc.oneof(
    lineOf("join", host, site, facts),
    lineOf("describe", host, facts),
    lineOf("place", host, site),
    lineOf("place", host, fc.constantFrom("relay=yes", "relay=default", "public=a:1", "public=")),
    lineOf("role", host, fc.constantFrom("to=manager", "to=worker")),
    lineOf("remove", host),
    fc.tuple(host, epoch).map(([name, n]) => `publish ${name} key=k${n} number=${n}`),
    lineOf("transit", fc.constantFrom("open", "close"), keys),
    lineOf("transit", fc.constantFrom("rotate", "retire"), keys, epoch),
    fc.tuple(
      fc.constantFrom("shop", "bank"),
      endpoint,
      host,
      fc.constantFrom("", " ports=80:80/ingress"),
    ).map(([network, name, node, ports]) => `endpoint ${network}/${name}@${node}${ports}`),
    lineOf("drop", endpoint),
    fc.constantFrom(
      "set siteMtuBytes=1300",
      "free slots=1,2 indexes=2,3,4",
      "recover again keep=host1 secrets=z",
    ),
  ),
  { minLength: 20, maxLength: 40, size: "max" },
);

function begin(): StateConversation {
  return twoSites("network shop", "network bank encrypted=x");
}

function digests(state: ClusterState): Map<string, string | undefined> {
  return new Map(
    state.nodes.keys().map((id) => [id, project(state, id, NOTHING_INSTALLED)?.digest]),
  );
}

Deno.test("with sites, every changed projection is announced, and equals that from a snapshot", () => {
  const holds = fc.property(lines, (all) => {
    const [talk, reread] = [begin(), begin()];
    for (const line of all) {
      const before = digests(talk.state);
      const [verb = "", ...words] = line.split(" ");
      const applied = talk.apply(talk.command(verb, words));
      assert.equal(reread.say(line), talk.format(applied));
      reread.state = decodeSnapshot(encodeSnapshot(reread.state));
      const after = digests(talk.state);
      assert.deepEqual(after, digests(reread.state), line);
      const { allNodes, nodes } = applied.changed;
      for (const [id, digest] of after) {
        assert.ok(before.get(id) === digest || allNodes || nodes.has(id), line);
      }
    }
    assert.equal(decodeUtf8(encodeSnapshot(reread.state)), decodeUtf8(encodeSnapshot(talk.state)));
  });
  fc.assert(holds, { numRuns: 30 });
});

Deno.test("exactly the members that can have far peers hold the transit keys, and get their secrets", () => {
  const holds = fc.property(lines, (all) => {
    const talk = begin();
    for (const line of all) {
      const [verb = "", ...words] = line.split(" ");
      const { outcome } = talk.apply(talk.command(verb, words));
      const { nodes, transit } = talk.state;
      const places = [...nodes.values()].map(({ site, facts }) => `${site} ${facts.vtepAddress}`);
      assert.equal(new Set(places).size, nodes.size, line);
      if (transit === null) continue;
      const able = [...nodes.values()].filter(({ facts }) => lackForSites(facts) === null);
      assert.deepEqual(
        transit.keys.holders.map(({ nodeId }) => nodeId),
        able.map(({ id }) => id).sort(),
        line,
      );
      const name = transit.id === idOf("next") ? "next" : "transit";
      const secret = hashOf(`secret ${transit.keys.epochs[0]?.epoch} of ${name}`);
      assert.ok(!JSON.stringify([outcome, transit, talk.state.events()]).includes(secret), line);
      for (const node of nodes.values()) {
        const text = JSON.stringify(projected(talk, node.facts.hostname));
        assert.equal(text.includes(secret), able.includes(node), line);
      }
    }
  });
  fc.assert(holds, { numRuns: 30 });
});
