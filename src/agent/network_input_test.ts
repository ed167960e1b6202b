/** What a user types to create or grow a network takes effect, or the user is told. */
import assert from "node:assert/strict";
import { resolve } from "node:path";
import { networkNotices } from "../health/network_notices.ts";
import { Scene } from "./testing/cli_scene.ts";

Deno.test("no input creates a network without the protection that it misspells", async () => {
  await using scene = new Scene();
  for (
    const wrong of [{ encrpyted: true }, { encryption: true }, { Internal: true }, {
      options: { egress: "deny" },
    }]
  ) {
    const body = { name: "a", ...wrong };
    assert.equal((await scene.ask("POST", "/v1/networks", { body })).status, 422);
    assert.equal((await scene.ask("PUT", "/v1/networks/a/spec", { body })).status, 422);
    for (
      const file of [{ networks: [body] }, { networks: [{ name: "a" }], ...wrong }, {
        networks: { first: {}, a: wrong },
      }]
    ) {
      assert.equal(
        (await scene.run("apply f", JSON.stringify(file))).code,
        1,
        JSON.stringify(file),
      );
    }
  }
  assert.equal(
    (await scene.ask("POST", "/v1/networks?encrypted=true", { body: { name: "a" } })).status,
    400,
  );
  for (
    const words of [
      "encrypted",
      "-encrypted",
      "-- --encrypted",
      "-default deny",
      "-opt encrypted",
      "-o internal",
      "--egress deny --egress allow",
    ]
  ) {
    assert.equal((await scene.run(`network create a ${words}`)).code, 2, words);
  }
  assert.equal(scene.names, "");
});

Deno.test("a label that looks like a protection gets a warning", async () => {
  await using scene = new Scene();
  assert.match(
    (await scene.run("network create a --label encrypted=true")).stderr,
    /a is not encrypted/,
  );
  const file = "networks:\n- name: b\n  labels:\n    encrypted: true\n";
  assert.match((await scene.run("apply f", file)).stderr, /line 3: b is not encrypted/);
  assert.doesNotMatch(
    (await scene.run("apply f", `${file}  encrypted: true`)).stderr,
    /only a label/,
  );
});

Deno.test("an external network must have the protection that a Compose file asks for", async () => {
  await using scene = new Scene();
  await scene.must("network create plain");
  await scene.must("network create vault --encrypted --internal");
  for (const option of ["internal: true", "driver_opts: { encrypted: '' }"]) {
    const file = (name) => `networks:\n  ${name}: { external: true, ${option} }\n`;
    const { code, stderr } = await scene.run("apply f", `${file("plain")}  other:`);
    assert.deepEqual([code, scene.names], [1, "plain,vault"]);
    assert.match(stderr, /external network plain/);
    await scene.must("apply f", file("vault"));
    assert.match(
      await scene.must("apply f", file("missing")),
      /create missing --(internal|encrypted)/,
    );
  }
});

Deno.test("without Compose, an override file that protects a network is not skipped", async () => {
  await using scene = new Scene();
  const apply = (override) =>
    scene.run("apply compose.yaml --project p", "", {
      "compose.yaml": "services: { web: {} }",
      [resolve("compose.override.yaml")]: override,
    });
  const { code } = await apply("networks: { default: { driver_opts: { encrypted: '' } } }");
  assert.deepEqual([code, scene.names], [1, ""]);
  assert.equal((await apply("services: { web: { image: nginx } }")).code, 0);
});

Deno.test("network create accepts Docker's spellings", async () => {
  await using scene = new Scene();
  for (
    const [at, [options, ...wanted]] of [
      ["-d overlay --opt encrypted=true", true, null],
      ["--driver=agent --attachable --scope swarm", false, null],
      ["-d=overlay -o encrypted -o com.docker.network.driver.mtu=1300", true, 1300],
      ["--opt=encrypted --rotation-interval 1h --mtu 1200", true, 1200],
    ].entries()
  ) {
    const { encrypted, mtuBytes } = JSON.parse(
      await scene.must(`network create ${options} app${at} --json`),
    );
    assert.deepEqual([encrypted, mtuBytes], wanted, options);
  }
  assert.match(
    (await scene.run("network create -o encrypted=false off")).stderr,
    /whatever its value/,
  );
});

Deno.test("what created a plain network can be repeated after a switchover", async () => {
  await using scene = new Scene();
  const compose = "networks:\n  a: { name: shop }";
  await scene.must("apply f", compose);
  const exported = await scene.must("export");
  await scene.must("network update shop --encrypted");
  await scene.must("network create shop --if-not-exists");
  await scene.must("apply f", compose);
  await scene.must("apply f --check", "networks: [{ name: shop }]");
  assert.match((await scene.run("apply f", exported)).stderr, /Set "encrypted" to true/);
  assert.notEqual(scene.control.state.networkByName("shop").keys, null);
});

Deno.test("the doctor counts the addresses of --ip-range, and no fixed ones outside it", async () => {
  await using scene = new Scene();
  await scene.must("network create shop --subnet 10.64.0.0/24 --ip-range 10.64.0.0/29");
  const add = async (ip) =>
    (await scene.ask("POST", "/v1/networks/shop/endpoints", { body: { node: "host2", ip } })).json;
  const notices =
    async () => [...networkNotices((await scene.ask("GET", "/v1/networks/shop")).json)];
  for (let last = 100; last < 106; last++) assert((await add(`10.64.0.${last}`)).id);
  assert.deepEqual(await notices(), []);
  await scene.must("service add shop web --port 80");
  for (let left = 5; left > 0; left--) await add();
  assert.equal((await add()).code, "subnet-exhausted");
  assert.match(JSON.stringify(await notices()), /6 of 6 .*--ip-range.*--grow/);
  await scene.must("network update shop --grow");
  assert.deepEqual(await notices(), []);
});

Deno.test("each way to grow warns about routed LANs, broadcasts and prefix rules", async () => {
  await using scene = new Scene();
  await scene.must(
    "apply f",
    `networks:
- name: bare
- name: shop
  subnet: 10.64.0.0/24
  multicast: true
  default: deny
  rules: [{ from: 10.64.0.0/24, to: any }]
  routes: [{ prefix: 192.168.7.0/24, node: host2 }]`,
  );
  const file = "networks: [{ name: shop, addedSubnets: [10.90.0.0/24] }]";
  for (
    const [line, subnets] of [
      ["network update shop --grow", "10.64.2.0/24"],
      ["apply f --dry-run", "10.90.0.0/24"],
      ["apply f", "10.90.0.0/24"],
      ["network update shop --add-subnet 10.91.0.0/24 --grow", "10.91.0.0/24, 10.64."],
    ]
  ) {
    const { stderr } = await scene.run(line, file);
    for (const part of [`route to ${subnets}`, "192.168.7.0/24", "broadcasts", "10.64.0.0/24"]) {
      assert(stderr.includes(part), `${line}: ${part} is missing in ${stderr}`);
    }
  }
  for (const line of ["apply f", "network update bare --grow"]) {
    assert.doesNotMatch((await scene.run(line, file)).stderr, /LAN|broadcast/);
  }
});

Deno.test("inspect and the doctor name the hosts that hold up a lower MTU", async () => {
  await using scene = new Scene();
  await scene.must("network create shop");
  for (const node of ["host2", "host3"]) {
    await scene.ask("POST", "/v1/networks/shop/endpoints", { body: { node } });
  }
  const titles = async () =>
    [...networkNotices((await scene.ask("GET", "/v1/networks/shop")).json)].map(({ title }) =>
      title
    );
  assert.doesNotMatch((await scene.run("network update shop --mtu 5")).stderr, /new MTU/);
  // The underlay carries less than this, so no interface changes.
  await scene.must("network update shop --mtu 9000");
  assert.deepEqual(await titles(), []);
  assert.match((await scene.run("network update shop --mtu 1400")).stderr, /new MTU/);
  assert.match((await titles()).join(), /^The lower MTU of shop is waiting for .*host3$/);
  assert.match(
    await scene.must("network inspect shop"),
    /Interface MTU +1450, waiting for .*host3/,
  );
  await scene.must("network update shop --mtu 1450");
  assert.deepEqual(await titles(), []);
});
