// needs: slow
/** `agent apply` and `agent export` against the real API and the real state. */
import assert from "node:assert/strict";
import { Scene } from "./testing/cli_scene.ts";

const [, MANUAL] = /```yaml\n([^`]*)/.exec(
  Deno.readTextFileSync(new URL("../../docs/operate/apply.md", import.meta.url)),
);
const setOf = (set: string, ...names: string[]) =>
  JSON.stringify({ set, networks: names.map((name) => ({ name })) });

Deno.test("an export changes nothing, has no id, and makes the same networks elsewhere", async () => {
  await using one = new Scene();
  await one.must("apply f", MANUAL);
  await one.must("network create no --ipv6 --multicast --allow-node host2 --label v=1.10");
  for (const command of ["export", "export --json"]) {
    await using other = new Scene();
    const text = await one.must(command);
    assert.doesNotMatch(text, /[a-z2-7]{26}|subnet6/);
    await one.must("apply f --check", text);
    await other.must("apply f", text);
    assert.equal(await other.must(command), text);
  }
});

Deno.test("--dry-run prints the difference, --check ends with 5, and neither writes", async () => {
  await using scene = new Scene();
  await scene.must("apply f", MANUAL);
  const next = MANUAL.replace("5432", "5433").replace("deny", "count").replace("host2", "host3");
  assert.equal(
    await scene.must("apply f --dry-run", next),
    `~ network shop
    ~ defaultAction: deny → count
    - rule from web to db port 5432/tcp
    + rule from web to db port 5433/tcp
    ~ route 192.168.7.0/24: via host:host2 → via host:host3
Dry run. Networks that would be: 0 created, 1 changed, 0 deleted, 0 unchanged.
`,
  );
  assert.equal((await scene.run("apply f --check", next)).code, 5);
  assert.equal(scene.control.written.length, 1);
  await scene.must("apply f", next);
  assert.match(
    await scene.must("events --last 1"),
    /applied network shop: default action deny → count, removed rule/,
  );
});

Deno.test("a fault that only the leader finds has its line, and no network before it is made", async () => {
  await using scene = new Scene();
  await scene.must("network create shop");
  for (
    const [field, cause] of [
      ["internal: true", /cannot be changed on an existing network/],
      ["routes: [{prefix: 192.168.7.0/24, node: host9}]", /no node "host9"/],
      ["routes: [{prefix: 10.64.9.0/24, node: host2}]", /overlaps the pool/],
      ["rules: [{from: a, to: b, ports: [90-80]}]", /lower port must come first/],
      ["services: [{name: a, ports: [{port: 1}], addresses: [192.168.7.1]}]", /No route/],
    ] as const
  ) {
    const { code, stderr } = await scene.run(
      "apply f",
      `networks:\n- name: first\n- name: shop\n  ${field}`,
    );
    assert.match(stderr, /f, line 4: /);
    assert.match(stderr, cause);
    assert.deepEqual([code, scene.names], [1, "shop"]);
  }
});

Deno.test("a network without a subnet leaves a later one its own", async () => {
  await using scene = new Scene();
  await scene.must("apply f", "networks: [{name: a}, {name: b, subnet: 10.64.0.0/24}]");
  assert.equal(scene.names, "a,b");
});

Deno.test("a change between the trial and the write is not overwritten", async () => {
  await using scene = new Scene();
  scene.onWrite = () => scene.ask("POST", "/v1/networks", { body: { name: "a" } });
  assert.match(
    (await scene.run("apply f", setOf("s", "a", "b"))).stderr,
    /after 0 of 2[^]*since it was read/,
  );
});

Deno.test("only --prune deletes, only what its set has made, and never by an empty file", async () => {
  await using scene = new Scene();
  await scene.must("network create hand");
  await scene.must("apply f", setOf("one", "a", "b", "hand", "moved"));
  await scene.must("apply f", setOf("two", "c", "moved"));
  await scene.must("apply f", setOf("one", "a"));
  assert.equal((await scene.run("apply f --prune --check", setOf("one", "a"))).code, 5);
  for (const text of ["", setOf("one"), "networks: [{name: a}]"]) {
    assert.equal((await scene.run("apply f --prune", text)).code, 1);
  }
  const { json } = await scene.ask("POST", "/v1/networks/b/endpoints", { body: {} });
  assert.match(
    (await scene.run("apply f --prune", setOf("one", "new"))).stderr,
    /b, which has endpoints/,
  );
  assert.equal(scene.names, "a,b,c,hand,moved");
  await scene.ask("DELETE", `/v1/endpoints/${json.id}`);
  await scene.must("apply f --prune", setOf("one", "a"));
  assert.equal(scene.names, "a,c,hand,moved");
});

Deno.test("1,000 networks show their progress, and take two requests and one entry each", async () => {
  await using scene = new Scene();
  const { stderr } = await scene.run(
    "apply f",
    setOf("many", ...Array.from({ length: 1000 }, (_, at) => `n${at}`)),
  );
  assert.match(stderr, /Checked 500 of 1000[^]*Applied 500 of 1000/);
  assert.deepEqual([scene.requests, scene.control.written.length], [2000, 1000]);
});

Deno.test("a file takes the spellings of the commands, and makes the same network", async () => {
  await using byFile = new Scene();
  await using byCommands = new Scene();
  await byFile.must(
    "apply f",
    `x-closed: &closed { default: deny }
networks:
  - name: shop
    <<: *closed
    mtu: 1400
    multicast: true
    labels: [tier=1.10]
    allowedNodes: [host2]
    rules:
      - { from: web, to: dns, ports: [53/udp, 53/TCP, 8000-8100/tcp], node: host2 }
      - { from: web, to: db, port: 5432 }
    services:
      - { name: git, ports: [22, 80:8080], publish: 2222:22, check: http:/up, failClosed: true }
      - { name: sip, ports: all, check: { port: 5060, interval: 5s } }
---
networks: [{ name: bank, multicast: false }]
`,
  );
  for (
    const line of [
      "network create shop --default deny --mtu 1400 --multicast --label tier=1.10 --allow-node host2",
      "rule add shop --from web --to dns --port 53/udp,53/tcp,8000-8100/tcp --node host2",
      "rule add shop --from web --to db --port 5432",
      "service add shop git --port 22 --port 80:8080 --publish 2222:22 --check http:/up --fail-closed",
      "service add shop sip --port all --check tcp:5060 --check-interval 5s",
      "network create bank",
    ]
  ) await byCommands.must(line);
  assert.equal(await byFile.must("export"), await byCommands.must("export"));
});

Deno.test("a wrong spelling is refused with its own line, and changes nothing", async () => {
  await using scene = new Scene();
  const both = "rules:\n  - { from: a, to: b, ports: [53/udp, 53/tcp] }\n  - ";
  for (
    const [fields, refusal] of [
      [`${both}{ from: a, to: b, ports: [] }`, /line 5: An empty "ports" list would allow all/],
      [`${both}{ from: a, to: b, ports: [53, 54/udp] }`, /line 5: .* is ambiguous/],
      [`${both}{ from: a, to: "host:none" }`, /line 5: .*none/],
      [`${both}{ from: a, too: b }`, /line 5: /],
      ["default: deny\n  defaultAction: allow", /line 3: .*Specify only one/],
      ["spare: 1\n  mtu: 12", /line 4: /],
      ["encrypted: true\n  rotationInterval: 86400000", /line 4: .*not a duration/],
      ["services:\n  - name: a\n    port: http", /line 5: Expected a port \(80/],
    ] as const
  ) {
    const { code, stderr } = await scene.run("apply f", `networks:\n- name: shop\n  ${fields}\n`);
    assert.equal(code, 1);
    assert.match(stderr, refusal);
  }
  assert.equal(scene.names, "");
});

Deno.test("a file is warned of what would have no effect, by the network that it leaves", async () => {
  await using scene = new Scene();
  const warningsOf = async (fields: string) =>
    (await scene.run("apply f --dry-run", `networks:\n- name: shop\n  ${fields}\n`)).stderr;
  const rules = "rules:\n  - { from: web, to: 192.168.7.0/24 }\n  - { from: web, to: outside:any }";
  const said = await warningsOf(rules);
  assert.match(said, /line 3: shop is open: .* "defaultAction: deny"/);
  assert.match(said, /line 3: shop allows all egress/);
  assert.match(said, /line 4: 192.168.7.0.24 is neither in shop nor behind/);
  const routes = "routes: [{ prefix: 192.168.7.0/24, node: host2 }]";
  assert.equal(await warningsOf(`${rules}\n  default: deny\n  egress: count\n  ${routes}`), "");
});

Deno.test("a file makes spokes and confirms hubs, and an export has them", async () => {
  await using scene = new Scene();
  const file =
    "sites:\n  - { name: shop7, spoke: true }\n  - { name: default, isSpoke: false }\nnetworks: []\n";
  assert.equal((await scene.run("apply f --check", file)).code, 5);
  assert.match(
    await scene.must("apply f", file),
    /^\+ site shop7: spoke\n~ site default: confirmed hub\n/,
  );
  const exported = await scene.must("export");
  assert.match(
    exported,
    /sites:\n {2}- {name: default, isSpoke: false}\n {2}- {name: shop7, isSpoke: true}/,
  );
  await scene.must("apply f --check", exported);
  const twice = await scene.run("apply f", file.replace("default", "shop7"));
  assert.match(twice.stderr, /line 3: The site shop7 is also in line 2/);
  assert.match(await scene.must("events"), /created site shop7: spoke/);
});

Deno.test("a command that would make a hub beside spokes warns, and node rm names the tokens of a site", async () => {
  await using scene = new Scene();
  const said = async (line: string) => {
    const { code, stderr } = await scene.run(line);
    assert.equal(code, 0, stderr);
    return stderr;
  };
  await scene.must("site create shop7 --spoke");
  assert.match(await said("node update host2 --new-site office"), /office is a hub/);
  assert.match(await scene.must("site ls"), /office +hub, not confirmed/);
  const tokenOf = async () =>
    (await scene.ask("POST", "/v1/tokens", { body: { site: "shop7" } })).json.id;
  scene.control.nowMs = Date.now();
  const first = await tokenOf();
  await scene.must("node update host3 --site shop7");
  assert.match(await said("node rm host3"), new RegExp(`agent token rm ${first}`));
  await scene.must("node update host2 --site shop7");
  assert.match(await said("node rm host2 --revoke-tokens"), new RegExp(`${first} is revoked`));
  assert.equal(scene.control.state.tokens.has(first), false);
  assert.match(await scene.must("site ls"), /default +hub .*\nshop7 +spoke +0 /);
});
