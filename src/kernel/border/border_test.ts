import assert from "node:assert/strict";
import { IpAddress } from "../../base/mod.ts";
import { formatRulePorts, parseRuleEnd } from "../../protocol/mod.ts";
import { BorderCounts } from "./counts.ts";
import { buildBorder } from "./desired.ts";
import { mayOpenByName, ResolvedNames } from "./resolved_names.ts";

const MINUTE_MS = 60_000;
const at = (number: number) => ({
  address: new IpAddress(4, 0xc6120000n + BigInt(number)),
  ttlSeconds: 60,
});

function rule(from: string, to: string, first: number, last = first, more = {}) {
  return {
    id: from + to,
    from: parseRuleEnd(from),
    to: parseRuleEnd(to),
    protocol: "tcp",
    ports: [{ first, last }],
    ...more,
  };
}

/** What `web` may do, on all these networks. */
function rightsOf(kind: "path" | "handover", ...given: readonly object[]) {
  const networks = given.map(({ rules = [], ...more }, id) => ({
    id,
    internal: false,
    border: { rules },
    endpoints: [{ id: `e${id}`, name: "web", aliases: [] }],
    ...more,
  }));
  const endpoints = networks.map(({ id }) => ({
    id: `e${id}`,
    networkId: id,
    ip: `10.64.${id}.2`,
    target: { kind, path: "/web" },
  }));
  const { groups, workloads: [web] } = buildBorder({ networks, node: { id: "here" } }, endpoints, {
    workloads: [],
  });
  const spell = (policy) =>
    policy?.groups.flatMap((key) => groups[key]).map((one) =>
      `${one.end.prefix} ${formatRulePorts(one)}`
    ).join() ?? "all";
  return {
    egress: spell(web?.egress),
    ingress: web?.endpoints.map(({ ingress }) => spell(ingress)),
  };
}

Deno.test("a workload has the egress of all its networks that are not internal, on trusted hosts", () => {
  const to = (port: number, more = {}) => ({
    egress: "deny",
    rules: [rule("web", "outside:192.0.2.1", port, port, more)],
  });
  const { egress } = rightsOf(
    "path",
    to(1),
    to(2),
    { ...to(3), internal: true },
    to(4, { nodeIds: ["there"] }),
  );
  assert.equal(egress, "192.0.2.1/32 1/tcp,192.0.2.1/32 2/tcp");
  assert.equal(rightsOf("path", to(1), {}).egress, "all");
});

Deno.test("a port is judged by its endpoint's network, and one of Docker by all that deny", () => {
  const networks = [
    { ingress: "deny", rules: [rule("outside:192.0.2.0/24", "web", 80, 90)] },
    { ingress: "deny", rules: [rule("outside:192.0.2.7", "any", 85, 95)] },
    {},
  ];
  assert.deepEqual(rightsOf("path", ...networks).ingress, [
    "192.0.2.0/24 80-90/tcp",
    "192.0.2.7/32 85-95/tcp",
    "all",
  ]);
  assert.equal(rightsOf("handover", ...networks).ingress[0], "192.0.2.7/32 85-90/tcp");
  const apart = { ingress: "deny", rules: [rule("outside:any", "web", 22)] };
  assert.equal(rightsOf("handover", ...networks, apart).ingress[0], "");
});

Deno.test("an address outlasts its TTL by five minutes, and stays while it has a connection", () => {
  const names = new ResolvedNames();
  for (const number of [1, 2]) names.add("a.example", at(number), 0);
  const leftAt = (minutes: number, used: number) => {
    names.expire(minutes * MINUTE_MS, (one) => one.equals(at(used).address), String);
    return names.all.map(({ address }) => `${address}`).join();
  };
  assert.deepEqual([leftAt(5.9, 0), leftAt(6.1, 2), leftAt(600, 2), leftAt(606, 0)], [
    "198.18.0.1,198.18.0.2",
    "198.18.0.2",
    "198.18.0.2",
    "",
  ]);
});

Deno.test("a workload's names are bounded, and new ones push out no address that is in use", () => {
  for (const addressOf of [at, () => at(0)]) {
    const names = new ResolvedNames();
    for (let number = 0; number < 10_000; number++) {
      if (names.isFull) names.expire(0, (one) => one.equals(at(0).address), () => "one rule");
      assert(names.add(`${number}.example`, addressOf(number), 0));
      names.refuse(`${number}.example`);
    }
    assert(names.all.length <= 4096 && names.refused.size === 256);
    assert.equal(`${names.all[0].address}`, "198.18.0.0");
  }
});

Deno.test("no name opens a loopback address or a cloud's metadata", () => {
  const all = [
    "127.0.0.1",
    "::1",
    "169.254.169.254",
    "::ffff:a9fe:a9fe",
    "fd00:ec2::254",
    ...["100.100.100.200", "168.63.129.16", "192.0.0.192", "64:ff9b::6464:64c8"],
    "192.168.1.1",
  ];
  assert.deepEqual(all.filter((one) => mayOpenByName(IpAddress.parse(one))), ["192.168.1.1"]);
});

function answer(names, name, numbers, nowMs, targets = []) {
  const addresses = numbers.map(at);
  names.beginAnswer({
    name,
    family: 4,
    addresses,
    targets: targets.map((name) => ({ name, ttlSeconds: 60 })),
  }, nowMs);
  for (const one of addresses) names.add(name, one, nowMs, { isLatest: true });
}

Deno.test("the latest answer for a name does not expire, also after a restart, and repeating it changes nothing", () => {
  const [names, restarted] = [new ResolvedNames(), new ResolvedNames()];
  answer(names, "a.example", [1, 2], 0);
  answer(names, "a.example", [2, 3], 0);
  restarted.restore(JSON.parse(JSON.stringify(names.save(0))), 0);
  answer(names, "a.example", [3, 2], 1);
  assert.equal(names.hasChanged, false);
  for (const one of [names, restarted]) {
    assert.equal(one.due(5 * MINUTE_MS).length, 0);
    one.expire(1e10, () => false, String);
    assert.deepEqual(one.all.map(({ address }) => `${address}`).sort(), [
      "198.18.0.2",
      "198.18.0.3",
    ]);
  }
});

Deno.test("a target has the rules of the names that have led to it, for their TTL and five minutes", () => {
  const names = new ResolvedNames();
  answer(names, "_http._tcp.deb.example", [], 0, ["mirror.example"]);
  answer(names, "mirror.example", [], 0, ["edge.example"]);
  assert.deepEqual(names.originsOf("edge.example", 5.9 * MINUTE_MS), [
    "edge.example",
    "mirror.example",
    "deb.example",
  ]);
  assert.deepEqual(names.originsOf("edge.example", 6.1 * MINUTE_MS), ["edge.example"]);
});

Deno.test("counts are bounded, and a scan pushes out no other workload's", () => {
  const counts = new BorderCounts();
  const kind = (
    workload,
    port,
  ) => ["shop", {
    workload,
    direction: "egress",
    destination: "192.0.2.1",
    protocol: 6,
    port,
    count: 1,
  }];
  counts.add([kind("job", 1), kind("job", 1)]);
  for (let port = 1; port < 20_000; port++) counts.add([kind("scan", port)]);
  const { refused } = counts.of("shop");
  assert(refused.length <= 4096);
  assert.deepEqual([refused[0].workload, refused[0].count, refused.at(-1).port], [
    "job",
    2,
    19_999,
  ]);
});
