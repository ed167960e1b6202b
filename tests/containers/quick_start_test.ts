// needs: root esp nft rules by-name
import "./new_runtimes.ts";
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { prepareHome, stepsOf, typeSteps, WITH_DOCKER } from "../lab/cluster/quick_start.ts";
import { Capture, NEITHER_ESP_NOR_KEYS } from "../lab/traffic/capture.ts";
import { startDocker, withRuntimeHosts } from "./runtimes.ts";

Deno.test("the quick start leads to a reply between two containers, and the wire has only ESP", () =>
  withRuntimeHosts(2, async (_lab, hosts) => {
    for (const host of hosts) {
      await prepareHome(host);
      await startDocker(host);
    }
    const [one, two] = hosts;
    const steps = stepsOf(WITH_DOCKER);
    const firstContainer = steps.findIndex(({ command }) => command.startsWith("docker run"));
    const afterPing = steps.findIndex(({ command }) => command.startsWith("docker exec")) + 1;
    await typeSteps(hosts, steps.slice(0, firstContainer));

    const filter = "ip and not tcp port 7443";
    const wire = await Capture.start({ host: two.lab, device: "eth0", filter });
    await typeSteps(hosts, steps.slice(firstContainer, afterPing));
    // BusyBox's ping fills its payload with a single byte.
    await one.sh(
      `docker exec web ping -c 1 -W 5 -s 1000 -p ${Buffer.from("Z").toString("hex")} db`,
    );
    await wire.sees(/192\.0\.2\.1 > 192\.0\.2\.2: ESP.*length 1\d{3}/);
    await wire.sees(/192\.0\.2\.2 > 192\.0\.2\.1: ESP.*length 1\d{3}/);
    assert.deepEqual(await wire.stop(NEITHER_ESP_NOR_KEYS), []);
    assert(!await wire.contains("Z".repeat(32)), "a container's payload is on the wire");

    await typeSteps(hosts, steps.slice(afterPing));
    for (const host of hosts) {
      assert.equal(await host.sh("ip xfrm state; docker network ls -q --filter driver=agent"), "");
    }
  }));
