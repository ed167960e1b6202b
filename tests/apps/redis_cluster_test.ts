// needs: root vxlan nft rules all-cpus
// uses: redis-image
import assert from "node:assert/strict";
import { waitFor } from "../lab/cluster/wait.ts";
import { importImage } from "./images.ts";
import {
  inProject,
  onEach,
  powerOff,
  powerOn,
  untilWorkloadsAreWell,
  withScene,
  workloadNotices,
  writeToProject,
} from "./scene.ts";

const NUMBERS = [1, 2, 3, 4];
const NAMES = NUMBERS.map((number) => `redis${number}`);

/** @param placeOf gives a member's settings for the network */
function composeFile(placeOf) {
  const member = (number) => ({
    image: "redis:7.0",
    container_name: `redis${number}`,
    command: "redis-server --protected-mode no --appendonly yes --cluster-enabled yes",
    restart: "unless-stopped",
    volumes: [`redis${number}:/data`],
    networks: { cache: placeOf(number) },
  });
  return JSON.stringify({
    services: Object.fromEntries(NUMBERS.map((number) => [`redis${number}`, member(number)])),
    volumes: Object.fromEntries(NAMES.map((name) => [name, {}])),
    networks: { cache: { external: true } },
  });
}

Deno.test("doctor names the members of a Redis Cluster, which survives a power cut with the advised fixed addresses", () =>
  withScene(2, async ({ lab, hosts }) => {
    const [first] = hosts;
    await importImage(hosts, "redis:7.0");
    await inProject(
      first,
      "agent network create cache --subnet 10.64.0.0/24 --ip-range 10.64.0.128/25",
    );
    const start = (host, index) =>
      inProject(
        host,
        `agent docker enable; docker compose up -d ${NAMES[index]} ${NAMES[index + 2]}`,
      );
    const redis = async (command) =>
      (await first.sh(`docker exec redis1 timeout 20 redis-cli ${command}`)).trim();
    /** These keys belong to four different masters. */
    const onKeys = async (command) => {
      const replies = [];
      for (const key of ["a", "b", "c", "d"]) replies.push(await redis(`-c ${command(key)}`));
      return replies.join("");
    };

    writeToProject(hosts, "compose.yaml", composeFile(() => ({})));
    await onEach(hosts, start);
    for (const name of NAMES) await waitFor(name, () => redis(`-h ${name} ping`));
    await redis(`--cluster create ${NAMES.map((name) => `${name}:6379`).join(" ")} --cluster-yes`);
    await waitFor(
      "the cluster",
      async () => await onKeys((key) => `set ${key} ${key}`) === "OKOKOKOK",
    );
    await waitFor("doctor to name the members of both hosts", async () => {
      const notices = await workloadNotices(first);
      assert.match(notices, /reboot of host1, redis1 and redis3 would change .*ipv4_address/);
      assert.match(notices, /reboot of host2, redis2 and redis4 would change /);
      return true;
    });

    // One host at a time, so that the moved members can still find the others.
    const readsAll = () =>
      waitFor("all keys", async () => await onKeys((key) => `get ${key}`) === "abcd");
    writeToProject(
      hosts,
      "compose.yaml",
      composeFile((number) => ({ ipv4_address: `10.64.0.1${number}` })),
    );
    for (const [index, host] of hosts.entries()) {
      await start(host, index);
      for (const name of NAMES) {
        await waitFor(`${name} to know the new addresses`, async () => {
          const nodes = await redis(`-h ${name} cluster nodes`);
          return [index + 1, index + 3].every((number) =>
            name === `redis${number}` || nodes.includes(` 10.64.0.1${number}:`)
          );
        });
      }
      await readsAll();
    }
    await untilWorkloadsAreWell(first);

    await powerOff(lab, hosts);
    await powerOn(lab, hosts);
    await readsAll();
  }));
