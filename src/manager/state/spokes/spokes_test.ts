import assert from "node:assert/strict";
import { idOf } from "../testing/conversation.ts";
import { boxFacts, fleetAfter, sayAll } from "../testing/fleet.ts";
import { projected } from "../testing/projection.ts";

function assertRefused(talk, cases) {
  for (const [line, reason] of Object.entries(cases)) assert.match(talk.say(line), reason, line);
}

Deno.test("a spoke has no managers and no relays, and its hosts stay in it", () => {
  const talk = fleetAfter("token boss role=manager");
  assertRefused(talk, {
    "role shop1a to=manager": /shop1 cannot have managers/,
    "place shop1a relay=yes": /shop1 cannot have relays/,
    "place shop1a site=default": /cannot leave it/,
    "token t1 spoke=default": /default is a hub/,
    "token t2 spoke=shop9 role=manager": /cannot have managers/,
    "recover next node=x9 site=shop1 level=11 secrets=a": /shop1 cannot have managers/,
    "site default spoke": /cloud1 must be a worker/,
    "join x7 token=shop1 level=11": /The token is for the spoke shop1/,
    "join x7 token=boss role=manager site=shop1 level=11": /cannot have managers/,
    "join x7 token=shop1 site=shop1 level=10": /^upgrade-needed.*Upgrade x7/,
  });
  sayAll(talk, "join x8 site=shop1 level=11", "token later site=shop1");
  assert.ok(talk.state.nodes.get(idOf("x8")).isSpoke);
  assert.ok(talk.state.tokens.get(idOf("later")).isSpoke);
});

Deno.test("a spoke is only on networks that admit it, and only beside hosts that know spokes", () => {
  const talk = fleetAfter("network open", "describe cloud2 level=10", "endpoint pos/api@cloud2");
  assertRefused(talk, {
    "endpoint open/x@shop1a": /^node-not-allowed.*only by name or label/,
    "endpoint pos/x@shop1a": /^upgrade-needed.*Upgrade cloud2/,
  });
  sayAll(talk, "describe cloud2 level=11", "endpoint pos/x@shop1a", "describe cloud2 level=10");
  assert.deepEqual(projected(talk, "cloud2").networks, []);
});

Deno.test("a spoke has its own names and ports, and no ingress ports", () => {
  const talk = fleetAfter(
    "endpoint pos/db@shop1a id=first ports=443:443",
    "endpoint pos/db@cloud1 ports=443:443/ingress",
    "endpoint pos/db@shop2a id=second ports=443:443",
  );
  assertRefused(talk, {
    "endpoint pos/db@shop1b id=third": /^name-taken/,
    "endpoint pos/web@shop1a ports=443:80": /^port-taken/,
    "endpoint pos/web@shop1a ports=80:80/ingress": /has no ingress ports/,
    "site shop1 hub": /^name-taken.*would clash/,
    "rule pos spoke:a@shop1 spoke:b@shop2": /Traffic cannot pass between two spokes/,
  });
  assert.deepEqual(projected(talk, "shop1a").ingress, []);
  assert.equal(projected(talk, "cloud2").ingress.length, 1);
});

Deno.test("a host of a spoke has a quota, which its kept places fill and give way in", () => {
  const own = [1, 2, 3, 4].map((number) => `endpoint plain/x${number}@shop1a by=worker`);
  const talk = fleetAfter(...own, "network own subnet=10.98.0.0/29 allow=shop1a,shop1b");
  assertRefused(talk, { "endpoint plain/x5@shop1a by=worker": /at most 4 addresses of plain/ });
  const { ip } = talk.state.endpoints.get(idOf("x2"));
  const body = { nodeId: idOf("shop1a"), stopped: [idOf("x2")], released: [] };
  assert.ok(talk.apply({ kind: "places.report", body }).outcome.ok);
  assertRefused(talk, { [`endpoint plain/y@shop1b ip=${ip}`]: /^address-taken/ });
  sayAll(talk, "endpoint plain/x5@shop1a by=worker");
  assert.equal(talk.state.endpoints.get(idOf("x5")).ip, ip);
  sayAll(talk, ...[1, 2, 3].map((number) => `endpoint own/z${number}@shop1a by=worker`));
});

Deno.test("a site becomes a spoke only when nothing of it would stop working unannounced", () => {
  const talk = fleetAfter(
    `join box9a site=shop9 labels=role:shop ${boxFacts("box9a")}`,
    "network open",
    "endpoint open/web@box9a pos/till@box9a pos/door@box9a ports=80:80/ingress pos/x@shop1a",
    "rule pos till api",
    "change pos default=deny",
  );
  const steps = [
    [/has endpoints on open/, "drop web"],
    [/cannot have ingress ports, but door/, "drop door"],
    [/would no longer cover till .* spoke:till/, "site shop9 spoke force=yes"],
  ];
  for (const [reason, remedy] of steps) {
    assertRefused(talk, { "site shop9 spoke": reason });
    sayAll(talk, remedy);
  }
  const seenBy = (host) =>
    projected(talk, host).networks[0].endpoints.map(({ name }) => name).sort();
  assert.deepEqual([seenBy("shop1a"), seenBy("box9a")], [["x"], ["till"]]);
  sayAll(talk, "site shop9 hub");
  assert.deepEqual(seenBy("shop1a"), ["till", "x"]);
});

Deno.test("a rule that is offered for a spoke's former workload does not name one of the hubs", () => {
  const talk = fleetAfter("endpoint plain/till@shop1a ip=10.99.0.9", "drop till");
  assert.equal(talk.state.formerNameAt(idOf("plain"), "10.99.0.9"), "spoke:till");
});
