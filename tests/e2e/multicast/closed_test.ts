// needs: root netns vxlan nft rules by-name
import assert from "node:assert/strict";
import { withCluster } from "../../lab/cluster/cluster.ts";
import { Member } from "./member.ts";

Deno.test("on a closed network, multicast passes only with a rule to its group", () =>
  withCluster(2, async (cluster) => {
    const [one, two] = [cluster.host(1), cluster.host(2)];
    await one.createNetwork("lab", { ipv6: true, multicast: {}, defaultAction: "deny" });
    const a = await one.addWorkload("a", ["lab"], { name: "a" });
    const b = await one.addWorkload("b", ["lab"], { name: "b" });
    const c = await two.addWorkload("c", ["lab"], { name: "c" });
    for (
      const [group, bits] of [["239.1.2.3", 32], ["255.255.255.255", 32], [
        "ff05::1:3",
        128,
      ]] as const
    ) {
      using sender = new Member(a, group), near = new Member(b, group), far = new Member(c, group);
      sender.send("early");
      await one.must(
        "rule",
        "add",
        "lab",
        "--from",
        "a",
        "--to",
        `${group}/${bits}`,
        "--port",
        "5007/udp",
      );
      near.send("unruly");
      await sender.reachesOnce([near, far]);
      // In fragments, which connection tracking puts together.
      await sender.reachesOnce([near, far], "large".repeat(800));
      const heard = [
        near.count("early"),
        far.count("early"),
        sender.count("unruly"),
        far.count("unruly"),
      ];
      assert.deepEqual(heard, [0, 0, 0, 0], group);
    }
  }));
