// needs: root vxlan nft rules all-cpus
// uses: redis-image
import assert from "node:assert/strict";
import { blocksOf } from "../lab/cluster/examples.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { importImage } from "./images.ts";
import {
  inProject,
  onEach,
  powerOff,
  powerOn,
  untilWorkloadsAreWell,
  useExample,
  withScene,
} from "./scene.ts";

/** How long a failover may take. Sentinel repeats a tied election after 30 s, and its TILT mode lasts as long. */
const FAILOVER_MS = 120_000;

const container = (service) => `$(docker ps -aqf label=com.docker.compose.service=${service})`;

/** Sends commands over one connection, from the host's Sentinel container. Returns the lines of the replies. */
async function redis(host, options, ...commands) {
  const replies = await host.sh(`printf '%s\\n' ${commands.map((one) => `'${one}'`).join(" ")} |
    docker exec -i ${container("sentinel")} timeout 10 redis-cli ${options}`);
  return replies.trim().split(/\r?\n/);
}

const masterOf = async (host, sentinel = "sentinel") =>
  (await redis(host, `-h ${sentinel} -p 26379`, "sentinel get-master-addr-by-name main"))[0];

Deno.test("the example of Redis Sentinel", (t) =>
  withScene(3, async ({ lab, hosts }) => {
    const [create, start, ask] = blocksOf("examples/redis-sentinel/README.md");
    await importImage(hosts, "redis:7.0");
    await useExample(hosts, "redis-sentinel");
    await inProject(hosts[0], create);
    await onEach(hosts, (host) => inProject(host, `PASSWORD=4711 FIRST_HOST=host1\n${start}`));

    const written = [];
    /** Waits until the Sentinels of these hosts agree, all their servers have a new key, and no earlier key is lost. Returns the master's host. */
    const writeOn = async (running, key) => {
      const master = await waitFor(`${running.length} servers to have "${key}"`, async () => {
        const names = await onEach(running, (host) => masterOf(host, "localhost"));
        assert.equal(new Set(names).size, 1, `${names}`);
        const replicas = running.length - 1;
        const replies = await redis(
          running[0],
          `-h ${await masterOf(running[0])}`,
          `set ${key} 1`,
          `wait ${replicas} 2000`,
        );
        assert.deepEqual(replies, ["OK", `${replicas}`]);
        for (const host of running) {
          const [status] = (await redis(host, "-p 26379", "info sentinel")).slice(-1);
          assert.match(status, /status=ok,.*slaves=2,sentinels=3$/);
        }
        return running.find(({ name }) => `redis-${name}` === names[0]);
      }, FAILOVER_MS);
      written.push(key);
      for (const host of running) {
        const found = await redis(host, `-h redis-${host.name}`, `exists ${written.join(" ")}`);
        assert.deepEqual(found, [`${written.length}`]);
      }
      return master;
    };

    let master = await writeOn(hosts, "formed");
    assert.equal(await inProject(hosts[2], ask), `redis-${master.name}\n6379`);

    await t.step(
      "a replica takes over from a lost host, which comes back as a replica",
      async () => {
        const lost = master;
        await powerOff(lab, [lost]);
        await writeOn(hosts.filter((host) => host !== lost), "lost");
        await powerOn(lab, [lost]);
        master = await writeOn(hosts, "back");
      },
    );

    await t.step("the data and the roles survive a power cut of all hosts", async () => {
      await powerOff(lab, hosts);
      await powerOn(lab, hosts);
      master = await writeOn(hosts, "booted");
      await untilWorkloadsAreWell(hosts[0]);
    });

    await t.step(
      "a replica takes over from a stopped container, whose name has no address",
      async () => {
        await master.sh(`docker stop ${container("redis")}`);
        await writeOn(hosts.filter((host) => host !== master), "stopped");
      },
    );
  }));
