// needs: root esp nft rules by-name
import assert from "node:assert/strict";
import { addReplica, addService, answerers, leadsTo } from "../../lab/services/replicas.ts";
import { withWorldCluster } from "../../lab/sites/world.ts";
import { Capture, CARRIED_ESP } from "../../lab/traffic/capture.ts";

Deno.test("a service of a closed, encrypted network spans sites, and nothing of it is in the clear", () =>
  withWorldCluster({ cloud: { nat: "one-to-one" }, home: { nat: "masquerade" } }, async (world) => {
    const [cloud, home] = [world.host("cloud1"), world.host("home1")];
    await cloud.createNetwork("shop", { encrypted: true, ipv6: true, defaultAction: "deny" });
    await cloud.must(..."rule add shop --from client --to web".split(" "));
    const options = "--port 80 --port 53/udp --publish 8080:80";
    const { ip, ip6 } = await addService(cloud, options);
    const client = await home.addWorkload("client", ["shop"], { name: "client" });
    await addReplica(cloud, "far");
    const cable = await Capture.start({ host: home.lab, device: "eth0" });
    await leadsTo("far", home, home.address, { port: 8080, count: 5 });
    const near = await addReplica(home, "near");
    for (const to of [ip, ip6]) {
      await leadsTo("far near", client, to);
      await leadsTo("far near", client, to, { udp: true, port: 53, bytes: 4000, pauseMs: 20 });
    }
    await addService(cloud, `${options} --prefer site`);
    await leadsTo("near", client, ip);
    await near.sh(
      "nft 'table ip t { chain c { type filter hook input priority 0; tcp dport 80 drop; }; }'",
    );
    assert.equal(await answerers(client, ip), "far");
    assert.notDeepEqual(await cable.stop(CARRIED_ESP), []);
    for (const text of ["GET / HTTP", "far sees"]) assert.equal(await cable.contains(text), false);
  }));
