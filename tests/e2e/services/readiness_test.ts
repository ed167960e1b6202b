// needs: root vxlan nft by-name
import assert from "node:assert/strict";
import { Cluster, withHosts } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import {
  addReplica,
  addService,
  answerers,
  hasState,
  leadsTo,
} from "../../lab/services/replicas.ts";

const OPTIONS = "--port 80 --check http:/healthz --publish 8080:80";

Deno.test("checks and drains decide for the virtual IP and for the ingress port alike", (t) =>
  withHosts(4, async (_, [one, two, three, outside]) => {
    await Cluster.form([one, two, three]);
    await one.createNetwork("shop");
    const { ip } = await addService(one, OPTIONS);
    const client = await two.addWorkload("client", ["shop"]);
    const allLeadTo = async (wanted: string) => {
      await leadsTo(wanted, client, ip);
      for (const { address } of [one, two, three]) {
        await leadsTo(wanted, outside, address, { port: 8080 });
      }
    };
    await three.sh("touch /run/web3.ill");
    await addReplica(three, "web3");

    await t.step("a replica that has never passed gets nothing", async () => {
      await hasState(one, "web3", "starting");
      assert.equal(await answerers(client, ip), "!refused");
      await three.sh("rm /run/web3.ill");
      await allLeadTo("web3");
    });

    await t.step(
      "a drain waits for open connections, names them at its deadline, and can be undone",
      async () => {
        const open = client.spawn(
          `bash -c 'exec 3<>/dev/tcp/${ip}/80; touch /run/open; until [ -e /run/go ]; do sleep 0.2; done; echo >&3; cat <&3'`,
        );
        await waitFor("the connection", () => two.sh("ls /run/open"));
        await addReplica(two, "web2");
        await allLeadTo("web2 web3");
        const late = await one.agent("service", "drain", "web3.shop", "--timeout", "2s");
        assert.match(late.stderr, /still in use after 2s: host2 has 1 open connection\./);
        assert.equal(late.status, 1);
        await allLeadTo("web2");
        await two.sh("touch /run/go");
        await open.stderr.cancel();
        assert.match(await new Response(open.stdout).text(), /web3 sees/);
        await one.must("service", "drain", "web3");
        assert.match(await one.must("service", "ls"), /web3 .* host3 +no +drained/);
        await one.must("service", "drain", "web3", "--undo");
        await allLeadTo("web2 web3");
      },
    );

    await t.step(
      "a hung replica is out, also after a restart of its agent, and the doctor says why",
      async () => {
        await three.sh("touch /run/web3.hung");
        await hasState(one, "web3", "check-failed");
        await allLeadTo("web2");
        assert.match(
          (await three.agent("doctor")).stdout,
          /web3.shop on .* is not ready: It fails the check http:80\/healthz/,
        );
        await three.killAgent();
        await three.restartAgent();
        assert.equal(await answerers(client, ip), "web2");
      },
    );

    await t.step(
      "when all fail, those that once passed are used, unless the service forbids that",
      async () => {
        await three.sh("mv /run/web3.hung /run/web3.ill");
        await two.sh("touch /run/web2.ill");
        await leadsTo("web2 web3", client, ip);
        await addService(one, `${OPTIONS} --fail-closed`);
        await allLeadTo("!refused");
      },
    );

    await t.step("hosts tell each other without a leader", async () => {
      await one.killAgent();
      await three.sh("rm /run/web3.ill");
      await leadsTo("web3", client, ip);
      await two.sh("rm /run/web2.ill");
      await three.sh("touch /run/web3.ill");
      await leadsTo("web2", client, ip);
    });
  }));
