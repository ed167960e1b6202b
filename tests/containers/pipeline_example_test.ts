// needs: root esp by-name
// uses: jq
import assert from "node:assert/strict";
import { blocksOf, copyExample } from "../lab/cluster/examples.ts";
import { AGENT } from "../lab/cluster/cluster.ts";
import { startDocker, withRuntimeCluster } from "./runtimes.ts";

const PAGE = "examples/pipeline/README.md";

Deno.test("the example of a pipeline works as it stands, and leaves nothing behind", () =>
  withRuntimeCluster(2, async (cluster) => {
    const [manager, runner] = [cluster.host(1), cluster.host(2)];
    const [onManager, job] = blocksOf(PAGE);
    // Docker's rules and the filter of system calls are slow in the guest.
    await startDocker(runner, "--bridge=none", "--iptables=false", "--seccomp-profile=unconfined");
    await runner.must("docker", "enable");
    const said = await manager.sh(
      `set -e; agent() { ${AGENT} "$@"; }; RUNNER=${runner.name}\n${onManager}`,
    );
    const [login] = said.match(/^agent login .*/m);
    const begin = `${await copyExample(
      runner,
      "pipeline",
    )}export HOME=/run/ci; unset XDG_CONFIG_HOME\n`;
    await runner.sh(begin + login);

    assert.equal(await runner.sh(begin + job), blocksOf(PAGE, "text")[0]);
    assert.deepEqual(await manager.list("networks"), []);
    assert.equal(await runner.sh("docker ps -aq"), "");
    const events = await manager.must("events");
    assert.match(events, /operator ci applied network pr-42: .*encrypted/);
    assert.match(events, /operator ci removed network pr-42/);
  }));
