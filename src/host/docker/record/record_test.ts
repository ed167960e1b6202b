import assert from "node:assert/strict";
import { HandClock } from "../../../base/testing/clock.ts";
import { REFUSALS } from "../driver/refusals.ts";
import { DockerModel, memoryFiles, SERVICE } from "../testing/docker_model.ts";
import { startingAtBoot } from "./boot.ts";
import { ContainerRecord } from "./record.ts";

const id = (name) => name.padEnd(64, "0");

/** As 0.9.0 writes them. */
const LEGACY = {
  "docker-restarting": '[{"networkId":"shop-1","name":"web","isShared":false}]\n',
  "docker-starts": `{"${id("web")}":{"networks":["pr","shop"],"failure":"port is taken"}}`,
  "docker-networks": `{"${id("app")}":{"pr":["app","api"]}}`,
  "docker-rejoined": `[{"id":"${
    id("db")
  }","name":"db","network":"pr","settings":{"Aliases":["data"]}}]`,
};

/** A host on which 0.9.0 has left those files. Each container lacks the network `pr`. */
function upgradedHost() {
  const host = new DockerModel("shop", "pr");
  host.run("web", ["shop"]);
  host.run("db", ["shop"]);
  host.run("app", ["shop"], { Labels: SERVICE });
  Object.assign(host.files.texts, LEGACY);
  host.restartAgent({ isKilled: true });
  return host;
}

Deno.test("the files of 0.9.0 become the record", async () => {
  const host = upgradedHost();
  assert.deepEqual(startingAtBoot(host.record.content), [
    { networkId: "shop-1", name: "web", isShared: false },
  ]);
  assert.equal(
    await host.settle(),
    "connect db pr; container-network-dropped web; container-network-missing app",
  );
  assert.deepEqual(host.containers.db.NetworkSettings.Networks.pr.Aliases, ["data"]);
  assert.deepEqual(startingAtBoot(host.record.content).map(({ name }) => name).sort(), [
    ...["app", "app", "db", "db", "web", "web"],
  ]);
});

Deno.test("they stay for a fallback, are imported once, and go with their containers", async () => {
  const host = upgradedHost();
  await host.settle();
  host.disconnect("db", "pr");
  await host.settle();
  host.restartAgent();
  assert.doesNotMatch(await host.settle(), /db/);
  const { "docker-record": _, ...others } = host.files.texts;
  assert.deepEqual(others, LEGACY);

  host.containers = {};
  await host.settle();
  host.restartAgent();
  assert.deepEqual(Object.keys(host.files.texts), ["docker-record"]);
});

Deno.test("what 0.9.0 has noted during a fallback is imported, too", async () => {
  const host = new DockerModel("shop", "pr");
  host.run("web", ["shop"]);
  host.record.close();
  host.files.texts["docker-starts"] = LEGACY["docker-starts"];
  host.restartAgent();
  assert.equal(await host.settle(), "container-network-dropped web");
});

Deno.test("the networks of a starting container are on disk before the start can drop one", async () => {
  const host = new DockerModel("shop", "pr");
  host.run("web", ["shop", "pr"]);
  host.restartAgent({ isKilled: true });
  const { Id, NetworkSettings } = host.containers.web;
  host.record.expect({ Id, Names: ["/web"], NetworkSettings }, host.networks);
  host.restartAgent({ isKilled: true });
  host.stop("web", REFUSALS.interrupted, "pr");
  assert.equal(await host.settle(), "container-network-dropped web");
});

Deno.test("an unchanged record is not written, and no fault of its files stops the agent", async () => {
  const host = new DockerModel("shop");
  host.run("web", ["shop"]);
  host.restartAgent();
  let writes = 0;
  host.files.write = () => writes++;
  await host.settle();
  host.record.close();
  assert.equal(writes, 0);

  for (const text of ["", "null", "7", '{"v":2}', "[{"]) {
    const names = ["docker-record", ...Object.keys(LEGACY)];
    const files = memoryFiles(Object.fromEntries(names.map((name) => [name, text])));
    assert.equal(new ContainerRecord(files, new HandClock()).content.containers.size, 0, text);
  }
  const fail = () => assert.fail("the disk fails");
  new ContainerRecord({ read: fail, write: fail, remove: fail }, new HandClock()).close();
});
