// needs: root vxlan nft rules
/** The shortest way through `agent trace`, for the usual run. The other files here run by name. */
import assert from "node:assert/strict";
import { withCluster } from "../../lab/cluster/cluster.ts";
import { changing } from "../rules/closed_shop.ts";
import { isBlamed, isHealthy, listen, planted, traceTables } from "./traces.ts";

Deno.test("a trace names a missing rule and a host's firewall, and leaves no table", () =>
  withCluster(2, async ({ hosts }) => {
    const [one, two] = hosts;
    await one.createNetwork("shop", { defaultAction: "deny" });
    await listen(await two.addWorkload("db", ["shop"], { name: "db" }), 5432);
    await one.addWorkload("web", ["shop"], { name: "web" });

    const command = await isBlamed(one, "web db 5432", "rule");
    assert.equal(command, "agent rule add shop --from web --to db --port 5432/tcp");
    await changing(hosts, () => one.must(...command.split(" ").slice(1)));
    await isHealthy(
      one,
      "web db 5432",
      /allowed by "from web to db port 5432\/tcp"/,
      /1450 bytes pass/,
    );

    const rules = "iptables-nft -A INPUT -p udp --dport 53 -j ACCEPT; " +
      "iptables-nft -A INPUT -p udp --dport 19999 -j DROP";
    await planted(two, [rules, "iptables-nft -F INPUT"], async () => {
      const { status, stdout } = await one.agent("trace", "web", "db", "5432");
      assert.equal(status, 5);
      assert.match(stdout, /^✓ host1 +sent to host2 in VXLAN, on UDP port 19999$/m);
      assert.match(
        stdout,
        /^✗ host2 +dropped by the host's firewall: table ip filter, chain INPUT, rule 2$/m,
      );
      assert.match(stdout, /^→ on host2: iptables -t filter -L INPUT -nv --line-numbers\n$/m);
    });
    for (const host of hosts) assert.equal(await traceTables(host), "");
  }));
