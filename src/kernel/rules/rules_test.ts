import assert from "node:assert/strict";
import { IpAddress } from "../../base/mod.ts";
import type { ProjectedEndpoint, ProjectedRule } from "../../model/mod.ts";
import type { DesiredRules } from "../round/mod.ts";
import { Holders, surplusOf } from "./counts.ts";
import { planLookups } from "./lookups.ts";
import { Numbers } from "./numbers.ts";
import { servicesOf } from "./services.ts";

function endpoint(number: number, more: Partial<ProjectedEndpoint> = {}): ProjectedEndpoint {
  return {
    id: `endpoint${number}`,
    name: `w${number}`,
    aliases: [],
    ports: [],
    ip: `10.64.${number >> 8}.${number & 255}`,
    mac: "02:00:00:00:00:01",
    nodeId: "here",
    vtepAddress: "192.0.2.1",
    ...more,
  };
}

function rule(from: string, to: string, first = 80, last = first): ProjectedRule {
  return {
    id: `${from} ${to} ${first}`,
    from: { kind: "name", name: from },
    to: { kind: "name", name: to },
    protocol: "tcp",
    ports: [{ first, last }],
  };
}

function network(
  endpoints: readonly ProjectedEndpoint[],
  rules: readonly ProjectedRule[] = [],
): DesiredRules {
  return { defaultAction: "deny", nodeId: "here", subnet: "10.64.0.0/16", endpoints, rules };
}

Deno.test("the blocks of a range have each of its ports once, and no other", () => {
  const ends = [1, 15, 16, 17, 255, 256, 4095, 4096, 8000, 8100, 61_440, 65_534, 65_535];
  for (const first of ends) {
    for (const last of ends.filter((end) => end >= first)) {
      const blocks = servicesOf(rule("a", "b", first, last));
      let next = first;
      for (const { map: { blockSize = 0 }, values: [, port] } of blocks) {
        assert.deepEqual([port, next % blockSize], [next, 0]);
        next += blockSize;
      }
      assert.equal(next, last + 1);
      assert.ok(blocks.length <= 105);
    }
  }
});

Deno.test("elements grow with the sum of rules and workloads, and lookups with neither", () => {
  const endpoints = Array.from({ length: 500 }, (_, at) => endpoint(at + 2, { aliases: ["all"] }));
  const rules = endpoints.flatMap((
    { name },
    at,
  ) => [rule(`${name}`, "all"), rule("all", `${name}`, at + 1)]);
  const { sets, chains } = planLookups(network(endpoints, rules));
  // On each side, each workload is in two groups.
  assert.equal(
    sets.flatMap(({ elements }) => elements).length,
    rules.length + 4 * endpoints.length,
  );
  assert.ok(chains.every((chain) => chain.rules.length <= 4));
});

Deno.test("a name stands for no host's interface, and only for workloads on trusted hosts", () => {
  const endpoints = [
    endpoint(2, { aliases: ["web"] }),
    endpoint(3, { aliases: ["web"], nodeId: "there" }),
    endpoint(4, { name: "web", isHost: true }),
  ];
  const sourcesOf = (one: ProjectedRule) =>
    planLookups(network(endpoints, [one])).sets[0]?.elements.map(([address]) => `${address}`);
  const web = rule("web", "db");
  assert.deepEqual(sourcesOf(web), ["10.64.0.2", "10.64.0.3"]);
  assert.deepEqual(sourcesOf({ ...web, nodeIds: ["there"] }), ["10.64.0.3"]);
  assert.deepEqual(sourcesOf({ ...web, nodeIds: [] }), []);
  assert.deepEqual(sourcesOf({ ...web, from: { kind: "host", nodeId: "here" } }), ["10.64.0.4"]);
});

Deno.test("the digest changes with the rules and the endpoints that they name, and with nothing else", () => {
  const digestOf = (...args: Parameters<typeof network>) => planLookups(network(...args)).digest;
  const [two, three, rules] = [endpoint(2), endpoint(3), [rule("w2", "w3")]];
  const digest = digestOf([two, three], rules);
  assert.equal(digestOf([two, three, endpoint(4)], rules), digest);
  assert.notEqual(digestOf([two, three], []), digest);
  for (const change of [{ name: "other" }, { id: "next" }, { ip: "10.64.0.9" }]) {
    assert.notEqual(digestOf([two, { ...three, ...change }], rules), digest);
  }
});

Deno.test("keys with the same hash get different numbers", () => {
  assert.equal(new Numbers().add("costarring"), new Numbers().add("liquid"));
  const numbers = new Numbers();
  assert.notEqual(numbers.add("costarring"), numbers.add("liquid"));
});

Deno.test("a scan of ports does not push out the refused connections of other sources", () => {
  const kind = (source: string, port: number, packets: bigint) => (
    { key: [IpAddress.parse(source), IpAddress.parse("10.64.0.9"), 6, port], packets, bytes: 0n }
  );
  const scan = Array.from({ length: 2000 }, (_, port) => kind("10.64.0.2", port, 5n));
  const rare = kind("10.64.0.3", 5432, 1n);
  const surplus = surplusOf([...scan, rare]);
  assert.equal(surplus.length, 2001 - 1024);
  assert.ok(!surplus.includes(rare));
  assert.deepEqual(surplusOf(scan.slice(0, 1000)), []);
});

Deno.test("an address has passed on when it comes back with other names", () => {
  const holders = new Holders();
  const passed = (
    ...endpoints: ProjectedEndpoint[]
  ) => [...holders.note(network(endpoints), () => [])];
  assert.deepEqual(passed(endpoint(2), endpoint(3)), []);
  assert.deepEqual(passed(), []);
  assert.deepEqual(
    passed(endpoint(2, { id: "again" }), endpoint(3, { name: "other" })),
    [
      "10.64.0.3",
    ],
  );
});

Deno.test("a container that starts again keeps its counts, although its aliases come later", () => {
  const holders = new Holders();
  const passed = (
    more: Partial<ProjectedEndpoint>,
  ) => [...holders.note(network([endpoint(2, more)]), () => [])];
  assert.deepEqual(passed({ name: null }), []);
  assert.deepEqual(passed({ aliases: ["db"] }), []);
  assert.deepEqual(passed({ id: "again" }), []);
  assert.deepEqual(passed({ id: "again", aliases: ["db"] }), []);
});

Deno.test("what was counted before the agent started passes to no later workload", () => {
  const holders = new Holders();
  const passed = (
    ...numbers: number[]
  ) => [
    ...holders.note(
      network(numbers.map((number) => endpoint(number))),
      () => ["10.64.0.2", "10.64.0.3"],
    ),
  ];
  assert.deepEqual(passed(2), []);
  assert.deepEqual(passed(2, 3, 4), ["10.64.0.3"]);
  assert.deepEqual(passed(2, 3, 4), []);
});
