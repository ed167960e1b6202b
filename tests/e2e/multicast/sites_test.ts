// needs: root netns vxlan esp nft by-name
import assert from "node:assert/strict";
import { waitFor } from "../../lab/cluster/wait.ts";
import { withWorldCluster } from "../../lab/sites/world.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import { MARKER } from "../../lab/traffic/frames.ts";
import { Member } from "./member.ts";

const layout = { cloud: { nat: "one-to-one", hosts: 2 }, home: { nat: "masquerade" } } as const;

Deno.test("multicast comes once to each host of each site, and only in ESP", () =>
  withWorldCluster(layout, async (world) => {
    const hosts = ["cloud1", "cloud2", "home1"].map((name) => world.host(name));
    await using internet = await world.watch();
    for (const [name, encrypted] of [["vault", true], ["plain", false]] as const) {
      await world.manager.createNetwork(name, {
        encrypted,
        internal: true,
        ipv6: true,
        multicast: {},
      });
      const workloads = [];
      for (const host of hosts) workloads.push(await host.addWorkload(name, [name]));
      const site = await Capture.start({ host: hosts[1].lab, device: "eth0", filter: "not tcp" });
      for (const group of ["239.1.2.3", "255.255.255.255", "ff02::fb"]) {
        using opened = new DisposableStack();
        const members = workloads.map((workload) => opened.use(new Member(workload, group)));
        for (const [at, sender] of members.entries()) {
          await sender.reachesOnce(members.toSpliced(at, 1), `${MARKER} from ${at}`);
        }
      }
      await site.sees(encrypted ? /ESP/ : /\.19999: /);
      await site.end();
      assert.equal(await site.contains(MARKER), !encrypted);
      // A host passes nothing from a different site on.
      assert(!await site.contains(`${MARKER} from 2`));
    }
    await internet.assertSealed({ atLeast: 24 });
    for (const host of hosts) {
      await waitFor("an empty plan", async () => (await host.plan()).length === 0);
    }
  }));
