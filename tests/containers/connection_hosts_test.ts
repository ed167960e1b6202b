// needs: root vxlan nft by-name
import assert from "node:assert/strict";
import { Scene, serving } from "../e2e/connections/scene.ts";
import { startDocker, withRuntimeHosts } from "./runtimes.ts";

Deno.test("the connection log has a host's own connections, its workloads and its absence", () =>
  withRuntimeHosts(3, async (lab, hosts) => {
    const scene = await Scene.make(lab, hosts, "--log-connections");
    const { one, two } = scene;
    await startDocker(two);
    await two.must("docker", "enable");
    await two.sh(
      `docker run -d --name db --network shop -p 5432:5432 busybox sh -c '${serving(5432)}'`,
    );
    await scene.listening(two, "docker exec db", [5432]);
    const batch = await scene.add(one, "batch", "-p 8080:80", [80]);
    await scene.push("batch db 5432/tcp", batch, await scene.ipOf("db"), 5432);
    await scene.push(`${two.address} db 5432/tcp`, { host: two }, two.address, 5432, 2);
    await scene.push(`${one.address} db 5432/tcp`, { host: one }, two.address, 5432);
    await scene.push(`${one.address} batch 80/tcp`, { host: one }, one.address, 8080);
    await scene.assertLogged();

    const hostsOf = async (...filter) =>
      (await scene.search("--since", "1h", "--port", "tcp", ...filter)).items
        .map(({ key, from, to }) => `${key} ${from.hosts} ${to.hosts}`);
    assert.deepEqual(await hostsOf("--from", "host:host1"), ["batch db 5432/tcp host1 host2"]);
    assert.deepEqual(await hostsOf("--from", "host:host2"), []);
    assert.match(
      (await scene.search("--to", "batsh")).warnings.join(),
      /Did you mean batch\?/,
    );

    await one.must("node", "rm", "host2");
    const removed = new Date().toISOString();
    await two.agent("leave", "--force");
    const left = new Date().toISOString();
    const { token } = await one.createToken({ role: "worker" });
    await two.must("join", one.address, "--token", token);
    await two.ready();
    const { gaps } = await scene.assertLogged();
    assert.deepEqual(gaps.map(({ host, reason }) => `${host} ${reason}`), ["host2 rejoin"]);
    assert.ok(gaps[0].from <= removed && gaps[0].to >= left, JSON.stringify(gaps));
    assert.equal((await hostsOf("--to", "host:host2")).length, 3);
  }));
