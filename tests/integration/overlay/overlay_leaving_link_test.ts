// needs: root vxlan
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { WorkloadLooks } from "../../../src/kernel/networks/workload.ts";
import { overlayTest } from "./overlay_lab.ts";

const RTM_GETROUTE = 26;

overlayTest(
  "a link that leaves a workload while the agent reads it counts as gone",
  1,
  async (lab) => {
    await lab.addWorkload("web");
    const web = lab.workload("web");
    await lab.in(web, "ip link add eth0 type veth");
    await lab.in(web, "ip address add 10.64.0.2/24 dev eth0");
    const host = lab.testHost(1);
    const open = host.openTransport.bind(host);
    host.openTransport = (namespace) => {
      const transport = open(namespace);
      const send = transport.send.bind(transport);
      transport.send = (datagram) => {
        if (datagram[4] === RTM_GETROUTE) execFileSync("ip", ["-n", web, "link", "delete", "eth0"]);
        send(datagram);
      };
      return transport;
    };
    const looks = new WorkloadLooks(host);
    const seen = looks.look(null, { kind: "path", path: `/run/netns/${web}` });
    looks.close();
    assert(seen.kind === "here");
    assert(!seen.workload.links.values().some(({ name }) => name === "eth0"));
  },
);
