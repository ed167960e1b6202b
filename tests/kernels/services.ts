import assert from "node:assert/strict";
import type { ClusterHost, Workload } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { Talks } from "../lab/traffic/talks.ts";
import { ip6Of } from "./scene.ts";

/** Number of connections. Each meets the dead replica first with a chance of a half. */
const FLOWS = 24;

/** Asserts that a repeated SYN finds the living one of two replicas on `vault`, and that the last refusal arrives. */
export async function leavesDeadReplica(manager: ClusterHost, client: Workload): Promise<void> {
  const path = "/v1/networks/vault/services";
  const { ip, ip6 } = await manager.socket.post(path, { name: "web", ports: [{ port: 80 }] });
  const add = (name: string) => manager.addWorkload(name, ["vault"], { aliases: ["web"] });
  const [living, dead] = [await add("living"), await add("dead")];
  await waitFor("both replicas to be backends", async () => {
    const map = await client.host.sh(
      "ip netns exec agent_lb_vault nft list map ip6 agent_services network0",
    );
    return [living, dead].every((one) => map.includes(` : ${ip6Of(one)}`));
  });
  await waitFor("an empty plan", async () => (await client.host.plan()).length === 0);
  for (const [virtual, own] of [[ip, living.ip], [ip6, ip6Of(living)]]) {
    // Nothing listens there, so its kernel refuses what it accepts.
    for (const verdict of ["drop", "accept"]) {
      await dead.sh(
        `nft 'flush ruleset; table inet t { chain c { type filter hook input priority 0; tcp dport 80 counter ${verdict}; }; }'`,
      );
      using talks = new Talks();
      const open = () => talks.open(client, living, virtual, 80, { server: { ip: own, port: 80 } });
      await talks.expect({ pass: Array.from({ length: FLOWS }, open) });
      assert.match(await dead.sh("nft list ruleset"), /packets [1-9]/);
    }
    using talks = new Talks();
    const talk = talks.open(client, null, virtual, 80);
    await talks.until("the refusal of both", () => talk.isRefused);
  }
  await manager.socket.delete(`${path}?name=web`);
  for (const replica of [living, dead]) await replica.detach();
}

/** Asserts that the kernel takes the rules for all options of a service, and that connections pass them. */
export async function takesOptions(manager: ClusterHost, client: Workload): Promise<void> {
  const path = "/v1/networks/vault/services";
  const { ip, ip6 } = await manager.socket.post(path, {
    name: "shop",
    ports: [{ port: 80, targetPort: 8080 }, { port: 6000, lastPort: 6100 }],
    published: [{ hostPort: 18080, port: 80 }],
    affinity: "client-ip",
    keepsSource: true,
  });
  const replica = await manager.addWorkload("shop", ["vault"], { aliases: ["shop"] });
  await waitFor(
    "the routing rules",
    () => replica.sh("ip rule | grep 'sport 8080' && ip -6 rule | grep 'sport 8080'"),
  );
  await waitFor(
    "the replica to be a backend",
    () =>
      client.host.sh(
        `ip netns exec agent_lb_vault nft list map ip6 agent_services network0 | grep -F ${
          ip6Of(replica)
        }`,
      ),
  );
  for (const host of [manager, client.host]) {
    await waitFor("an empty plan", async () => (await host.plan()).length === 0);
  }
  using talks = new Talks();
  const pass = [[ip, replica.ip], [ip6, ip6Of(replica)]].flatMap(([virtual, own]) =>
    [[80, 8080], [6050, 6050]].map(([asked, port]) =>
      talks.open(client, replica, virtual, asked, { server: { ip: own, port } })
    )
  );
  await talks.expect({ pass });
  await manager.socket.delete(`${path}?name=shop`);
  await replica.detach();
}
