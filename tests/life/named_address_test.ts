// needs: root vxlan
import assert from "node:assert/strict";
import type { Attachment } from "../../src/model/mod.ts";
import { AGENT, Cluster, withHosts } from "../lab/cluster/cluster.ts";
import { powerCycle } from "../lab/cluster/power.ts";
import { waitFor } from "../lab/cluster/wait.ts";

Deno.test("a named workload has its address again after a power cut and after a restart", () =>
  withHosts(1, async (lab, hosts) => {
    const { manager: host } = await Cluster.form(hosts);
    await host.createNetwork("shop");
    host.start([AGENT, "exec", "shop", "--name", "web", "--", "sleep", "600"], { output: "null" });
    const ip = await waitFor("web to run", async () => {
      const { items } = await host.socket.get<{ items: Attachment[] }>("/v1/attachments");
      return items[0]?.interfaces[0]?.ip;
    });
    await powerCycle(lab, host);
    await host.restartAgent();
    for (const name of ["client", "web", "other", "web"]) {
      const addresses = await host.must("exec", "shop", "--name", name, "--", "ip", "address");
      assert.equal(addresses.includes(`inet ${ip}/`), name === "web", `${name}: ${addresses}`);
    }
  }));
