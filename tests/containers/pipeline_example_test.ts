// needs: root esp nft rules by-name
// uses: jq
import assert from "node:assert/strict";
import { blocksOf, copyExample } from "../lab/cluster/examples.ts";
import { AGENT } from "../lab/cluster/cluster.ts";
import { startDocker, withRuntimeCluster } from "./runtimes.ts";

const PAGE = "examples/pipeline/README.md";
/** Wraps `docker`, because compiling the filter of system calls is slow in the guest. */
const WITHOUT_SECCOMP = `docker=$(command -v docker)
cat >/run/bin/docker <<END && chmod +x /run/bin/docker
#!/bin/sh
[ "\\$1" != run ] || { shift; set -- run --security-opt seccomp=unconfined "\\$@"; }
exec $docker "\\$@"
END`;

Deno.test("the example of a pipeline works as it stands after a killed job, and leaves nothing behind", () =>
  withRuntimeCluster(2, async (cluster) => {
    const [manager, runner] = [cluster.host(1), cluster.host(2)];
    const [onManager, job] = blocksOf(PAGE);
    // Docker's rules take many processes, and its own bridge is not needed.
    await startDocker(runner, "--bridge=none", "--iptables=false");
    await runner.must("docker", "enable");
    const said = await manager.sh(
      `set -e; agent() { ${AGENT} "$@"; }; RUNNER=${runner.name}\n${onManager}`,
    );
    const [login] = said.match(/^agent login .*/m);
    const inExample = await copyExample(runner, "pipeline");
    const begin = `${inExample}export HOME=/run/ci; unset XDG_CONFIG_HOME\n`;
    await runner.sh(WITHOUT_SECCOMP);
    await runner.sh(begin + login);
    // What a killed job leaves on another runner.
    await manager.createNetwork("pr-42");
    await manager.addWorkload("old", ["pr-42"], { aliases: ["web"] });

    assert.equal(await runner.sh(begin + job), blocksOf(PAGE, "text")[0]);
    assert.deepEqual(await manager.list("networks"), []);
    assert.equal(await runner.sh("docker ps -aq"), "");
    const events = await manager.must("events");
    assert.match(events, /operator ci applied network pr-42: .*encrypted/);
    assert.match(events, /operator ci removed network pr-42/);
  }));
