// needs: root vxlan nft by-name
import assert from "node:assert/strict";
import { Cluster, type ClusterHost, withHosts } from "../../lab/cluster/cluster.ts";
import {
  addReplica,
  addService,
  answerers,
  hasState,
  leadsTo,
} from "../../lab/services/replicas.ts";

const AT_PORT = { port: 8080 };
const ipv6Of = ({ address }: ClusterHost) => `2001:db8::${address.split(".")[3]}`;

Deno.test("the ingress port of a service", (t) =>
  withHosts(4, async (_, hosts) => {
    const [one, two, bystander, outside] = hosts;
    const must = (line: string) => one.must(...line.split(" "));
    const publish = (ports: string) => addService(one, `--port 80 --check http:/healthz ${ports}`);
    for (const host of hosts) {
      await host.sh(
        `sysctl -qw net.ipv6.conf.eth0.disable_ipv6=0; ip address add ${
          ipv6Of(host)
        }/64 dev eth0 nodad`,
      );
    }
    await Cluster.form([one, two, bystander]);
    await one.createNetwork("shop");
    await publish("--publish 8080:80");
    await Promise.all([addReplica(one, "web1"), addReplica(two, "web2")]);
    const [ipv4, ipv6] = [[two.address, bystander.address], [two, bystander].map(ipv6Of)];
    const allLeadTo = async (wanted: string, addresses: readonly string[]) => {
      for (const to of addresses) await leadsTo(wanted, outside, to, AT_PORT);
    };

    await t.step("takes only the families that it names", async () => {
      await allLeadTo("web1 web2", ipv4);
      await allLeadTo("!refused", ipv6);
      await publish("--publish [::]:8080:80");
      await allLeadTo("web1 web2", ipv6);
      await allLeadTo("!refused", ipv4);
      await assert.rejects(
        publish("--port 81 --publish 8080:80 --publish [::]:8080:81"),
        /listed twice/,
      );
    });

    await t.step("takes both on a network with IPv6, and the border judges both", async () => {
      await must("network update shop --ipv6");
      await publish("--publish 8080:80 --publish [::]:8080:80");
      await allLeadTo("web1 web2", [...ipv4, ...ipv6]);
      await must("network update shop --ingress deny");
      for (const to of ipv6) await leadsTo("!timed out", outside, to, { ...AT_PORT, seconds: 1 });
      for (const from of [outside.address, ipv6Of(outside)]) {
        await must(`rule add shop --from outside:${from} --to web`);
      }
      await allLeadTo("web1 web2", [...ipv4, ...ipv6]);
      assert.deepEqual(await two.plan(), []);
      await publish("--publish 8080:80");
      await allLeadTo("!refused", ipv6);
      assert.deepEqual(await two.plan(), []);
      await publish("--publish 8080:80 --publish [::]:8080:80");
      await allLeadTo("web1 web2", ipv6);
    });

    await t.step("prefers a replica that fails its check to a drained one", async () => {
      await must("service drain web2");
      await one.sh("touch /run/web1.ill");
      await hasState(one, "web1", "check-failed");
      assert.match(await must("metrics"), /agent_service_ready_replicas\{.*"web"\} 0/);
      for (const to of ipv4) assert.equal(await answerers(outside, to, AT_PORT), "web1");
      await one.sh("rm /run/web1.ill");
      await must("service drain web2 --undo");
      await allLeadTo("web1 web2", ipv4);
    });

    await t.step("leaves the only manager when that dies", async () => {
      await one.lab.stop();
      await allLeadTo("web2", [two.address, ipv6Of(two)]);
    });
  }));
