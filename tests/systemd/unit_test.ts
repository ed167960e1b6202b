// needs: root netns vxlan nft by-name
import assert from "node:assert/strict";
import { withSystemdLab } from "../lab/systemd/lab.ts";
import { USES, withDropIn } from "../lab/systemd/unit.ts";

Deno.test("the agent's unit", (t) =>
  withSystemdLab(async (lab) => {
    const host = await lab.addHost(1);
    // A port that needs a capability.
    await host.sh(`./agent install; agent init --advertise ${host.address}:443
      agent network create shop; agent network create other; agent netns add web shop`);
    const works = async () => (await host.output(USES)).status === 0;

    await t.step(
      "a workload on two networks forwards no packets, although its host does",
      async () => {
        await host.sh("sysctl net.ipv4.ip_forward=1");
        const setting = "sysctl --values net.ipv4.ip_forward";
        assert.equal(await host.sh(`agent exec shop --network other -- ${setting}`), "0\n");
      },
    );

    await t.step("each capability of the unit is needed", async () => {
      await host.sh(USES);
      const capabilities = (await host.property("agent", "CapabilityBoundingSet")).split(" ");
      assert(capabilities.includes("cap_net_admin"));
      const needless = [];
      for (const capability of capabilities) {
        await withDropIn(host, `[Service]\nCapabilityBoundingSet=~${capability}\n`, async () => {
          if (await works()) needless.push(capability);
        });
      }
      assert.deepEqual(needless, []);
    });

    await t.step("the drop-in of docs/start/install.md lifts the unit's filters", async () => {
      assert(await host.isAgentFiltered());
      const page = Deno.readTextFileSync(new URL("../../docs/start/install.md", import.meta.url));
      const [dropIn] = /^\[Service\]\n[^`]+/m.exec(page);
      await withDropIn(host, dropIn, async () => {
        await host.sh("systemctl restart agent");
        assert.equal(await host.isAgentFiltered(), false);
      });
    });
  }));
