/** DNS records, from the command line through the API to the state. */
import assert from "node:assert/strict";
import { summarize } from "../clients/dashboard/summarize.ts";
import { crowd } from "../clients/dashboard/testing/sight.ts";
import { recordNotices } from "../health/record_notices.ts";
import { Level, MAX_RECORDS } from "../protocol/mod.ts";
import { Scene } from "./testing/cli_scene.ts";

const RECORDS = "/v1/networks/acme/records";

async function acme() {
  const scene = new Scene();
  await scene.must("network create acme");
  await scene.ask("POST", "/v1/networks/acme/endpoints", {
    body: { node: "host2", name: "proxy" },
  });
  return scene;
}

function listed(scene, network = "acme") {
  const { records = [] } = scene.control.state.networkByName(network);
  return records.map(({ name, to }) => `${name}>${to}`).join(" ");
}

const many = (count, to = ["proxy"]) =>
  Array.from({ length: count }, (_, at) => ({ name: `r${at}.shop.example`, to }));

Deno.test("records are added, shown, replaced and removed in any spelling, with an event for each change", async () => {
  await using scene = await acme();
  const after = scene.control.state.revision;
  const first = await scene.run("record add acme *.Shop.Example. --to Proxy");
  assert.deepEqual([first.code, first.stderr], [0, ""]);
  await scene.must("record add acme *.shop.example --to proxy.agent.internal.");
  await scene.must("record add acme erp.example --to 2001:DB8:0::1,192.0.2.1 --to 192.0.2.1");
  for (const line of ["record ls", "record ls acme", "network inspect acme"]) {
    assert.match(
      await scene.must(line),
      /\*\.shop\.example +acme +proxy\nerp\.example +acme +192\.0\.2\.1, 2001:db8::1\n/,
    );
  }
  const { stderr } = await scene.run("record add acme erp.example --to db");
  assert.match(stderr, /previous target of erp.example: 192.0.2.1, 2001:db8::1[^]*is called db\./);
  await scene.must("record rm acme ERP.example. *.shop.example");
  assert.equal("records" in scene.control.state.networkByName("acme"), false);
  assert.match((await scene.run("record rm acme erp.example")).stderr, /no record erp.example/);
  const { items } = (await scene.ask("GET", `/v1/events?after=${after}`)).json;
  assert.deepEqual(items.map(({ text }) => text.replace(/^.*?(set|removed) /, "$1 ")), [
    "set record *.shop.example: network acme, target proxy",
    "set record erp.example: network acme, target 192.0.2.1,2001:db8::1",
    "set record erp.example: target 192.0.2.1,2001:db8::1 → db",
    "removed record erp.example: network acme, target db",
    "removed record *.shop.example: network acme, target proxy",
  ]);
});

Deno.test("a record that loses its target is reported by the removal, the list and doctor", async () => {
  await using scene = await acme();
  await scene.must("service add acme web --port 80");
  for (const words of ["www.test --to web", "*.b.test --to proxy", "old.test --to a.b.test"]) {
    await scene.must(`record add acme ${words}`);
  }
  const notices = async () =>
    [...recordNotices({ networks: (await scene.ask("GET", "/v1/networks")).json.items })]
      .map(({ title }) => title);
  assert.deepEqual(await notices(), []);
  assert.doesNotMatch(await scene.must("record ls"), /PROBLEM/);

  const warningOf = async (line) => (await scene.run(line)).stderr;
  assert.match(await warningOf("service rm acme web"), /^Warning: the record www.test .* web\.\n$/);
  assert.match(await warningOf("record rm acme *.B.test"), /^Warning: the record old.test .*\n$/);
  assert.match(await scene.must("record ls"), /www\.test +acme +web +web does not exist\n/);
  assert.deepEqual(await notices(), ["The target of old.test and www.test on acme does not exist"]);
});

Deno.test("a missing target with its network's name is not mistaken for an external name", async () => {
  await using scene = await acme();
  assert.match((await scene.run("record add acme www --to www.acme")).stderr, /is called www\.\n$/);
  assert.match((await scene.run("record add acme www --to www.test")).stderr, /an external name/);
});

Deno.test("a target that both a workload and a wildcard have gets advice that works", async () => {
  await using scene = await acme();
  await scene.ask("POST", "/v1/networks/acme/endpoints", {
    body: { node: "host2", name: "db", aliases: ["db.shop.example"] },
  });
  await scene.must("record add acme *.shop.example --to proxy");
  const warningFor = async (to) => (await scene.run(`record add acme sql --to ${to}`)).stderr;
  assert.equal(await warningFor("db.shop.example.acme"), "");
  assert.match(await warningFor("db.shop.example"), /follows the wildcard.* db.shop.example.acme/);
  assert.doesNotMatch(await warningFor("www.shop.example"), /follows the wildcard/);
});

Deno.test("a bad name, a bad target or a loop is refused with its cause, and changes nothing", async () => {
  await using scene = await acme();
  await scene.must("record add acme www.a.test --to proxy");
  await scene.must("record add acme *.a.test --to www.a.test");
  for (let at = 1; at <= MAX_RECORDS.chain; at++) {
    await scene.must(`record add acme c${at} --to c${at + 1}`);
  }
  await scene.must("network create pods --kubernetes");
  const { revision } = scene.control.state;
  for (
    const [words, cause] of Object.entries({
      "add acme * --to proxy": /not a valid wildcard/,
      "add acme a.*.test --to proxy": /not a valid wildcard/,
      "add acme .a.test --to proxy": /not a valid wildcard/,
      "add acme a..test --to proxy": /Each label has/,
      [`add acme ${"a".repeat(64)}.test --to proxy`]: /Each label has/,
      [`add acme ${"a.".repeat(127)}a --to proxy`]: /at most 253/,
      "add acme https://a.test/ --to proxy": /Omit any scheme/,
      "add acme bücher.test --to proxy": /xn--/,
      "add acme 192.0.2.1 --to proxy": /looks like an address/,
      "add acme *.agent.internal --to proxy": /reserved domain/,
      "add acme 1.2.0.192.in-addr.arpa --to proxy": /reserved domain/,
      "add acme b.test": /needs a target/,
      "add acme b.test --to 192.0.2.256": /not an IP address/,
      "add acme b.test --to 192.0.2.0/24": /not an IP address/,
      "add acme b.test --to proxy:80": /Omit any scheme, port/,
      "add acme b.test --to *.a.test": /cannot be a wildcard/,
      "add acme b.test --to proxy --to 192.0.2.1": /either to addresses or to one name/,
      "add acme proxy --to proxy": /loop: proxy → proxy\..*NAME\.acme/s,
      "add acme www.a.test --to x.a.test": /loop: \*\.a\.test → www\.a\.test → \*\.a\.test/,
      "rm acme www.a.test": /Cannot remove www.a.test.*loop/s,
      "add acme c0 --to c1": /more than 8 records/,
      "add pods b.test --to proxy": /pod network/,
      "add nowhere b.test --to proxy": /nowhere/,
    })
  ) {
    const { code, stderr } = await scene.run(`record ${words}`);
    assert.notEqual(code, 0, words);
    assert.match(stderr, cause, words);
  }
  assert.equal(scene.control.state.revision, revision);
});

Deno.test("a full list is paged and can be written back, and one more record is refused", async () => {
  await using scene = await acme();
  const patch = (body) => scene.ask("PATCH", "/v1/networks/acme", { body });
  assert.equal((await patch({ records: many(MAX_RECORDS.network) })).status, 200);
  assert.equal(JSON.parse(await scene.must("record ls --json")).items.length, MAX_RECORDS.network);
  const { revision } = scene.control.state;
  assert.equal((await patch((await scene.ask("GET", "/v1/networks/acme")).json)).status, 200);
  assert.match((await scene.run("record add acme more --to proxy")).stderr, /at most 2048 DNS/);
  assert.match(
    (await patch({ records: many(MAX_RECORDS.network + 1) })).json.detail,
    /at most 2048/,
  );
  const addresses = Array.from({ length: 16 }, (_, at) => `2001:db8::${at + 1}`);
  assert.match((await patch({ records: many(2000, addresses) })).json.detail, /256 KiB/);
  assert.equal(scene.control.state.revision, revision);
});

Deno.test("a change of records can be conditional on their ETag", async () => {
  await using scene = await acme();
  const headers = { "if-match": (await scene.ask("GET", RECORDS)).headers.get("etag") };
  const body = { name: "a.test", to: ["proxy"] };
  assert.equal((await scene.ask("POST", RECORDS, { body, headers })).status, 201);
  assert.equal((await scene.ask("DELETE", `${RECORDS}?name=a.test`, { headers })).status, 412);
});

Deno.test("a file replaces the records, keeps them if it omits the field, and its export changes nothing", async () => {
  await using scene = await acme();
  assert.equal("records" in (await scene.ask("GET", "/v1/networks/acme/spec")).json, false);
  await scene.must("record add acme old.test --to proxy");
  const file = (records) => `networks:\n  - name: acme\n    records: ${records}\n`;
  const wanted = file('[{ name: "*.Shop.example.", to: proxy }, { name: erp, to: ["fd00::1"] }]');
  assert.match(
    await scene.must("apply f", wanted),
    /- record old.test: proxy\n.*\+ record \*\.shop/s,
  );
  assert.equal(listed(scene), "*.shop.example>proxy erp>fd00::1");
  for (const same of [wanted, await scene.must("export")]) {
    await scene.must("apply f --check", same);
  }
  assert.match((await scene.run("apply f", "networks: [{ name: acme }]")).stderr, /omits: records/);
  for (
    const [records, cause] of [
      ["[{ name: a, to: b }, { name: b, to: a }]", /line 3: .*loop: a → b → a/],
      ["[{ name: a, to: b }, { name: A., to: c }]", /line 3: a is listed twice/],
    ]
  ) assert.match((await scene.run("apply f", file(records))).stderr, cause);
  const { stderr } = await scene.run("apply f", file("[{ name: a, to: example.com }]"));
  assert.match(stderr, /cannot point to an external name/);
  await scene.must("apply f", file("[]"));
  assert.equal(listed(scene), "");
});

Deno.test("the short name of a spoke's workload is completed only if the spoke exists when the record is made", async () => {
  await using scene = await acme();
  await scene.must("record add acme a.test --to files.example.com");
  for (const site of ["shop7", "com"]) {
    await scene.ask("POST", "/v1/sites", { body: { name: site, isSpoke: true } });
  }
  await scene.must("record add acme b.test --to stock.shop7");
  assert.equal(listed(scene), "a.test>files.example.com b.test>stock.shop7.acme");
  await scene.must("apply f --check", await scene.must("export"));
  assert.match(await scene.must("site inspect shop7"), /DNS record:? +acme: b\.test/);
});

const compose = (aliases, ofShared = "[]") =>
  `name: mail
services:
  web:
    networks: { default: { aliases: ${aliases} }, acme: { aliases: ${ofShared} } }
networks: { acme: { external: true } }
`;

Deno.test("the wildcard aliases of a Compose file become records, and other records stay", async () => {
  await using scene = await acme();
  await scene.must("record add acme *.taken.test --to proxy");
  const file = compose('[www, "*.Mail.test", "a*.test"]', '["*.mail.test", "*.taken.test"]');
  const said = await scene.must("apply f", file);
  assert.match(said, /"a\*\.test" is not a valid wildcard/);
  assert.match(said, /\*\.taken\.test of web has no effect/);
  assert.equal(listed(scene, "mail_default"), "*.mail.test>web");
  assert.equal(listed(scene), "*.mail.test>mail_web *.taken.test>proxy");
  await scene.must("record add mail_default erp --to 192.0.2.1");
  assert.equal(JSON.parse(await scene.must("apply f --json", file)).changed, false);
  assert.match(
    await scene.must("apply f --services", compose('["*.new.test"]')),
    /agent record rm mail_default '\*\.mail\.test'/,
  );
  assert.equal(listed(scene, "mail_default"), "*.mail.test>web *.new.test>web erp>192.0.2.1");
});

Deno.test("beside an older manager, a record is refused, and a Compose file applies without its wildcards", async () => {
  await using scene = new Scene(Level.unattended);
  await scene.must("network create acme");
  assert.match((await scene.run("record add acme a.test --to web")).stderr, /A DNS record .*level/);
  assert.match(await scene.must("apply f", compose('["*.mail.test"]')), /have no effect until/);
  assert.equal(listed(scene, "mail_default"), "");
});

Deno.test("an older host on the network is named by the command and by doctor", async () => {
  await using scene = await acme();
  scene.control.setLevelOf("host2", Level.unattended);
  const titles = async () =>
    [...recordNotices({ networks: (await scene.ask("GET", "/v1/networks")).json.items })]
      .map(({ title }) => title);
  assert.deepEqual(await titles(), []);
  const { code, stderr } = await scene.run("record add acme a.test --to proxy");
  assert.equal(code, 0);
  assert.match(stderr, /Workloads on host2 do not resolve DNS records/);
  assert.deepEqual(await titles(), ["The DNS records of acme do not work on host2"]);
});

Deno.test("the dashboard shows a few records, and its search finds the others", () => {
  const sight = crowd(3, 2);
  const networks = sight.networks.with(0, { ...sight.networks[0], records: many(1000) });
  const linesFor = (search) =>
    summarize({ ...sight, networks }, search).networks.items.flatMap(({ remarks }) => remarks)
      .map(({ text }) => text).filter((text) => text.includes("record"));
  assert.match(linesFor("").join("\n"), /^(DNS record .*\n){3}997 more: agent record ls /);
  assert.deepEqual(linesFor("r999."), ["DNS record r999.shop.example points to proxy"]);
});
