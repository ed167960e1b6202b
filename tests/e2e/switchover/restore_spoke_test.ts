// needs: root vxlan esp nft by-name
import assert from "node:assert/strict";
import { AGENT, withHosts } from "../../lab/cluster/cluster.ts";
import { powerCycle } from "../../lab/cluster/power.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { Capture } from "../../lab/traffic/capture.ts";

Deno.test("after a restore, a spoke blocks cleartext until an operator encrypts its network, even across an offline boot", () =>
  withHosts(3, async (lab, [manager, till, box]) => {
    await manager.must("init");
    for (const host of [till, box]) {
      const { token } = JSON.parse(
        await manager.must("token", "create", "--site", "shop7", "--spoke", "--json"),
      );
      await host.must("join", manager.address, "--token", token);
    }
    const ids = (await manager.list("nodes")).map(({ id }) => id);
    await manager.createNetwork("pos", { allowedNodes: { ids, labels: {} } });
    const { ip } = await till.addWorkload("till", ["pos"]);
    await box.must("host", "attach", "pos");
    const reaches = async () => / 1 received/.test(await box.sh(`ping -c 1 -W 2 ${ip} || true`));
    const { recoveryKey } = JSON.parse(await manager.must("backup", "/run/nightly", "--json"));
    await manager.must("network", "update", "pos", "--encrypted", "--wait");

    await manager.killAgent();
    await manager.must("leave", "--force");
    const wire = await Capture.start({ host: lab.underlay, device: "underlay", filter: "not tcp" });
    assert.match(
      await manager.sh(
        `AGENT_RECOVERY_KEY=${recoveryKey} ${AGENT} init --restore /run/nightly 2>&1`,
      ),
      /Not encrypted at that revision: pos[^]*undoes all rule changes, bans and host removals/,
    );
    for (const { name } of [till, box]) {
      await waitFor(`${name} to report the network`, async () => {
        const { hostFaults = [] } = await manager.socket.get(`/v1/nodes/${name}`);
        return hostFaults.some(({ code }) => code === "encryption-reverted");
      }, 120_000);
    }
    assert.match((await manager.agent("doctor")).stdout, /agent network update pos --encrypted/);
    assert(!await reaches());

    await manager.sh(
      `nft 'table ip cut { chain in { type filter hook input priority 0; ip saddr ${box.address} reject; }; }'`,
    );
    await powerCycle(lab, box);
    box.startAgent();
    await waitFor("the interface", () => box.sh("ip route show dev ag-pos | grep ."));
    assert(!await reaches());
    await manager.sh("nft delete table ip cut");

    const { encrypted, switchover } = await manager.socket.get("/v1/networks/pos");
    assert.deepEqual([encrypted, switchover], [false, undefined]);
    await manager.must("network", "update", "pos", "--encrypted", "--wait");
    await waitFor("a reply", reaches);
    await wire.end();
    assert.notDeepEqual(await wire.packets("esp"), []);
    assert.deepEqual(await wire.packets("udp dst portrange 19999-28191 and udp[8] = 8"), []);
  }));
