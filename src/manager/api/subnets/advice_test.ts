import assert from "node:assert/strict";
import { Cidr } from "../../../base/mod.ts";
import { type HostUse, Level } from "../../../protocol/mod.ts";
import { TestClient } from "../testing/client.ts";

const use = (hostname: string, kind: HostUse["kind"], ip: string): HostUse => (
  { hostname, kind, prefix: `${ip}/32`, index: 0 }
);
const RESOLVER = use("host1", "name-server", "10.64.0.2");
const LOGIN = use("host2", "connection", "10.64.1.20");

/** host1 is the manager. */
function cluster(uses: readonly HostUse[], level?: number) {
  const client = new TestClient();
  client.control.upgradeAll(level);
  const asked: string[] = [];
  client.control.usesAround = (subnet) => {
    asked.push(subnet);
    return uses;
  };
  const create = async (body: object = {}, query = "") => {
    const answer = await client.ask("POST", `/v1/networks${query}`, {
      body: { name: "shop", ...body },
    });
    assert.equal(answer.status, 201, answer.text);
    return answer.json;
  };
  return { client, control: client.control, asked, create };
}

Deno.test("a new network skips the subnets that hosts use", async () => {
  for (const query of ["", "?force=true"]) {
    const { subnet, warnings } = await cluster([RESOLVER, LOGIN]).create({}, query);
    assert.deepEqual([subnet, warnings], ["10.64.2.0/24", undefined]);
  }
});

Deno.test("a skipped subnet is used once it is free", async () => {
  const { control, create } = cluster([RESOLVER]);
  assert.equal((await create()).subnet, "10.64.1.0/24");
  control.usesAround = () => [];
  assert.equal((await create({ name: "bank" })).subnet, "10.64.0.0/24");
});

Deno.test("simultaneous networks all skip the subnets that hosts use", async () => {
  const { create } = cluster([LOGIN]);
  const made = await Promise.all(["a", "b", "c"].map((name) => create({ name })));
  assert.deepEqual(made.map(({ subnet }) => subnet).sort(), [
    "10.64.0.0/24",
    "10.64.2.0/24",
    "10.64.3.0/24",
  ]);
});

Deno.test("a specification, its dry run and growth skip them too", async () => {
  const { client, control } = cluster([RESOLVER, use("host2", "connection", "10.64.2.9")]);
  const put = (query: string) =>
    client.ask("PUT", `/v1/networks/shop/spec${query}`, {
      body: { name: "shop", encrypted: true },
    });
  assert.equal((await put("?dryRun=true")).json.subnet, "10.64.1.0/24");
  assert.equal((await put("")).json.warnings, undefined);
  assert.equal(control.state.networkByName("shop")?.subnet, "10.64.1.0/24");
  const { json } = await client.ask("PATCH", "/v1/networks/shop", { body: { grow: true } });
  assert.deepEqual([json.addedSubnets, json.warnings], [["10.64.3.0/24"], undefined]);
});

Deno.test("an automatic device range skips them too", async () => {
  const { client, create } = cluster([use("host1", "name-server", "10.63.0.2")]);
  await create();
  const { json, text } = await client.ask("PUT", "/v1/networks/shop/device-access", {
    body: { node: "host1", publicHost: "vpn.example.com" },
  });
  assert.equal(json.range, "10.63.16.0/20", text);
});

Deno.test("the search leaves a busy range in a few steps", async () => {
  const vpc = Array.from({ length: 256 }, (_, n) => use("host1", "connection", `10.64.${n}.9`));
  const { asked, create } = cluster(vpc);
  assert.equal((await create()).subnet, "10.65.0.0/24");
  assert(asked.length <= 16);
});

Deno.test("a lying worker causes only a warning, and cannot steer a network onto a manager's login", async () => {
  const login = use("host1", "connection", "10.64.0.20");
  const lies = [
    (subnet: string) => [use("host2", "name-server", `${Cidr.parse(subnet).at(9n)}`)],
    () => [{ ...use("host2", "route", ""), prefix: "0.0.0.0/0", interfaceName: "br0" }],
    (subnet: string) =>
      subnet === "10.64.0.0/24"
        ? []
        : [use("host2", "name-server", `${Cidr.parse(subnet).at(9n)}`)],
  ];
  for (const lie of lies) {
    const { control, create } = cluster([]);
    const known = [login];
    let surveys = 0;
    control.usesAround = (subnet) => {
      surveys++;
      known.push(...lie(subnet));
      return known;
    };
    const { subnet, warnings } = await create();
    assert.equal(subnet, "10.64.1.0/24");
    assert.match(warnings[0], /^10\.64\.1\.0\/24 is in use.*: host2 has/);
    assert(surveys <= 16);
  }
});

Deno.test("the last subnet of a pool is taken even if it is in use", async () => {
  const { client, create } = cluster([RESOLVER]);
  await client.ask("PATCH", "/v1/cluster", { body: { settings: { addressPool: "10.64.0.0/24" } } });
  const { subnet, warnings } = await create();
  assert.equal(subnet, "10.64.0.0/24");
  assert.match(warnings[0], /host1 has the name server 10\.64\.0\.2/);
});

Deno.test("a typed subnet inside the pool gets a warning, unless it is forced", async () => {
  const subnet = "10.64.0.0/24";
  assert.equal((await cluster([RESOLVER]).create({ subnet }, "?force=true")).warnings, undefined);
  const { client, create } = cluster([RESOLVER, LOGIN]);
  const { json: trial } = await client.ask("PUT", "/v1/networks/shop/spec?dryRun=true", {
    body: { name: "shop", subnet },
  });
  const { warnings } = await create({ subnet });
  assert.match(warnings.join(), /^10\.64\.0\.0\/24 is in use.*name server 10\.64\.0\.2\. /);
  assert.deepEqual(trial.warnings, [{ field: "/subnet", message: warnings[0] }]);
  const { json } = await client.ask("PATCH", "/v1/networks/shop", {
    body: { addedSubnets: ["10.64.1.0/24"] },
  });
  assert.match(json.warnings.join(), /^10\.64\.1\.0\/24 is in use.*connection with 10\.64\.1\.20/);
  assert.equal(json.warnings.length, 1);
});

Deno.test("with a manager of 0.7.0, a subnet that is in use gets a warning", async () => {
  const { subnet, warnings } = await cluster([RESOLVER], Level.unattended).create();
  assert.deepEqual([subnet, warnings.length], ["10.64.0.0/24", 1]);
});

Deno.test("a command that takes no subnet, or fails anyway, asks no host", async () => {
  const { client, asked, create } = cluster([]);
  await create();
  asked.length = 0;
  await client.ask("POST", "/v1/networks", { body: { name: "shop" } });
  await client.ask("POST", "/v1/networks", { body: { name: "bank", subnet: "10.64.9.1/24" } });
  await client.ask("PATCH", "/v1/networks/shop", { body: { labels: { a: "b" } } });
  await client.ask("PUT", "/v1/networks/shop/spec", { body: { name: "shop" } });
  assert.deepEqual(asked, []);
});
