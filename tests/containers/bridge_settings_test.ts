// needs: root vxlan nft bridge-nf
import assert from "node:assert/strict";
import { waitFor } from "../lab/cluster/wait.ts";
import { serve, wget } from "./docker_scene.ts";
import { loadBridgeNetfilter } from "./pods.ts";
import { startDocker, withRuntimeCluster } from "./runtimes.ts";

Deno.test("Docker's second interface is no side door on a host that has bridge netfilter off", () =>
  withRuntimeCluster(1, async ({ manager: host }) => {
    loadBridgeNetfilter();
    await startDocker(host);
    for (const name of ["shop", "bank"]) await host.createNetwork(name);
    await host.must("docker", "enable");
    for (const name of ["shop", "bank"]) await serve(host, name, `--network ${name}`);
    const settings = "net.bridge.bridge-nf-call-iptables net.bridge.bridge-nf-call-ip6tables";
    await host.sh(`for name in ${settings}; do sysctl $name=0; done`);
    const [second] = /172\.[\d.]+/.exec(await host.sh("docker exec bank ip -4 -o address"));
    const ask = wget(second);
    await waitFor("the host to reach it", () => host.sh(`curl -sm 2 http://${second}/`));
    assert.notEqual((await host.lab.output(["sh", "-c", `docker exec shop ${ask}`])).status, 0);
    assert.equal((await host.lab.output(["sh", "-c", `docker exec bank ${ask}`])).status, 0);
    assert.equal(await host.sh(`sysctl --values ${settings}`), "0\n0\n");
  }));
