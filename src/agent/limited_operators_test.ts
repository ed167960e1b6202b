/** The commands of a limited operator, against the real API and state. */
import assert from "node:assert/strict";
import { refusal } from "../manager/api/testing/control.ts";
import { addLimited, must } from "../manager/api/testing/limited.ts";
import { Scene } from "./testing/cli_scene.ts";

Deno.test("`operator add` stores the limits, and names the networks that they already cover", async () => {
  await using scene = new Scene();
  for (const name of ["prod", "shop"]) await scene.must(`network create ${name}`);
  const added = await scene.run(
    "operator add ci --role operator --networks pr*,demo --max-networks 200 --allow-label pool=ci",
  );
  assert.match(
    added.stderr,
    /limited to pr\*, demo\. That includes these existing networks: prod\./,
  );
  const [{ limits }] = JSON.parse(await scene.must("operator ls --json")).items;
  assert.deepEqual(limits, {
    networks: ["pr*", "demo"],
    nodeLabels: { pool: "ci" },
    maxNetworks: 200,
    maxRules: 5000,
    maxEndpoints: 5000,
  });
  assert.match(await scene.must("operator ls"), /NETWORKS\n.* pr\*,demo\n/);
  // None of these may add an operator without limits.
  for (const flags of ["--max-networks 5", "--allow-label a=b", "--networks=", "--networks *"]) {
    assert.equal((await scene.run(`operator add other ${flags}`)).code, 2, flags);
  }
  assert.equal(scene.control.state.operators.size, 1);
});

Deno.test("a limited operator manages its networks by commands and by `apply`", async () => {
  await using scene = new Scene();
  await scene.must("network create shop --label team=web");
  await must(scene, "PATCH", "/v1/nodes/host2", { labels: { pool: "ci" } });
  const ci = await addLimited(scene, "ci", { networks: ["pr-*"], nodeLabels: { pool: "ci" } });
  scene.caller = ci.principal;
  for (
    const line of [
      "network create pr-1 --label team=web",
      "network create pr-1 --if-not-exists",
      "network create pr-2 --encrypted --allow-node host2",
      "network update pr-1 --allow-node host2 --default deny",
      "endpoint add pr-1 --node host2 --name web",
      "network update pr-1 --mtu 1300",
      "rule add pr-1 --from any --to web",
      "rule ls pr-1",
      "service add pr-1 web --port 80",
      "record ls",
      "route ls",
      "events",
    ]
  ) assert.doesNotMatch(await scene.must(line), /shop/, line);
  for (const line of ["network inspect pr-1", "endpoint ls", "service ls pr-1"]) {
    assert.match(await scene.must(line), /host2/, line);
  }
  assert.deepEqual((await scene.must("network ls --label team=web")).match(/pr-\d|shop/g), [
    "pr-1",
  ]);
  await scene.must("apply f --check", await scene.must("export"));
  const file = (...names) =>
    JSON.stringify({ set: "pr-set", networks: names.map((name) => ({ name })) });
  await scene.must("apply f", file("pr-3", "pr-4"));
  await scene.must("apply f --prune", file("pr-3"));
  const refused = await scene.run("apply f", file("pr-5", "shop"));
  assert.match(refused.stderr, /not allowed to use this network name/);
  await scene.must("network rm pr-2");
  assert.equal(scene.names, "pr-1,pr-3,shop");
});

Deno.test("`events --follow` warns once of the events that were dropped between two polls", async () => {
  await using scene = new Scene();
  const { id } = await must(scene, "POST", "/v1/networks", { name: "shop" });
  const { control } = scene;
  const read = control.read.bind(control);
  const start = control.state.revision;
  let polls = 0;
  control.read = async () => {
    // A refusal ends the command.
    if (++polls === 4) throw refusal("not-permitted", "Enough");
    for (let n = 0; polls === 2 && n < 1005; n++) {
      const origin = { principal: scene.manager, requestId: `${n}`, from: null, bodyHash: "hash" };
      const body = { id, labels: { run: `${n}` } };
      await control.write({ ...origin, command: { kind: "network.update", body } });
    }
    return await read();
  };
  const { stdout, stderr } = await scene.run("events --follow --json");
  assert.deepEqual(stderr.match(/Warning: Some events between revisions \d+ and \d+/g), [
    `Warning: Some events between revisions ${start + 1} and ${start + 5}`,
  ]);
  const events = stdout.trim().split("\n").map((line) => JSON.parse(line));
  assert.equal(events.filter(({ revision }) => revision > start).length, 1000);
});
