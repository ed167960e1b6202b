import assert from "node:assert/strict";
import { IpAddress } from "../../base/mod.ts";
import type { Flow } from "../../lib/netlink/mod.ts";
import type { DesiredGateway } from "./desired.ts";
import { findStale, isEnded } from "./flows.ts";
import { markOf, UPLINK_ADDRESS } from "./names.ts";

const [HOST, CLIENT, GATEWAY] = ["192.0.2.1", "192.0.2.9", `${UPLINK_ADDRESS}`];

function flow(
  from: string,
  to: string,
  destinationPort: number,
  answer = { by: to, to: from },
): Flow {
  return {
    protocol: 17,
    source: IpAddress.parse(from),
    sourcePort: 40_000,
    destination: IpAddress.parse(to),
    destinationPort,
    answeredBy: IpAddress.parse(answer.by),
    answeredByPort: destinationPort,
    answeredTo: IpAddress.parse(answer.to),
    mark: 0,
  };
}

Deno.test("a port that comes or goes ends only its own flows", () => {
  const flows = {
    "to the port, untranslated": flow(CLIENT, HOST, 53),
    "to the port, translated": flow(CLIENT, HOST, 53, { by: GATEWAY, to: CLIENT }),
    "to a different port": flow(CLIENT, HOST, 54),
    "of the host to a server": flow(HOST, CLIENT, 53),
    "of a workload to a server": flow(GATEWAY, CLIENT, 53, { by: CLIENT, to: HOST }),
    "of a workload, untranslated": flow(GATEWAY, CLIENT, 514),
  };
  const ended = (which: Parameters<typeof isEnded>[1]) =>
    Object.entries(flows).filter(([, one]) => isEnded(one, which)).map(([name]) => name);
  assert.deepEqual(ended({ protocol: 17, ports: [53], addresses: [IpAddress.parse(HOST)] }), [
    "to the port, untranslated",
    "of a workload, untranslated",
  ]);
  assert.deepEqual(ended({ protocol: 17, hostPort: 53, target: UPLINK_ADDRESS }), [
    "to the port, translated",
  ]);
});

Deno.test("without the former rules, exactly the flows that contradict the present ones are stale", () => {
  const [WEB, OLD, PEER, STANDBY] = ["10.64.0.2", "10.64.0.3", "192.0.2.2", "192.0.2.3"];
  const ports = ["udp", "tcp"].map((protocol) => ({ protocol, hostPort: 53, hostAddress: null }));
  const desired = {
    workloads: [{ ports: ports.map((port) => ({ ...port, mode: "ingress", ip: WEB, port: 53 })) }],
    forwarded: ports.map((port) => ({ ...port, hosts: [PEER], standby: [STANDBY] })),
    tunnels: [{ way: "plain", local: { identity: HOST }, peers: [{ identity: PEER }] }],
  } as unknown as DesiredGateway;
  const { gateway, host } = findStale(desired, [IpAddress.parse(HOST)]);
  const led = (to: string, by: string, more: Partial<Flow> = {}): Flow => (
    { ...flow(CLIENT, to, 53, { by, to: CLIENT }), ...more }
  );
  const cases = [
    ["to the workload", gateway, led(GATEWAY, WEB), false],
    ["to a former workload", gateway, led(GATEWAY, OLD), true],
    ["the same by TCP", gateway, led(GATEWAY, OLD, { protocol: 6 }), true],
    ["to a former port of the workload", gateway, led(GATEWAY, WEB, { answeredByPort: 54 }), true],
    ["from before the port", gateway, led(GATEWAY, GATEWAY), true],
    ["to the peer", gateway, led(GATEWAY, HOST, { mark: markOf(PEER) }), false],
    ["to a silent peer", gateway, led(GATEWAY, HOST, { mark: markOf(STANDBY) }), true],
    ["TCP to it", gateway, led(GATEWAY, HOST, { mark: markOf(STANDBY), protocol: 6 }), false],
    ["from the peer", gateway, led(PEER, WEB, { mark: markOf(PEER) }), false],
    ["from it to a former workload", gateway, led(PEER, OLD, { mark: markOf(PEER) }), true],
    ["egress", gateway, flow(WEB, CLIENT, 53, { by: CLIENT, to: GATEWAY }), false],
    ["to the gateway", host, led(HOST, GATEWAY), false],
    ["to a closed port", host, led(HOST, GATEWAY, { destinationPort: 54 }), true],
    ["from before the host's rule", host, led(HOST, HOST), true],
    ["translated by Docker", host, led(HOST, "172.17.0.2", { destinationPort: 54 }), false],
    ["of the host itself", host, flow(HOST, CLIENT, 53), false],
  ] as const;
  for (const [name, isStale, one, wanted] of cases) assert.equal(isStale(one), wanted, name);
});
