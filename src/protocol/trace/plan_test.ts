import assert from "node:assert/strict";
import type { TraceRequest } from "../../model/mod.ts";
import { planTrace } from "./plan.ts";
import { judgeRules } from "./rules.ts";
import { endpoint, SHOP, worldOf } from "./testing/scene.ts";

const BANK = {
  id: "bank-id",
  name: "bank",
  subnet: "10.64.1.0/24",
  internal: true,
  endpoints: [
    endpoint("web", "10.64.1.2", "host1"),
    endpoint("db", "10.64.1.3", "host3"),
    endpoint("job-1", "10.64.1.4", "host2", { aliases: ["job"] }),
    endpoint("job-2", "10.64.1.5", "host3", { aliases: ["job"] }),
  ],
};

/** `FROM → TO` as addresses, or the cause and its words. */
function planned(words: string, more = {}, request: Partial<TraceRequest> = {}): string {
  const [from, to] = words.split(" ");
  const plan = planTrace({ from, to, ...request }, worldOf({ networks: [SHOP, BANK], ...more }));
  if ("outcome" in plan) return `${plan.cause}: ${plan.summary} ${plan.remedy?.command ?? ""}`;
  return `${plan.from.address} → ${plan.to.kind} ${plan.to.address}`;
}

Deno.test("names, aliases, hosts and addresses lead to the ends on their common network", () => {
  const cases = {
    "web.shop db": "10.64.0.2 → workload 10.64.0.3",
    "web DB.bank.agent.internal.": "10.64.1.2 → workload 10.64.1.3",
    "web job": "10.64.1.2 → workload 10.64.1.4",
    "web host:host2": "10.64.0.2 → host 10.64.0.4",
    "web fd00:1::3": "fd00:1::2 → workload fd00:1::3",
    "fd00:1::2 db": "fd00:1::2 → workload fd00:1::3",
    "web 192.168.7.9": "10.64.0.2 → routed 192.168.7.9",
    "web 198.51.100.1": "10.64.0.2 → outside 198.51.100.1",
  };
  for (const [words, ends] of Object.entries(cases)) assert.equal(planned(words), ends, words);
});

Deno.test("of replicas, one is taken that can be watched", () => {
  assert.match(planned("web job", { isSilent: (id: string) => id === "host2" }), /10\.64\.1\.5$/);
  assert.match(planned("job db.bank", { onlyNodeId: "host3" }), /^10\.64\.1\.5 /);
});

Deno.test("what is wrong without a probe is named", () => {
  const cases = {
    "web db": /^name: web is on bank and shop\. Choose one, such as web\.bank/,
    "wbe.shop db": /^name: No workload or host on shop is called "wbe"/,
    "web jobs": /^name: .*Did you mean job\?/,
    "web job-3": /^name: .*may be stopped.*Docker's bridge/,
    "web example.com": /^name: .*specify its address/,
    "web 10.64.0.9": /^name: No workload on shop has the address/,
    "192.168.7.9 web": /^name: .*cannot be the source of a probe/,
    "web 169.254.169.254": /^name: .*link-local/,
    "web 100.100.100.200": /^name: .*metadata service.*open-metadata/,
    "web ::ffff:127.0.0.1": /^name: .*loopback/,
    "host2 198.51.100.1": /^name: .*must target one of its networks/,
    "db.shop job": /^network: db and job have no common network/,
    "job host2": /^network: .*agent host attach bank$/,
    "job host:host3": /^network: .*agent host attach bank$/,
    "web 192.168.8.1": /^route: The route 192\.168\.8\.0\/24 currently has no endpoint/,
  };
  for (const [words, said] of Object.entries(cases)) assert.match(planned(words), said, words);
  assert.match(planned("web job", {}, { ipv6: true }), /^network: .*update bank --ipv6$/);
  assert.match(
    planned("db.shop web", { onlyNodeId: "host1" }),
    /^unseen: .*agent trace 10\.64\.0\.3 10\.64\.0\.2$/,
  );
});

Deno.test("the rules' line names the rule that fits in ends, port and hosts", () => {
  const rule = {
    id: "r1",
    from: { kind: "name", name: "web" },
    to: { kind: "name", name: "db" },
    protocol: "tcp",
    ports: [{ first: 5000, last: 6000 }],
  } as const;
  const said = (request: Partial<TraceRequest>, more = {}) => {
    const rules = { defaultAction: "deny", rules: [{ ...rule, ...more }] } as const;
    const plan = planTrace({ from: "web", to: "db", ...request }, worldOf({ rules }));
    assert(!("outcome" in plan));
    const { step, refusal } = judgeRules(plan);
    return refusal === null ? step.text : refusal.remedy?.command;
  };
  assert.equal(said({ port: 5432 }), 'allowed by "from web to db port 5000-6000/tcp"');
  assert.equal(
    said({ port: 5432, protocol: "udp" }),
    "agent rule add shop --from web --to db --port 5432/udp",
  );
  assert.equal(
    said({ to: "192.168.7.9" }),
    "agent rule add shop --from web --to 192.168.7.9/32 --protocol icmp",
  );
  assert.equal(said({ port: 5432 }, { nodeIds: ["host1"] }), "agent rule ls shop");
  assert.equal(said({ to: "198.51.100.1" }), "the rules do not apply to egress");
});

Deno.test("a route applies only to its own network, and is outside for the workloads of others", () => {
  const open = { networks: [SHOP, { ...BANK, internal: false }] };
  assert.equal(planned("job 192.168.7.9", open), "10.64.1.4 → outside 192.168.7.9");
  assert.equal(planned("db.bank 192.168.8.1", open), "10.64.1.3 → outside 192.168.8.1");
  assert.equal(planned("web 192.168.7.9", open), "10.64.0.2 → routed 192.168.7.9");
  const { steps } = planTrace({ from: "job", to: "192.168.7.9" }, worldOf(open));
  assert.match(steps[1].text, /is outside; the route to it applies only to shop$/);
  // Without egress, joining the route's network is the only way.
  assert.match(
    planned("job 192.168.7.9"),
    /^network: .*If that is not intended, start job on shop, too, which ends its isolation/,
  );
});

Deno.test("a container on two networks takes a route of either, and is not traced as egress", () => {
  const app = (ip: string) => [endpoint("app", ip, "host1", { aliases: ["0123456789ab"] })];
  const networks = [
    { ...SHOP, endpoints: [...SHOP.endpoints, ...app("10.64.0.7")] },
    { ...BANK, internal: false, endpoints: app("10.64.1.7") },
  ];
  assert.match(
    planned("app.bank 192.168.7.9", { networks }),
    /^name: .*also on shop.*10\.64\.0\.7/,
  );
});
