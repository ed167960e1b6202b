// needs: root esp nft rules by-name
import assert from "node:assert/strict";
import type { NodeView } from "../../src/protocol/schema/mod.ts";
import type { ClusterHost } from "../lab/cluster/cluster.ts";
import { leaderOf, voters } from "../lab/cluster/managers.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { withInternet } from "./providers.ts";

async function sitesOf(manager: ClusterHost): Promise<string> {
  const nodes = await manager.list<NodeView>("nodes");
  return nodes.map(({ hostname, site = "default" }) => `${hostname}:${site}`).sort().join(" ");
}

Deno.test("three managers without ESP get their own sites, also under a later leader", () =>
  withInternet(async (internet) => {
    const cloud = await internet.provider("198.51.100.0/24");
    const hosts: ClusterHost[] = [];
    for (const number of [1, 2, 3]) {
      const address = `10.128.0.${number + 1}/32`;
      hosts.push(await cloud.server(`host${number}`, { address, gateway: "10.128.0.1" }));
    }
    const [one, two, three] = hosts;
    await cloud.allow("meta l4proto { tcp, udp, icmp }");
    await one.must("init");
    await one.must("settings", "set", "manager-timing=wide-area");
    const { token } = await one.createToken({ role: "manager", uses: 2 });
    for (const host of [two, three]) await host.must("join", one.address, "--token", token);
    await voters(hosts, 3);
    assert.equal(await sitesOf(one), "host1:default host2:default host3:default");

    await one.killAgent();
    await leaderOf([two, three]);
    one.startAgent();
    await waitFor(
      "all hosts to report",
      async () =>
        (await two.list<NodeView>("nodes")).every((node) => node.alive && node.encryption === "ok"),
      120_000,
    );
    const { warnings } = await three.createNetwork("shop", { encrypted: true });
    assert.equal(await sitesOf(one), "host1:default host2:host2 host3:host3", `${warnings}`);
    assert.equal(warnings?.filter((line) => line.includes("now has a site of its own")).length, 2);

    const [web, db, cache] = await Promise.all(
      hosts.map((host) => host.addWorkload(`on-${host.name}`, ["shop"])),
    );
    for (const [from, to] of [[web, db], [db, cache], [cache, web]]) {
      await waitFor(`a path to ${to.ip}`, () => from.reaches(to.ip), 60_000);
    }
  }));
