// needs: root vxlan nft rules
import assert from "node:assert/strict";
import { AGENT, withCluster } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { addReplica, addService, leadsTo } from "../../lab/services/replicas.ts";

Deno.test("an added subnet has the names, services, rules and guards of its network", () =>
  withCluster(2, async ({ hosts, hosts: [one, two] }) => {
    await one.createNetwork("shop", { subnet: "10.64.0.0/29", ipv6: true });
    await one.createNetwork("other");
    const old = await one.addWorkload("old", ["shop"], { name: "old" });
    const { ip } = await addService(one, "--port 80");
    for (let left = 3; left > 0; left--) await one.socket.post("/v1/networks/shop/endpoints", {});
    assert.match(
      (await one.agent("doctor")).stdout,
      /5 of 5 addresses on shop[^]*agent network update shop --grow/,
    );
    await assert.rejects(two.addWorkload("late", ["shop"]), /subnet-exhausted[^]*--grow/);

    const { subnet, addedSubnets } = await one.socket.patch("/v1/networks/shop", { grow: true });
    assert.deepEqual([subnet, addedSubnets], ["10.64.0.0/29", ["10.64.2.0/24"]]);
    const added = await addReplica(two, "added");
    assert.equal(added.ip, "10.64.2.2");
    await leadsTo("added", old, ip);
    await leadsTo("added", added, ip);
    assert(await old.reaches(added.attachment.interfaces[0].ip6));
    assert.equal(await added.sh("dig +short @10.64.0.1 old"), `${old.ip}\n`);
    assert.match(
      await old.sh(`dig +short @10.64.0.1 -x ${added.attachment.interfaces[0].ip6}`),
      /^added\./,
    );
    await one.must("trace", "old", "added");

    await one.sh("ip route replace default via 192.0.2.2");
    await assert.rejects(one.sh(`ip route get ${added.ip}`), /No route/);
    assert(!await (await two.addWorkload("stranger", ["other"])).reaches(added.ip));
    await two.must("host", "attach", "shop");
    await waitFor(
      "the host",
      () => two.sh(`ping -c 1 -W 1 ${old.ip} && ping -c 1 -W 1 ${added.ip}`),
    );
    await one.must("rule", "add", "shop", "--from", "old", "--to", "added");
    await one.socket.patch("/v1/networks/shop", { defaultAction: "deny" });
    await waitFor("the rules", async () => !await added.reaches(old.ip));
    assert(await old.reaches(added.ip));
    const allow = async (from) =>
      (await one.agent("rule", "add", "shop", "--from", from, "--to", "old")).stderr;
    assert.match(await allow(subnet), /Add the same rule from 10.64.2.0\/24/);
    await allow(addedSubnets[0]);
    assert.doesNotMatch(
      JSON.stringify(await one.socket.get("/v1/networks/shop/rules")),
      /has grown/,
    );
    await waitFor("the rule for the added subnet", () => added.reaches(old.ip));
    await one.sh(`${AGENT} export | ${AGENT} apply --check -`);
    for (const host of hosts) assert.deepEqual(await host.plan(), []);
  }));
