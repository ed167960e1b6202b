import assert from "node:assert/strict";
import { Level, OWN_LEVEL } from "../../../protocol/mod.ts";
import { idOf, StateConversation } from "../testing/conversation.ts";
import { decodeSnapshot, encodeSnapshot, isTokenDead } from "../mod.ts";
import { boxFacts, fleetAfter, sayAll } from "../testing/fleet.ts";
import { projected } from "../testing/projection.ts";

const NEW = `level=${OWN_LEVEL}`;

/** Also as a snapshot has them. */
function sitesOf({ state }) {
  const read = ({ sites }) =>
    [...sites.values()].map(({ name, isSpoke, confirmation }) =>
      `${name}:${isSpoke ? "spoke" : confirmation ?? "hub"}`
    ).sort().join(" ");
  assert.equal(read(decodeSnapshot(encodeSnapshot(state))), read(state));
  return read(state);
}

function assertRefused(talk, cases) {
  for (const [line, reason] of Object.entries(cases)) assert.match(talk.say(line), reason, line);
}

Deno.test("a spoke stays one without hosts and tokens", () => {
  const talk = fleetAfter(
    "remove shop1a",
    "remove shop1b",
    "revoke shop1",
    "token next site=shop1",
  );
  sayAll(talk, `join spare token=next site=shop1 ${NEW}`);
  assert.equal(talk.state.nodes.get(idOf("spare")).isSpoke, true);
  assert.equal(sitesOf(talk), "default:hub shop1:spoke shop2:spoke");
});

Deno.test("a hub beside spokes wants a confirmation, and without one it ends with its last host", () => {
  const talk = fleetAfter(`join one site=office ${NEW}`, `join two site=depot ${NEW}`);
  assert.match(sitesOf(talk), /depot:wanted office:wanted/);
  sayAll(
    talk,
    "site office hub",
    "token spare replaces=two uses=1",
    `join three token=spare site=depot ${NEW}`,
  );
  assert.match(sitesOf(talk), /depot:wanted office:confirmed/);
  sayAll(talk, "remove one", "remove three");
  assert.equal(sitesOf(talk), "default:hub office:confirmed shop1:spoke shop2:spoke");
  assertRefused(talk, {
    "token t spoke=office": /office is a hub/,
    "site office make=spoke": /^name-taken/,
  });
});

Deno.test("a cluster of 0.5.0 gets its sites when its level rises", () => {
  const talk = new StateConversation();
  const old = `level=${Level.spokes}`;
  sayAll(
    talk,
    `init cloud ${old}`,
    "token token",
    `join a site=office ${old}`,
    "token unused spoke=shop9",
  );
  talk.say("wait 5");
  sayAll(
    talk,
    "token shop spoke=shop1",
    `join b token=shop site=shop1 ${old}`,
    `join c site=late ${old}`,
  );
  assert.equal(sitesOf(talk), "default:hub late:hub office:hub shop1:spoke shop9:spoke");
  assert.doesNotMatch(new TextDecoder().decode(encodeSnapshot(talk.state)), /"sites"/);
  assertRefused(talk, {
    "site x make=spoke": /level/,
    "token t enrols=yes": /level/,
    "place b site=shop9": /cannot leave it/,
  });
  sayAll(talk, `describe cloud ${NEW}`, `raise ${OWN_LEVEL}`, "revoke unused");
  assert.equal(sitesOf(talk), "default:hub late:wanted office:hub shop1:spoke shop9:spoke");
});

Deno.test("a new name holds for a site's hosts, endpoints, tokens and rules, and changes no key", () => {
  const talk = fleetAfter(
    "endpoint pos/stock@shop1a pos/api@cloud1",
    "rule pos api spoke:stock@shop1",
    "change pos default=deny",
    "token heir site=shop9",
  );
  assertRefused(talk, {
    "site shop1 name=shop2": /^name-taken/,
    "site shop1 name=shop9": /would admit hosts/,
  });
  const keys = talk.state.keysOf(idOf("pos"));
  sayAll(talk, "site shop1 name=harbour");
  assert.deepEqual(talk.state.keysOf(idOf("pos")), keys);
  assert.equal(talk.state.tokens.get(idOf("shop1")).site, "harbour");
  for (const host of ["cloud1", "shop1a"]) {
    const text = JSON.stringify(projected(talk, host));
    assert.match(text, /spoke:stock@harbour/);
    assert.doesNotMatch(text, /"shop1"|@shop1/);
  }
});

Deno.test("removing a site names or removes its hosts, routes, tokens and rules", () => {
  const talk = fleetAfter(
    "endpoint pos/box@shop1a isHost=yes",
    "route pos 10.200.1.0/24 @shop1a to=192.168.1.0/24",
    ...["spoke:stock@shop1", "@shop1a", "spoke:stock"].map((end) => `rule pos api ${end}`),
  );
  const rule = {
    from: { kind: "any" },
    to: { kind: "subnet", prefix: "10.200.1.8/29" },
    protocol: "any",
    ports: [],
  };
  talk.apply({ kind: "rules.change", body: { networkId: idOf("pos"), add: [rule], remove: [] } });
  assertRefused(talk, {
    "site shop1 delete=yes":
      /hosts \(shop1a, shop1b\), routes \(10.200.1.0.24\), tokens \(.+\), rules \((\w+ of pos(, )?){3}\)/,
    "site default delete=force": /has managers/,
  });
  sayAll(talk, "site shop1 delete=force");
  const { nodes, tokens } = talk.state;
  assert.deepEqual([nodes.size, tokens.has(idOf("shop1")), talk.state.routes()], [4, false, []]);
  assert.deepEqual(talk.state.rules(idOf("pos")).map(({ to }) => to.name), ["spoke:stock"]);
  assert.equal(sitesOf(talk), "default:hub shop2:spoke");
});

Deno.test("a token for many spokes leads into no site that exists, and equal hostnames get names", () => {
  const talk = fleetAfter("token image enrols=yes", "site shop9 make=spoke");
  const join = (name, site) => `join ${name} token=image site=${site} hostname=box ${NEW}`;
  for (const site of ["shop1", "shop9", "default"]) {
    assert.match(talk.say(join("x", site)), /^name-taken/);
  }
  sayAll(talk, join("x", "box-aaaaaa"), join("y", "box-bbbbbb"));
  assert.deepEqual(
    ["x", "y"].map((one) => talk.state.nodes.get(idOf(one))).map((
      node,
    ) => [node.facts.hostname, node.isSpoke, node.ownHostname]),
    [["box", true, undefined], ["box-bbbbbb", true, "box"]],
  );
});

Deno.test("a token with approval admits nobody by itself, and nobody into a hub", () => {
  const talk = fleetAfter("token image enrols=yes approval=yes");
  assertRefused(talk, {
    [`join x token=image site=new ${NEW}`]: /join must include an approval/,
    [`join x token=image site=default approved=old ${NEW}`]: /is a hub/,
    [`join x token=image site=typo approved=old ${NEW}`]: /^not-found/,
    "token t approval=yes": /only for spokes/,
    "token t enrols=yes role=manager": /cannot have managers/,
  });
  sayAll(talk, `join x token=image site=shop1 approved=old ${NEW}`);
  assert.equal(talk.state.tokens.get(idOf("image")).usesLeft, 9);
});

Deno.test("it outlasts a restore and 32 rotations, but not the departure of a manager", () => {
  const scene = () => fleetAfter("token image enrols=yes approval=yes");
  const rotate = (talk) => {
    const body = {
      rootNumber: talk.state.rootHistory.rootNumber + 1,
      root: "cg",
      rootKey: "aw",
      crossCertificate: "Yw",
    };
    assert.ok(talk.apply({ kind: "ca.rotate", body }).outcome.ok);
  };
  const live = ({ state }) =>
    [...state.tokens.values()].filter((one) => !isTokenDead(one, state.rootHistory)).map(({ id }) =>
      id
    );
  const talk = scene();
  sayAll(talk, "recover next keep=cloud1 secrets=a");
  for (let count = 0; count < 32; count++) rotate(talk);
  assert.deepEqual(live(talk), [idOf("image")]);
  rotate(talk);
  assert.deepEqual(live(talk), []);
  const other = scene();
  sayAll(other, "role cloud2 to=manager", "remove cloud2");
  rotate(other);
  assert.deepEqual(live(other), []);
});

Deno.test("a box moves to a different spoke without its routes, and its networks get new keys", () => {
  const talk = fleetAfter(
    "endpoint pos/stock@shop1a pos/till@shop1b pos/box@shop1b isHost=yes",
    "route pos 10.200.1.0/24 @shop1b to=192.168.1.0/24",
    `describe shop1a ${boxFacts("shop1a")} vtep=192.168.1.9`,
  );
  assertRefused(talk, {
    "place shop1b site=shop3": /routes 10.200.1.0.24/,
    "place shop1a site=default": /for a hub/,
  });
  sayAll(talk, "place shop1a site=shop2");
  assert.deepEqual([idOf("pos"), idOf("transit")].map((id) => talk.state.keysOf(id).rotation), [
    "due",
    "due",
  ]);
  assert.ok(!JSON.stringify(projected(talk, "shop1b")).includes(idOf("shop1a")));
  assert.ok(!JSON.stringify(projected(talk, "shop1a")).includes(idOf("shop1b")));
  assert.equal(talk.state.endpoints.get(idOf("stock")).spoke, "shop2");
});
