import assert from "node:assert/strict";
import { ruleNotices } from "./rule_notices.ts";
import { network, NOW_MS } from "./testing/observation.ts";

const commands = (changes: Parameters<typeof network>[0]) =>
  [...ruleNotices({ nowMs: NOW_MS, networks: [network(changes)] })].map(({ command }) => command);

Deno.test("rules are named while their network is open, and only then", () => {
  assert.deepEqual(commands({ ruleCount: 1 }), ["agent network update shop --default count"]);
  assert.deepEqual(commands({}), []);
  assert.deepEqual(commands({ ruleCount: 1, defaultAction: "count" }), []);
  assert.deepEqual(commands({ ruleCount: 1, defaultAction: "deny" }), []);
});

Deno.test("a closed network without a rule is named", () => {
  assert.deepEqual(commands({ defaultAction: "deny" }), ["agent rule ls shop"]);
  assert.deepEqual(commands({ defaultAction: "count" }), []);
});

Deno.test("connections that rules have refused are named, unless they are old", () => {
  const shop = network({ defaultAction: "deny", ruleCount: 1 });
  const kind = { from: "web", to: "db", protocol: "tcp", count: 1, command: null, advice: null };
  const textOf = (...refused: { port: number; isOld?: true }[]) => {
    const counts = [{ networkId: shop.id, refused: refused.map((one) => ({ ...kind, ...one })) }];
    return [...ruleNotices({ nowMs: NOW_MS, networks: [shop], counts })].map(({ text }) => text)
      .join();
  };
  assert.equal(textOf({ port: 22, isOld: true }), "");
  assert.match(
    textOf({ port: 22, isOld: true }, { port: 80 }),
    /connections from web to db port 80\/tcp\. /,
  );
  assert.match(textOf(...[1, 2, 3, 4, 5].map((port) => ({ port }))), /port 3\/tcp; and 2 more\. /);
});
