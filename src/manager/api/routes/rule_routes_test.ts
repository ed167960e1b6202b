import assert from "node:assert/strict";
import type { Json } from "../../../base/mod.ts";
import { formatRule } from "../../../protocol/mod.ts";
import { TestClient } from "../testing/client.ts";

const RULES = "/v1/networks/shop/rules";
const port = (first: number, last = first) => ({ first, last });

async function shopWith(...endpoints: readonly Json[]): Promise<TestClient> {
  const client = new TestClient();
  client.control.upgradeAll();
  await client.ask("POST", "/v1/networks", { body: { name: "shop", defaultAction: "deny" } });
  for (const body of endpoints) {
    const answer = await client.ask("POST", "/v1/networks/shop/endpoints", { body });
    assert.equal(answer.status, 201, answer.text);
  }
  return client;
}

Deno.test("a rule is read as people write it, and refused or warned of with the cause", async () => {
  const client = await shopWith(
    { node: "host2", name: "web" },
    { node: "host3", name: "db-1", aliases: ["db"] },
    { node: "host1", name: "gate", isHost: true },
  );
  for (
    const [asked, expected] of [
      [{ from: "WEB" }, /^from web to db$/],
      [{ ports: [port(443), port(81, 90), port(80)] }, /db port 80-90\/tcp,443\/tcp$/],
      [{ ports: [443, "80-90"] }, /db port 80-90\/tcp,443\/tcp$/],
      ...[0, 65_536].map((one) => [{ ports: [one] }, /whole number from 1 to 65535/] as const),
      [{ ports: [1.5] }, /must be a whole number/],
      [{ ports: ["80-"] }, /or range, such as 5432 or 8000-8100/],
      [{ from: "host:HOST1", protocol: "icmp" }, /^from host:host1 to db protocol icmp$/],
      [{ from: "10.64.0.9" }, /^from 10.64.0.9\/32 to db$/],
      [{ nodes: ["host3", "host2"] }, /^from web to db node host2,host3$/],
      [
        { from: "name:any" },
        /^from name:any to db \| No workload on shop is currently named any\.$/,
      ],
      [{ from: "webb" }, /currently named webb\. Did you mean web\?$/],
      [{ from: "web.shop" }, /^from web to db$/],
      [{ from: "tasks.web.shop.agent.internal" }, /^from web to db$/],
      [{ from: "outside:public" }, /Only a destination can be outside:public/],
      [{ to: "db.shop.agent.internal" }, /^from web to db$/],
      [{ from: "all" }, /write any\.$/],
      [{ from: "10.64.0.2-10.64.0.9" }, /^invalid-value \/rules\/0\/from: .* is not an address/],
      [{ from: "gate" }, /No workload on shop is currently named gate/],
      [{ from: "host2" }, /The host itself is host:host2\.$/],
      [{ from: "host:host2" }, /host2 has no interface on shop/],
      [{ nodes: ["host2"] }, /named db is on a host that the rule trusts/],
      [{ to: "8.8.8.8" }, /8.8.8.8\/32 is neither in shop nor behind/],
      [{ to: "224.0.0.251" }, /Multicast is disabled on shop/],
      [{ from: "10.64.0.256" }, /^invalid-value \/rules\/0\/from: .* is not an address/],
      [{ from: "10.64.0.0/33" }, /^invalid-value \/rules\/0\/from: .* is not an address/],
      [{ from: "10.64.0.9/24" }, /host bits set: write 10.64.0.0\/24/],
      [{ from: "web-*" }, /Wildcards are not supported/],
      [{ to: "host:host9" }, /^not-found \/rules\/0\/to: There is no node "host9"/],
      [{ nodes: ["host9"] }, /^not-found \/rules\/0\/nodes/],
      [{ nodes: [] }, /^invalid-value \/rules\/0\/nodes/],
      [{ nodeLabels: {} }, /^invalid-value \/rules\/0\/nodes: Specify a trusted host/],
      [{ from: "any", to: "any", nodes: ["host2"] }, /this rule has none/],
      [{ ports: [port(0)] }, /^invalid-value \/rules\/0\/ports\/0\/first: .*1 to 65535/],
      [{ ports: [port(90, 80)] }, /Invalid range 90-80/],
      [{ ports: [port(80)], protocol: "icmp" }, /Only TCP and UDP have ports/],
      [{ from: "10.64.0.9", to: "fd00::9" }, /A rule cannot mix IPv4 and IPv6/],
    ] as const
  ) {
    const body = { rules: [{ from: "web", to: "db", ...asked }] };
    const tried = await client.ask("PUT", `${RULES}?dryRun=true`, { body });
    const { status, json } = await client.ask("PUT", RULES, { body });
    assert.deepEqual(tried.json, json);
    const said = status === 200
      ? [formatRule(json.items[0]), ...json.items[0].warnings].join(" | ")
      : `${json.code} ${json.field}: ${json.detail}`;
    assert.match(said, expected, `${JSON.stringify(asked)}: ${said}`);
  }
});

Deno.test("rules are counted in their network and their hosts, and are in the events", async () => {
  const client = await shopWith();
  const rules = [{ from: "web", to: "db", ports: [port(5432)], nodes: ["host2"] }];
  const first = (await client.ask("POST", RULES, { body: { rules } })).json;
  assert.deepEqual((await client.ask("POST", RULES, { body: { rules } })).json, {
    ...first,
    added: [],
  });
  assert.deepEqual((await client.ask("GET", RULES)).json.items, first.items);
  assert.equal((await client.ask("GET", "/v1/networks/shop")).json.ruleCount, 1);
  assert.equal((await client.ask("GET", "/v1/nodes/host2")).json.ruleCount, 1);
  await client.ask("PUT", RULES, { body: { rules: [], defaultAction: "count" } });
  const { items } = (await client.ask("GET", "/v1/events?limit=2")).json;
  assert.deepEqual(items.map(({ text }: { text: string }) => text), [
    'host1 changed network shop: added rule "from web to db port 5432/tcp node host2"',
    'host1 changed network shop: default action deny → count, removed rule "from web to db port 5432/tcp node host2"',
  ]);
});

Deno.test("a cluster below the level of rules refuses them, also in a dry run", async () => {
  const client = new TestClient();
  await client.ask("POST", "/v1/networks", { body: { name: "shop" } });
  const body = { rules: [{ from: "web", to: "db" }] };
  const { json } = await client.ask("POST", `${RULES}?dryRun=true`, { body });
  assert.match(json.detail, /^A rule needs format level 8/);
});

Deno.test("a rule for TCP to a group is warned of", async () => {
  const client = await shopWith();
  await client.ask("PATCH", "/v1/networks/shop", { body: { multicast: {} } });
  for (const [protocol, warnings] of [["tcp", 1], ["udp", 0]] as const) {
    const rules = [{ from: "any", to: "224.0.0.251", protocol, ports: [port(5353)] }];
    const { json } = await client.ask("PUT", RULES, { body: { rules } });
    assert.deepEqual(
      json.items[0].warnings,
      Array(warnings).fill("Multicast groups do not support TCP. Add /udp after the port."),
    );
  }
});

Deno.test("a rule for IPv4 addresses of a network with IPv6 is warned of, until it has its twin", async () => {
  const client = await shopWith({ node: "host2", name: "db" });
  const warningsOf = async (...froms: readonly string[]) => {
    const rules = froms.map((from) => ({ from, to: "db", ports: [port(5432)] }));
    const { json } = await client.ask("PUT", RULES, { body: { rules } });
    const listed = (await client.ask("GET", RULES)).json.items;
    const { id, warnings } = json.items[0];
    assert.deepEqual(listed.find((one: { id: string }) => one.id === id).warnings, warnings);
    return warnings.join();
  };
  assert.equal(await warningsOf("10.64.0.16/28"), "");
  await client.ask("PATCH", "/v1/networks/shop", { body: { subnet6: "fd00:1::/64" } });
  assert.match(await warningsOf("10.64.0.16/28"), /only IPv4.* rule from fd00:1::10\/124 to db\.$/);
  assert.match(await warningsOf("10.0.0.0/8"), /only IPv4.* rule from fd00:1::\/64 to db\.$/);
  assert.equal(await warningsOf("10.64.0.16/28", "fd00:1::10/124"), "");
  assert.equal(await warningsOf("any"), "");
});
