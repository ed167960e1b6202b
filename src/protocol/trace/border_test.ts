import assert from "node:assert/strict";
import { parseRuleEnd } from "../mod.ts";
import { connectionsToName, traceIngress, traceName } from "./border.ts";

const traceBorder = (...asked) => traceIngress(...asked) ?? traceName(connectionsToName(...asked));
import { SHOP, worldOf } from "./testing/scene.ts";

const RULES = [
  "outside:203.0.113.0/24 web",
  "outside:2001:db8::/32 api",
  "web outside:*.example.com",
  "db outside:0.0.0.0/0",
].map((id) => {
  const [from, to] = id.split(" ").map((end) => parseRuleEnd(end));
  return { id, from, to, protocol: "tcp", ports: [{ first: 80, last: 80 }] };
});

function traced(words: string, action = "deny", rules = RULES): string {
  const [from, to, port] = words.split(" ");
  const services = [{ name: "api", ip: "10.64.0.9", ports: [] }];
  const networks = [{ ...SHOP, services, egress: action, ingress: action }];
  const trace = traceBorder(
    { from, to, port: Number(port) },
    worldOf({ networks, borderRulesOf: () => rules }),
  );
  return trace === null
    ? ""
    : `${trace.outcome} ${trace.steps[0].text}: ${trace.summary} ${trace.remedy?.command}`;
}

Deno.test("a trace from outside or to an outside name names the missing rule, and never says that it reaches", () => {
  const cases = {
    "203.0.113.7 web 80": /^unknown allowed by .*203\.0\.113\.0\/24/,
    "203.0.113.7 web 81":
      /^failed .*shop denies ingress.* --from outside:203.0.113.7\/32 --to web --port 81/,
    "2001:db8::1 api 80": /^unknown allowed/,
    "203.0.113.7 api 80": /^failed .* --to api --port 80/,
    "web API.example.com. 80": /^unknown allowed/,
    "web example.com 80": /^failed .*denies egress.* --from web --to outside:example.com --port 80/,
    "db api.example.com 80": /^failed/,
  };
  for (const [words, said] of Object.entries(cases)) assert.match(traced(words), said, words);
  assert.match(traced("198.51.100.1 web 80", "count"), /^unknown .*because shop is in count mode/);
  const elsewhere = RULES.map((rule) => ({ ...rule, nodeIds: ["host2"] }));
  assert.match(traced("203.0.113.7 web 80", "deny", elsewhere), /^failed .*hosts that it trusts/);
});

Deno.test("all other traces are left to a probe", () => {
  for (
    const ends of ["web db", "web bd.shop", "web tasks.bd", "web 198.51.100.1", "192.168.7.9 web"]
  ) {
    assert.equal(traced(`${ends} 80`), "", ends);
  }
  assert.equal(traced("203.0.113.7 web 80", "allow") + traced("web example.com 80", "allow"), "");
});

Deno.test("a client behind another network's route is judged as a client outside", () => {
  const routes = [{ prefix: "203.0.113.0/28", endpointId: null }];
  const bank = { id: "bank-id", name: "bank", subnet: "10.64.1.0/24", endpoints: [], routes };
  const world = worldOf({ networks: [bank, { ...SHOP, ingress: "deny" }] });
  const trace = traceIngress({ from: "203.0.113.7", to: "web", port: 80 }, world);
  assert.match(trace?.summary ?? "", /shop denies ingress/);
});
