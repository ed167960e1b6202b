import assert from "node:assert/strict";
import { IpAddress } from "../../base/mod.ts";
import { familyOf } from "./families/family.ts";
import { findStale } from "./flows.ts";
import { ingressElements, PROTOCOLS } from "./port_maps.ts";

const [READY, STANDBY] = ["10.64.0.2", "10.64.0.3"];

function gatewayWith(
  protocol: "tcp" | "udp",
  ips: readonly string[],
  hosts: readonly string[] = [],
) {
  const port = { mode: "ingress", protocol, hostAddress: null, hostPort: 8080, port: 80 };
  const workloads = ips.map((ip) => ({
    id: ip,
    addresses: [ip],
    ports: [{ ...port, ip, ...(ip === STANDBY && { isStandby: true }) }],
  }));
  return { workloads, forwarded: [{ ...port, hosts, standby: [] }], tunnels: [] };
}

function keepsFlow(...args: Parameters<typeof gatewayWith>): boolean {
  const client = IpAddress.parse("192.0.2.9");
  return !findStale(gatewayWith(...args), []).gateway({
    protocol: PROTOCOLS[args[0]],
    source: client,
    sourcePort: 4000,
    destination: familyOf(client).uplink.address,
    destinationPort: 8080,
    answeredBy: IpAddress.parse(STANDBY),
    answeredByPort: 80,
    answeredTo: client,
    mark: 0,
  });
}

Deno.test("a workload that is not ready gets no new connections, and keeps those of TCP", () => {
  const elements = ingressElements(gatewayWith("tcp", [READY, STANDBY]).workloads);
  assert.deepEqual(new Set(elements.map((element) => `${element[3]}`)), new Set([READY]));
  assert(keepsFlow("tcp", [READY, STANDBY]));
});

Deno.test("its UDP flows stay only if there is no other target", () => {
  assert(keepsFlow("udp", [STANDBY]));
  assert(!keepsFlow("udp", [READY, STANDBY]));
  assert(!keepsFlow("udp", [STANDBY], ["192.0.2.2"]));
});
