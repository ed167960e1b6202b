import assert from "node:assert/strict";
import type { NftKey } from "../../lib/netlink/mod.ts";
import type { PublishedPort } from "../../model/mod.ts";
import type { GatewayWorkload } from "./desired.ts";
import {
  BUCKETS,
  forwardedElements,
  ingressElements,
  OTHER_HOST,
  publishedElements,
} from "./port_maps.ts";

function workload(ip: string, mode: PublishedPort["mode"], hostPort: number): GatewayWorkload {
  const id = `workload${ip}`;
  const port = { mode, protocol: "tcp", hostAddress: null, hostPort, port: 80 } as const;
  return {
    id,
    target: { kind: "path", path: `/run/netns/${ip}` },
    addresses: [ip],
    hasWayOut: false,
    ports: [{ ...port, endpointId: id, ip }],
  };
}

Deno.test("the targets of a port of every host share its buckets equally", () => {
  const workloads = [
    workload("10.64.0.2", "ingress", 8080),
    workload("10.64.0.3", "ingress", 8080),
    workload("10.64.0.4", "host", 9000),
  ];
  const hosts = ["192.0.2.1", "192.0.2.1", "192.0.2.2"];
  const forwarded = [
    { protocol: "tcp", hostAddress: null, hostPort: 8080, hosts, standby: ["192.0.2.3"] } as const,
  ];
  const shares = (elements: readonly NftKey[]) =>
    [...Map.groupBy(elements, (element) => element.toSpliced(2, 1).join(" "))].map((
      [target, { length }],
    ) => [target, length]);
  // The other 24 buckets are those of the two workloads of this host.
  const elements = forwardedElements({ workloads, forwarded }, new Set(hosts));
  const peerOf = new Map(elements.map(([, , bucket, mark]) => [bucket, mark]));
  for (let bucket = 0; bucket < BUCKETS; bucket++) {
    assert.notEqual(peerOf.get(bucket | OTHER_HOST), peerOf.get(bucket));
  }
  assert.deepEqual(shares(elements.filter(([, , bucket]) => bucket < BUCKETS)), [[
    `6 8080 ${0xc0000201}`,
    24,
  ], [`6 8080 ${0xc0000202}`, 12]]);
  assert.deepEqual(shares(ingressElements(workloads)), [["6 8080 10.64.0.2 80", 30], [
    "6 8080 10.64.0.3 80",
    30,
  ]]);
  assert.deepEqual(publishedElements(workloads).map((element) => element.join(" ")), [
    "6 9000 10.64.0.4 80",
  ]);
});
