// needs: root vxlan nft
import assert from "node:assert/strict";
import { withCluster, type Workload } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import {
  addReplica,
  addService,
  answerers,
  leadsTo,
  request,
} from "../../lab/services/replicas.ts";
import { Capture } from "../../lab/traffic/capture.ts";

/** Gives a workload a firewall with this rule. */
function filter(workload: Workload, hook: "input" | "output", rule: string): Promise<string> {
  return workload.sh(
    `nft 'flush ruleset; table inet t { chain c { type filter hook ${hook} priority 0; ${rule}; }; }'`,
  );
}

Deno.test("a connection that meets a dead replica gets a different one, without any agent", (t) =>
  withCluster(2, async ({ hosts: [one, two] }) => {
    await one.must("network", "create", "shop", "--ipv6");
    const { ip, ip6 } = await addService(one, "--port 80");
    const client = await one.addWorkload("client", ["shop"]);
    const replicas = [
      await addReplica(one, "web1"),
      await addReplica(two, "web2"),
      await addReplica(two, "web3"),
    ];
    const [web1, web2, web3] = replicas;
    await leadsTo("web1 web2 web3", client, ip);

    await t.step("a drain waits for a SYN whose repetition will reach the replica", async () => {
      const lone = JSON.parse(
        await one.must(..."service add shop web2 --port 80 --json".split(" ")),
      );
      await leadsTo("web2", client, lone.ip);
      await filter(web2, "input", "tcp dport 80 counter drop");
      const pending = answerers(client, lone.ip, { count: 1, seconds: 30 });
      await waitFor("the SYN", () => web2.sh("nft list ruleset | grep 'packets [1-9]'"));
      const { stderr } = await one.agent("service", "drain", "web2", "--timeout", "1s");
      await web2.sh("nft flush ruleset");
      await one.must("service", "drain", "web2", "--undo");
      assert.equal(await pending, "web2");
      assert.match(stderr, /host1 has 1 open connection/);
    });

    await t.step(
      "a client that waits for a replica which is removed gets a different one",
      async () => {
        const web4 = await addReplica(two, "web4");
        await filter(web4, "input", "tcp dport 80 counter drop");
        const asking = request(client, ip, { count: 3000, pauseMs: 20 });
        await waitFor("SYNs", () => web4.sh("nft list ruleset | grep 'packets [1-9]'"));
        await web4.detach();
        await waitFor("its end", () =>
          one.sh(
            `! ip netns exec agent_lb_shop nft list ruleset | grep -w ${
              web4.attachment.interfaces[0].ip
            }`,
          ));
        await one.sh("touch /run/enough");
        const asked = await asking.finally(() => one.sh("rm /run/enough"));
        assert.deepEqual(asked.filter(({ answer }) => answer.startsWith("!")), []);
      },
    );

    await leadsTo("web1 web2 web3", client, ip);
    await one.killAgent();
    await two.killAgent();
    const inBoth = (wanted: string) =>
      Promise.all([ip, ip6].map(async (to) => assert.equal(await answerers(client, to), wanted)));

    await t.step("a repetition avoids the host that has not answered", async () => {
      for (const one of [web2, web3]) await filter(one, "input", "tcp dport 80 drop");
      const capture = await Capture.start({
        host: two.lab,
        netns: "agent-shop",
        device: "vxlan0",
        filter: "ip and tcp",
      });
      await inBoth("web1");
      const syns = await capture.stop();
      const tried = new Set(syns.map((line) => /\S+ > \S+\.80:/.exec(line)?.[0]));
      assert(tried.size > 0, "some connections have tried that host");
      assert.equal(new Set(tried.values().map((pair) => pair?.split(" ")[0])).size, tried.size);
    });

    await t.step("one replica refuses, and one is silent", async () => {
      await filter(web1, "input", "tcp dport 80 reject with tcp reset");
      await web3.sh("nft flush ruleset");
      await inBoth("web3");
    });

    await t.step("when all refuse, the client gets the refusal", async () => {
      for (const one of replicas) await filter(one, "input", "tcp dport 80 reject with tcp reset");
      await inBoth("!refused");
    });

    await t.step("replicas whose answers come after more than 2 s still connect", async () => {
      for (const one of replicas) {
        await one.sh(`nft 'flush ruleset; table inet t {
          set seen { type inet_service; flags dynamic; }
          set held { type inet_service; flags dynamic, timeout; timeout 2s; }
          chain c { type filter hook output priority 0
            tcp dport != @seen add @seen { tcp dport } add @held { tcp dport }
            tcp dport @held drop; }; }'`);
      }
      assert.doesNotMatch(await answerers(client, ip), /!/);
    });
  }));
