// needs: root vxlan nft by-name
import assert from "node:assert/strict";
import { withCluster, Workload } from "../../lab/cluster/cluster.ts";
import { addReplica, addService, answers, leadsTo, listen } from "../../lab/services/replicas.ts";

Deno.test("attached hosts and routed LANs use services, and a machine of a LAN can be one", () =>
  withCluster(2, async ({ hosts: [one, two] }) => {
    const must = (line: string) => one.must(...line.split(" "));
    await must("network create shop");
    const { ip } = await addService(one, "--port 80 --check tcp");
    const replicas = [await addReplica(one, "web1"), await addReplica(two, "web2")];
    await two.sh(
      `set -e; ip netns add printer; ip link add lan0 up type veth peer name eth0 netns printer
      ip address add 192.168.7.1/24 dev lan0; ip -n printer address add 192.168.7.20/24 dev eth0
      ip -n printer link set eth0 up; ip -n printer route add 10.64.0.0/24 via 192.168.7.1`,
    );
    const printer = new Workload(two, "printer", null);
    await two.must("host", "attach", "shop");
    await leadsTo("web1 web2", two, ip);

    await must("route add shop 192.168.7.0/24 --via host2");
    await leadsTo("web1 web2", printer, ip);
    assert.deepEqual(await answers(printer, ip), [
      "web1 sees 192.168.7.20",
      "web2 sees 192.168.7.20",
    ]);

    await listen(printer);
    const service = JSON.parse(
      await must("service add shop printer --port 80 --address 192.168.7.20 --json"),
    );
    for (const client of replicas) {
      for (const to of [service.ip, "192.168.7.20"]) await leadsTo("printer", client, to);
    }
  }));
