// needs: root vxlan nft
import assert from "node:assert/strict";
import { checkEachKindWithDocker } from "../e2e/connections/docker.ts";
import { OUTSIDE, Scene } from "../e2e/connections/scene.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { withRuntimeHosts } from "./runtimes.ts";

Deno.test("the connection log has each kind of connection once, with Docker's containers", () =>
  withRuntimeHosts(3, async (lab, hosts) => {
    const scene = await Scene.make(lab, hosts, "--ipv6");
    const { one, two } = scene;
    await checkEachKindWithDocker(scene);

    // Each of these connects before dockerd has told its address on the bridge, which the next one gets again.
    await scene.change("network create blog", "network update shop --log-connections");
    for (const [name, network] of [["job1", "shop"], ["other", "blog"], ["job2", "shop"]]) {
      const run = `docker run --rm --name ${name} --network ${network} busybox`;
      if (network === "shop") {
        await scene.push(`${name} ${OUTSIDE} 9000/tcp`, { host: one, run }, OUTSIDE, 9000);
      } else await one.sh(`${run} sh -c 'echo | nc ${OUTSIDE} 9000'`);
    }
    await scene.assertLogged();

    // An administrator's saved ruleset must load again.
    await two.sh(
      "nft list table inet agent_connections >/run/saved.nft && unshare -n nft -f /run/saved.nft",
    );

    await one.sh("docker network connect bridge web");
    await waitFor("doctor's warning", async () => {
      assert.match(
        (await one.agent("doctor")).stdout,
        /connections of web on host1 are not in the log of shop/,
      );
      return true;
    }, 40_000);
  }));
