// needs: root vxlan nft rules by-name
import assert from "node:assert/strict";
import { withCluster } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import {
  addReplica,
  addService,
  answerers,
  answers,
  leadsTo,
} from "../../lab/services/replicas.ts";

const UDP = { udp: true, port: 53 };

Deno.test("a service has one address that outlasts its replicas", (t) =>
  withCluster(2, async ({ hosts: [one, two] }) => {
    const must = (line: string) => one.must(...line.split(" "));
    await must("network create shop --ipv6");
    const client = await one.addWorkload("client", ["shop"], { name: "client" });
    const kernel = () =>
      one.sh(
        "ls /run/netns | grep agent; ip netns exec agent-shop sh -c 'nft list tables; ls /sys/class/net'",
      );
    const before = await kernel();
    const { ip, ip6 } = await addService(one, "--port 80 --port 53/udp");
    const dig = async (query: string) =>
      (await client.sh(`dig +short @10.64.0.1 ${query} | sort | xargs`)).trim();
    const flow = { ...UDP, count: 1, sourcePort: 5000 };

    await t.step("without a replica, the name resolves and clients are refused", async () => {
      for (const to of [ip, ip6]) {
        for (const how of [{}, flow]) await leadsTo("!refused", client, to, how);
      }
      assert.deepEqual([await dig("web"), await dig("AAAA web.shop")], ["10.64.0.254", ip6]);
    });

    const web2 = await addReplica(two, "web2");
    await t.step("a UDP flow that was refused finds the first replica", async () => {
      for (const to of [ip, ip6]) await leadsTo("web2", client, to, flow);
    });

    const web1 = await addReplica(one, "web1");
    const carriesAll = async (wanted: string) => {
      for (const to of [ip, ip6]) {
        for (const how of [{}, UDP, { ...UDP, bytes: 4000, pauseMs: 5 }]) {
          await leadsTo(wanted, client, to, how);
        }
      }
    };
    await t.step(
      "both families, TCP, UDP and fragments reach all replicas, which see the client",
      async () => {
        await carriesAll("web1 web2");
        assert.deepEqual(await answers(client, ip), [
          `web1 sees ${client.ip}`,
          `web2 sees ${client.ip}`,
        ]);
        assert.equal(await answerers(client, ip, { port: 81 }), "!refused");
        assert.equal(await dig("tasks.web"), `${web2.ip} ${web1.ip}`);
      },
    );

    await t.step(
      "a replica's own address works, also from a port that has just used the virtual IP",
      async () => {
        for (const how of [{ count: 1, sourcePort: 6000 }, { ...flow, bytes: 4000 }]) {
          assert.match(await answerers(client, ip, how), /^web/);
          for (const { name, ip } of [web1, web2]) {
            assert.equal(await answerers(client, ip, how), name);
          }
        }
      },
    );

    await t.step("a replica calls its own service", async () => {
      assert.deepEqual(await answers(web1, ip), [`web1 sees ${ip}`, `web2 sees ${web1.ip}`]);
      assert.equal(await answerers(web1, ip6), "web1 web2");
    });

    await t.step("it goes on without the agent, and a restart finds nothing to do", async () => {
      await one.killAgent();
      assert.equal(await answerers(client, ip), "web1 web2");
      await one.restartAgent();
      assert.deepEqual(await one.plan(), []);
    });

    await t.step("changes by hand are undone", async () => {
      for (
        const damage of [
          "netns exec agent_lb_shop nft flush ruleset",
          "-n agent-shop link del lbback",
          "netns del agent_lb_shop",
        ]
      ) {
        await one.sh(`ip ${damage}`);
        await waitFor("the repair", async () => (await kernel()).includes("agent_lb_shop"));
        await leadsTo("web1 web2", client, ip);
      }
    });

    await t.step("rules judge the replica that was chosen", async () => {
      await must("network update shop --default deny");
      for (const to of [ip, web1.ip]) await leadsTo("!timed out", client, to, { seconds: 1 });
      await must("rule add shop --from client --to web1");
      await leadsTo("!timed out web1", client, ip, { ...UDP, seconds: 1 });
      assert.equal(await answerers(client, web1.ip), "web1");
      await must("rule add shop --from client --to web");
      await carriesAll("web1 web2");
      await must("network update shop --default allow");
    });

    await t.step(
      "a preferred replica gets all, and a UDP flow leaves one that has gone",
      async () => {
        await addService(one, "--port 80 --port 53/udp --prefer host");
        await leadsTo("web1", client, ip);
        await leadsTo("web1", client, ip, { ...flow, sourcePort: 5001 });
        await web1.detach();
        await leadsTo("web2", client, ip, { ...flow, sourcePort: 5001 });
      },
    );

    await t.step("a UDP flow follows a port that comes, changes its target, and goes", async () => {
      for (
        const [ports, answer] of [
          ["--port 53/udp", "!refused"],
          ["--port 53/udp --port 5353:53/udp", "web2"],
          ["--port 53/udp --port 5353:54/udp", "!refused"],
          ["--port 5353:53/udp", "web2"],
          ["--port 81", "!refused"],
        ]
      ) {
        await addService(one, `--port 80 ${ports}`);
        for (const from of [client, web2]) {
          for (const to of [ip, ip6]) await leadsTo(answer, from, to, { ...flow, port: 5353 });
        }
      }
    });

    await t.step("its removal leaves nothing in the kernel", async () => {
      await must("service rm shop web");
      await waitFor("the kernel as before", async () => await kernel() === before);
      assert.equal(await dig("web"), web2.ip);
      assert.equal(await answerers(client, web2.ip), "web2");
    });
  }));
