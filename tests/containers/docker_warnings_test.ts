// needs: root vxlan by-name
import assert from "node:assert/strict";
import { waitFor } from "../lab/cluster/wait.ts";
import { startDocker, withRuntimeCluster } from "./runtimes.ts";

Deno.test("doctor names a second database, and an alias that other hosts lack", () =>
  withRuntimeCluster(2, async ({ manager, hosts: [, host] }) => {
    await manager.createNetwork("shop");
    await manager.addWorkload("first", ["shop"], { aliases: ["db"] });
    await startDocker(host);
    await host.must("docker", "enable");
    const run = (name, options) =>
      host.sh(`docker run -d --name ${name} --network shop ${options} busybox sleep 600`);
    const said = async () => (await manager.agent("doctor")).stdout.replaceAll(/\s+/g, " ");
    await run("meant", "--network-alias db -v one:/data --label agent.replica=true");
    await run("second", "--network-alias db -v two:/data");
    await run(
      "proxy",
      Array.from({ length: 33 }, (_, at) => `--network-alias s${at + 1}.example`).join(" "),
    );
    await waitFor("both warnings", async () => {
      assert.match(await said(), /second has a volume.* also called db/);
      assert.match(await said(), /cannot resolve proxy as s33.example, and/);
      return true;
    });
    assert.doesNotMatch(await said(), /meant has a volume/);
    await host.must("docker", "enable");
    await manager.must("service", "add", "shop", "db", "--port", "5432");
    await waitFor("the warning to end", async () => !/has a volume/.test(await said()));
  }));
