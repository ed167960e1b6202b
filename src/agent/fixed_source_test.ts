/** Routes with a fixed source, from the command line through the API to the state. */
import assert from "node:assert/strict";
import { Level } from "../protocol/mod.ts";
import { Scene } from "./testing/cli_scene.ts";

const PREFIX = "203.0.113.0/24";
const ADD = `route add acme ${PREFIX}`;
/** The addresses of the hosts that answer. */
const ADDRESSES = {
  host2: ["198.51.100.7", "198.51.100.17"],
  host3: ["198.51.100.8", "198.51.100.18"],
};

async function acme() {
  const scene = new Scene();
  await scene.must("network create acme");
  scene.control.survey = (prefixesFor) =>
    Object.entries(ADDRESSES).flatMap(([hostname, own]) =>
      prefixesFor(scene.control.state.nodeByName(hostname).id).filter(({ role }) =>
        role === "source"
      )
        .map(({ prefix }, index) => ({
          hostname,
          index,
          prefix,
          kind: own.includes(prefix.split("/")[0]) ? "own-address" : "foreign-address",
        }))
    );
  return scene;
}

async function sourcesOf(scene) {
  const [route] = JSON.parse(await scene.must("route ls --json")).items;
  return [route, ...route.standbys ?? []].map(({ source }) => source).join();
}

async function refuses(scene, causes) {
  const { revision } = scene.control.state;
  for (const [words, cause] of Object.entries(causes)) {
    const { code, stderr } = await scene.run(`${ADD} ${words}`);
    assert.notEqual(code, 0, words);
    assert.match(stderr, cause, words);
  }
  assert.equal(scene.control.state.revision, revision);
}

Deno.test("whichever comes last of a fixed source and IPv6 warns that the source is IPv4 only", async () => {
  const route = `{ prefix: ${PREFIX}, node: host2, source: 198.51.100.7 }`;
  const ways = {
    source: [[`${ADD} --node host2 --source 198.51.100.7`], [
      "apply f",
      `networks: [{ name: acme, routes: [${route}] }]`,
    ]],
    ipv6: [["network update acme --ipv6"], ["apply f", "networks: [{ name: acme, ipv6: true }]"]],
  };
  for (const [first, last] of [[ways.source, ways.ipv6], [ways.ipv6, ways.source]]) {
    for (const line of last) {
      await using scene = await acme();
      const warns = async (line) =>
        /acme has IPv6, but the fixed source/.test((await scene.run(...line)).stderr);
      assert(!await warns(first[0]), first[0][0]);
      assert(await warns(line), line.join());
      assert(!await warns(["apply f", await scene.must("export")]));
    }
  }
});

Deno.test("a source that cannot work is refused with its cause, and --force excuses only silence", async () => {
  await using scene = await acme();
  scene.control.setLevelOf("host3", Level.unattended);
  await refuses(scene, {
    "--node host2 --source 198.51.100.8": /host2 does not have the address/,
    "--node host2 --source 198.51.100.8 --force": /host2 does not have the address/,
    "--node host1 --source 198.51.100.6": /Cannot verify that host1/,
    "--node host3 --source 198.51.100.8": /level 14 on its router.*Upgrade host3/s,
    "--node host2 --source 198.51.100.7 --keep-source": /both keep and set/,
    "--node host2 --source 198.51.100.7 --to 192.168.1.0/24": /mapped route/,
    "--node host2 --via vpn --source 198.51.100.7": /vpn is a workload/,
    "--node host2 --source 10.64.0.2": /one of the cluster's networks/,
    "--node host2 --source 127.0.0.1": /cannot be a source/,
    "--node host2 --source 2001:db8::7": /IPv4/,
    "--node host2 --source 198.51.100.7/24": /198\.51\.100\.7\/24/,
  });
  await scene.must(`${ADD} --node host1 --source 198.51.100.6 --force`);
});

Deno.test("every router of a route has a source, or none has", async () => {
  await using scene = await acme();
  await scene.must(`${ADD} --node host2`);
  await refuses(scene, { "--node host3 --standby --source 198.51.100.8": /has no fixed source/ });
  await scene.must(`${ADD} --node host3 --standby`);
  await refuses(scene, {
    "--node host2 --source 198.51.100.7": /standby routers .* have no source/,
  });
  await scene.must(`route rm acme ${PREFIX} --node host3`);
  await scene.must(`${ADD} --node host2 --source 198.51.100.7`);
  await refuses(scene, {
    "--node host3 --standby": /its standby needs one, too/,
    "--node host2": /has the fixed source 198.51.100.7/,
    "--node host2 --keep-source": /has the fixed source 198.51.100.7/,
  });
  assert.match(
    await scene.must(`${ADD} --node host3 --standby --source 198.51.100.8`),
    /SOURCE\n.*first +198.51.100.7\n.*standby +198.51.100.8\n/,
  );
  await scene.must(`${ADD} --node host2 --source 198.51.100.17`);
  await scene.must(`${ADD} --node host3 --standby --source 198.51.100.18`);
  assert.equal(await sourcesOf(scene), "198.51.100.17,198.51.100.18");
  assert.match(await scene.must("events"), /source 198.51.100.7 → 198.51.100.17/);
});

Deno.test("removing a router warns, and its standby moves up with its own source", async () => {
  await using scene = await acme();
  await scene.must("network update acme --egress deny");
  const { stderr } = await scene.run(`${ADD} --node host2 --source 198.51.100.7`);
  assert.match(stderr, /egress rules of acme do not apply/);
  await scene.must(`${ADD} --node host3 --standby --source 198.51.100.8`);
  assert.match((await scene.run("node rm host2")).stderr, /leaves only with 198.51.100.8/);
  assert.equal(await sourcesOf(scene), "198.51.100.8");
  assert.match((await scene.run("node rm host3")).stderr, /leaves as ordinary egress/);
});

Deno.test("a file sets the sources of all routers, and its export changes nothing", async () => {
  await using scene = await acme();
  const file = (standby) =>
    `networks:
  - name: acme
    routes:
      - { prefix: ${PREFIX}, node: host2, source: 198.51.100.7,
          standbys: [{ node: host3${standby} }] }
`;
  assert.match((await scene.run("apply f", file(""))).stderr, /its standby needs one/);
  assert.match(
    (await scene.run("apply f --dry-run", file(", source: 198.51.100.7"))).stderr,
    /line 5: host3 does not have/,
  );
  assert.match(
    await scene.must("apply f", file(", source: 198.51.100.8")),
    /with source 198.51.100.8/,
  );
  // A router that is away does not hold up a file that leaves it as it is.
  scene.control.survey = () => [];
  await scene.must("apply f --check", await scene.must("export"));
  assert.equal(await sourcesOf(scene), "198.51.100.7,198.51.100.8");
});
