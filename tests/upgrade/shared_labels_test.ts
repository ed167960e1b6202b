// needs: root vxlan nft by-name
// uses: 34d4bf0b
/** A network that shares labels, in a cluster with a worker of 0.8.0. */
import assert from "node:assert/strict";
import { withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { releasedProgram } from "./rolling.ts";

const OLD = await releasedProgram("34d4bf0b");

Deno.test("a worker of 0.8.0 keeps a network that shares labels, and is reported", () =>
  withHosts(2, async (_, [manager, old]) => {
    const run = (line) => manager.must(...line.split(" "));
    await manager.must("init");
    const { token } = await manager.createToken();
    await old.lab.exec(OLD, "join", manager.address, "--token", token);
    await run("network create proxy --share-labels traefik");
    const near = await manager.addWorkload("near", ["proxy"]);
    await old.lab.exec(OLD, "netns", "add", "far", "proxy", "--name", "far");
    await waitFor(
      "the old worker to reach the manager",
      () => old.sh(`ip netns exec far ping -c1 -W1 ${near.ip}`),
    );
    assert.equal(
      await manager.sh(
        "curl -fsS --unix-socket /run/agent/discovery/proxy/docker.sock http://docker/containers/json",
      ),
      "[]",
    );
    assert.doesNotMatch(await old.sh("cat /run/agent/projection.json"), /"listings"/);
    assert.match(
      (await manager.agent("doctor")).stdout.replace(/\s+/g, " "),
      /Proxies on proxy do not see the containers on host2/,
    );
  }));
