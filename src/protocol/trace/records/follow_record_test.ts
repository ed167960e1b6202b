import assert from "node:assert/strict";
import { systemRandom } from "../../../lib/sys/mod.ts";
import { parseRuleEnd } from "../../mod.ts";
import { conductTrace } from "../conduct.ts";
import { noSight } from "../limits.ts";
import { endpoint, SHOP, worldOf } from "../testing/scene.ts";

const records = Object.entries({
  "*.shop.example": ["db"],
  "erp.example": ["192.168.7.20", "2001:db8::20"],
  "api.example": ["203.0.113.7"],
}).map(([name, to]) => ({ name, to }));
const BY_NAME = {
  id: "r",
  from: parseRuleEnd("web"),
  to: parseRuleEnd("outside:api.example"),
  protocol: "any",
  ports: [],
};

async function stepsOf(to: string, from = "web"): Promise<string> {
  const own = endpoint("own", "10.64.0.5", "host1", { aliases: ["own.shop.example"] });
  const shop = { ...SHOP, endpoints: [...SHOP.endpoints, own], records, egress: "deny" };
  const bank = {
    ...SHOP,
    id: "bank",
    name: "bank",
    subnet: "10.64.1.0/24",
    routes: [],
    endpoints: [endpoint("teller", "10.64.1.2", "host1")],
  };
  const { steps } = await conductTrace({ from, to, port: 80 }, {
    world: worldOf({ networks: [shop, bank], borderRulesOf: () => [BY_NAME] }),
    random: systemRandom,
    ask: () => Promise.resolve(noSight("is off")),
  });
  return steps.map(({ text }) => text).join("\n");
}

Deno.test("a trace follows the record that its source would get", async () => {
  assert.match(
    await stepsOf("A.shop.example."),
    /\*\.shop\.example points to db\n.*\ndb is 10.64.0.3/,
  );
  assert.match(await stepsOf("erp.example"), /192.168.7.20 is behind the route/);
  assert.doesNotMatch(await stepsOf("own.shop.example"), /DNS record/);
  assert.doesNotMatch(await stepsOf("a.shop.example", "teller"), /DNS record/);
});

Deno.test("a trace does not credit a record's address to a rule for its name", async () => {
  const steps = await stepsOf("api.example");
  assert.match(steps, /203.0.113.7 is outside/);
  assert.doesNotMatch(steps, /allowed by/);
});
