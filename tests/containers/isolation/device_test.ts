// needs: root vxlan nft wireguard by-name
import { withHosts } from "../../lab/cluster/cluster.ts";
import { Laptop } from "../../lab/sites/laptop.ts";
import { asNamespace, type Attach, describe, foundCluster, setStage } from "./stage.ts";
import { runRow } from "./table.ts";

Deno.test("each claim about a workload holds for devices", (t) =>
  withHosts(2, async (lab, [host, outside]) => {
    await foundCluster(host, outside);
    await host.must("device", "enable", "acme", "--node", host.name, "--public", host.address);
    let last = 10;
    const asDevice: Attach = async (name, network) => {
      const address = `192.0.2.${last++}/24`;
      const laptop = await Laptop.start(lab, name, { address, nameServer: outside.address });
      const file = await host.must("device", "add", network, name, "--output", "-");
      // A wide file, so that only the cluster can be what stops a packet.
      await laptop.connect(file.replace(/^AllowedIPs = .*/m, "AllowedIPs = 10.0.0.0/8"));
      const { interfaces, ...member } = await describe({
        name,
        netns: laptop.netns,
        point: { host: laptop.lab, device: "any" },
        sh: (script) => laptop.lab.exec("sh", "-ec", script),
      });
      // Its own LAN is no part of the cluster.
      const tunnel = interfaces.filter(({ mac }) => mac === null);
      return { ...member, interfaces: tunnel, nameServer: "10.64.0.1" };
    };
    await runRow(t, "device", await setStage(host, outside, asDevice, asNamespace(host)));
  }));
