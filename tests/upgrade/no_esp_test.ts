// needs: root vxlan esp nft by-name
// uses: 75097bd5
/** Joins where ESP is dropped, with 0.7.0 on one side. That release neither sends nor answers ESP probes. */
import assert from "node:assert/strict";
import { AGENT, type ClusterHost, withHosts } from "../lab/cluster/cluster.ts";
import { releasedProgram } from "./rolling.ts";

const OLD = await releasedProgram("75097bd5");
const DROP_ESP =
  "nft 'table ip wall { chain in { type filter hook input priority 0; ip protocol esp drop; }; }'";

async function join(manager: ClusterHost, host: ClusterHost, program: string): Promise<void> {
  await host.sh(DROP_ESP);
  const { token } = await manager.createToken();
  await host.lab.exec(program, "join", manager.address, "--token", token);
}

async function sitesOf(manager: ClusterHost): Promise<string> {
  const nodes = await manager.list("nodes");
  return nodes.map(({ hostname, site = "default" }) => `${hostname}:${site}`).sort().join(" ");
}

Deno.test("a host of 0.7.0 shares the leader's site, and does not keep a newer host from its own", () =>
  withHosts(3, async (_, [one, two, three]) => {
    await one.must("init");
    await join(one, two, OLD);
    assert.equal((await one.createNetwork("shop", { encrypted: true })).warnings, undefined);
    await two.addWorkload("db", ["shop"]);
    await join(one, three, AGENT);
    assert.equal(await sitesOf(one), "host1:default host2:default host3:host3");
  }));

Deno.test("a leader of 0.7.0 places a newer host as before", () =>
  withHosts(2, async (_, [one, two]) => {
    await one.lab.exec(OLD, "init");
    await one.must("network", "create", "shop", "--encrypted");
    await join(one, two, AGENT);
    assert.equal(await sitesOf(one), "host1:default host2:default");
  }));
