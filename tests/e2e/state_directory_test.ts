// needs: root vxlan by-name
import assert from "node:assert/strict";
import { AGENT, STATE_DIR, withHosts } from "../lab/cluster/cluster.ts";

Deno.test("a state directory in memory is reported, and found only by a link that root owns", () =>
  withHosts(1, async (_lab, [host]) => {
    await host.sh(`mkdir -m 700 /run/state && ln -s ${STATE_DIR}/runtime /run/state/runtime`);
    const said = await host.sh(`${AGENT} init --state-dir /run/state 2>&1`);
    assert.match(said, /Warning: \/run\/state is in memory/);
    assert.match((await host.agent("doctor")).stdout, /may not survive a reboot/);

    const link = `${STATE_DIR}/state-dir`;
    await host.sh(`chown -h 1 ${link}`);
    assert.match((await host.agent("leave", "--force")).stderr, /refusing to follow/i);
    await host.sh(`chown -h 0 ${link}`);
    await host.must("leave", "--force");
    await host.sh(`test ! -e /run/state/node.json && test ! -L ${link}`);
  }));
