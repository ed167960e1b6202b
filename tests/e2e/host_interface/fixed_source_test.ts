// needs: root vxlan nft by-name
import assert from "node:assert/strict";
import { waitFor } from "../../lab/cluster/wait.ts";
import { assertTablesLoad } from "../../lab/cluster/firewalls.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import { answers, attachHost, sendMarker, serveAt, withScene } from "./scene.ts";

const [PREFIX, PARTNER] = ["203.0.113.0/24", "203.0.113.10"];
const [FIRST, STANDBY] = ["198.51.100.7", "198.51.100.8"];

Deno.test("a partner sees only the fixed sources of a route's routers", (t) =>
  withScene({}, async ({ one, two, outside, near, far }) => {
    await outside.sh(`set -e; ip address add ${PARTNER}/32 dev lo
      ip route add ${FIRST} via ${two.address}; ip route add ${STANDBY} via ${one.address}`);
    await serveAt(outside, "partner", 80);
    await two.sh(`ip address add ${FIRST}/32 dev eth0`);
    await one.sh(`ip address add ${STANDBY}/32 dev lo`);
    for (const host of [one, two]) await attachHost(host, "shop");
    const add = (...words) => one.agent("route", "add", "shop", PREFIX, "--via", ...words);
    const allSeenAs = async (address) => {
      for (const one of [near, far]) await answers(one, PARTNER, 80, `partner sees ${address}`);
    };

    await t.step("an address that the router lacks is refused", async () => {
      const { status, stderr } = await add(two.name, "--source", STANDBY, "--force");
      assert.equal(status, 1);
      assert.match(stderr, /host2 does not have the address 198\.51\.100\.8/);
    });

    await t.step("all workloads get the source, and the router needs no route", async () => {
      for (
        const words of [[two.name, "--source", FIRST], [one.name, "--source", STANDBY, "--standby"]]
      ) {
        const { status, stderr } = await add(...words);
        assert.equal(status, 0, stderr);
      }
      await allSeenAs(FIRST);
      await answers(two, PARTNER, 80, `partner sees ${two.address}`);
      await assertTablesLoad(two);
      assert.deepEqual(await two.plan(), []);
    });

    await t.step("the standby takes over when the router loses its address", async () => {
      const wire = await Capture.start({
        host: outside.lab,
        device: "eth0",
        filter: `ip dst host ${PARTNER}`,
      });
      await two.sh(`ip address delete ${FIRST}/32 dev eth0`);
      for (const workload of [near, far]) await sendMarker(workload, PARTNER);
      await allSeenAs(STANDBY);
      await waitFor(
        "doctor",
        async () => /does not have that address/.test((await two.agent("doctor")).stdout),
      );
      await wire.sees(/198\.51\.100\.8\.\d+ > /);
      assert.deepEqual(await wire.stop(`not src host ${FIRST} and not src host ${STANDBY}`), []);
    });

    await t.step("a router that leaves warns, and its standby keeps its own source", async () => {
      const { stderr } = await two.agent("leave");
      assert.match(stderr, /leaves only with 198\.51\.100\.8/);
      await answers(near, PARTNER, 80, `partner sees ${STANDBY}`);
    });
  }));
