import assert from "node:assert/strict";
import type { Clock } from "../../../base/mod.ts";
import { keepingLogger, type LogLine } from "../../../base/testing/logger.ts";
import { systemClock } from "../../../lib/sys/mod.ts";
import type { DockerNetwork, ListedContainer } from "../engine/objects.ts";
import { firstNames } from "../names/identity.ts";
import { StartingContainers, type StartingEngine } from "./starting.ts";

const SHOP = { id: "cluster's id", name: "shop" };
/** No timer runs out before an answer that is ready. */
const clock: Clock = Object.assign(Object.create(systemClock), {
  schedule: (_: number, work: () => void) => systemClock.schedule(1, work),
});
const never = () => new Promise<never>(() => {});

/** A dockerd with containers such as `api:exited:shop`. Those with `!` at the end are locked. */
function dockerdWith(line: string): StartingEngine {
  const words = line.split(" ").map((word) => word.split(":"));
  const all = words.map(([Id = "", State = "", network = ""]): ListedContainer => ({
    Id,
    Names: [`/linking/${Id}x`, `/${Id}`],
    State,
    NetworkSettings: {
      Networks: { [network.replace("!", "")]: { NetworkID: "", EndpointID: "" } },
    },
  }));
  const members = words.filter(([, , network]) => network?.startsWith("member"));
  const network: DockerNetwork = {
    Id: "f00d",
    Name: "shop",
    Driver: "agent",
    IPAM: { Options: { network: SHOP.id } },
    Containers: Object.fromEntries(members.map(([Name = ""]) => [Name, { Name, EndpointID: "" }])),
  };
  return {
    runs: () => true,
    all: () => Promise.resolve(all),
    networks: () => Promise.resolve([network]),
    network: () => Promise.resolve(network),
    ping: () => Promise.resolve(null),
    probe: (id) =>
      words.some(([name, , last]) => name === id && last?.endsWith("!"))
        ? never()
        : Promise.resolve(null),
  };
}

function searchIn(
  dockerd: StartingEngine,
  lines: LogLine[] = [],
  refused: string[] = [],
): StartingContainers {
  const matches = { refusedNames: () => Promise.resolve(refused) };
  return new StartingContainers({
    dockerd,
    atBoot: () => [{ name: "saved", isShared: false }],
    matches,
    onStart() {},
    clock,
    logger: keepingLogger(lines),
  });
}

Deno.test("the container that wants an address is the locked one that is not on the network yet", async () => {
  const many = Array.from({ length: 70 }, (_, at) => `job${at}:exited:shop`).join(" ");
  for (
    const line of [
      "api:created:shop!",
      "db:exited:shop api:exited:shop! web:running:bridge",
      "db:exited:shop api:running:bridge!",
      "db:exited:bridge! api:restarting:shop!",
      "db:created:member! api:created:f00!",
      `${many} api:exited:shop!`,
      `api:exited:shop! ${many}`,
    ]
  ) assert.equal((await searchIn(dockerdWith(line)).find(SHOP, undefined))?.name, "api", line);
});

Deno.test("of two containers that start at once none is guessed, unless dockerd tells the name", async () => {
  const lines: LogLine[] = [];
  const search = searchIn(dockerdWith("api:exited:shop! db:exited:shop! x:exited:shop"), lines);
  assert.equal(await search.find(SHOP, undefined), null);
  assert.deepEqual(lines.map(({ fields }) => fields), [{ containers: "api db" }]);
  assert.equal((await search.find(SHOP, "db"))?.name, "db");
});

Deno.test("a fixed address tells apart containers that start at once", async () => {
  const dockerd = dockerdWith("api:exited:shop! db:exited:shop! old:exited:shop");
  for (const { Id, NetworkSettings } of await dockerd.all()) {
    if (Id !== "api") NetworkSettings.Networks.shop.IPAMConfig = { IPv4Address: "10.64.0.9" };
  }
  assert.equal((await searchIn(dockerd).find(SHOP, undefined, "10.64.0.9"))?.name, "db");
  assert.equal(await searchIn(dockerd).find(SHOP, undefined, "10.64.0.8"), null);
});

Deno.test("a dockerd that starts is asked once, and its only restarting container is known", async () => {
  let questions = 0;
  const search = searchIn({ ...dockerdWith(""), all: () => (questions++, never()) });
  for (let turn = 0; turn < 3; turn++) {
    assert.equal((await search.find(SHOP, undefined))?.name, "saved");
  }
  assert.equal(questions, 1);
});

Deno.test("a container on a refused Docker network asks for no name", async () => {
  const search = searchIn(dockerdWith("db:created:blog web:created:shop"), [], ["blog"]);
  assert.deepEqual(firstNames(await search.find(SHOP, "db")), []);
  assert.equal(firstNames(await search.find(SHOP, "web"))[0].name, "web");
});
