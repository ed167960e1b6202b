import assert from "node:assert/strict";
import type { AttachmentRequest, Projection } from "../../model/mod.ts";
import type { AttachmentRecord } from "./attachment_store.ts";
import { findPredecessor } from "./held_endpoints.ts";

const PORT = { mode: "host", protocol: "tcp", hostAddress: null, hostPort: 8080, port: 80 };
const PROCESS = { kind: "pid" };

/** Each has one endpoint on `shop`, with the same id. Ordered by id. */
const HELD = [
  { id: "docker", target: { kind: "handover" }, name: "api", aliases: ["api", "backend"] },
  { id: "job", target: PROCESS },
  { id: "netns", target: { kind: "path", path: "/run/netns/a" } },
  { id: "pod", target: { kind: "path", path: "/run/netns/old" }, container: "cni/1" },
  { id: "web", target: PROCESS, name: "web", aliases: ["www", "0123456789ab"], ports: [PORT] },
];

function predecessorOf(request: Partial<AttachmentRequest>): string | undefined {
  const endpoints = HELD.map(({ id, name = null, aliases = [], ports = [] }, at) => (
    { id, name, aliases, ports, ip: `10.64.0.${at + 2}`, mac: "02:00:00:00:00:0a" }
  ));
  const records = HELD.map(({ id, target, container }) => (
    { id, container, workload: { target }, endpoints: [{ endpointId: id, networkId: "n" }] }
  ));
  return findPredecessor(
    { networks: [{ network: "shop" }], ...request },
    records as unknown as AttachmentRecord[],
    { networks: [{ id: "n", name: "shop", endpoints }] } as unknown as Projection,
  )?.id;
}

Deno.test("a workload takes over only an endpoint with exactly its names and ports", () => {
  const web = { name: "web", aliases: ["www"], publish: [{ hostPort: 8080, port: 80 }] };
  const cases: readonly (readonly [Partial<AttachmentRequest>, string | undefined])[] = [
    [web, "web"],
    [{ ...web, aliases: ["ba9876543210", "www"] }, "web"],
    [{ ...web, networks: [{ network: "n", ip: "10.64.0.6", mac: "02:00:00:00:00:0A" }] }, "web"],
    [{ ...web, name: "db" }, undefined],
    [{ ...web, name: undefined }, undefined],
    [{ ...web, aliases: [] }, undefined],
    [{ ...web, aliases: ["www", "admin"] }, undefined],
    [{ ...web, publish: [] }, undefined],
    [{ ...web, publish: [{ hostPort: 8080, port: 81 }] }, undefined],
    [{ ...web, networks: [{ network: "shop", ip: "10.64.0.7" }] }, undefined],
    [{ ...web, networks: [{ network: "bank" }] }, undefined],
    [{ ...web, networks: [{ network: "shop" }, { network: "bank" }] }, undefined],
    [{ name: "api", handover: true }, "docker"],
    [{ name: "web", handover: true }, undefined],
  ];
  for (const [request, id] of cases) {
    assert.equal(predecessorOf(request), id, Deno.inspect(request));
  }
});

Deno.test("a workload without a name is known by its path or its container", () => {
  const cases: readonly (readonly [Partial<AttachmentRequest>, string | undefined])[] = [
    [{ pid: 7 }, "job"],
    [{ netns: "/run/netns/a" }, "netns"],
    [{ netns: "/run/netns/b" }, undefined],
    [{ netns: "/run/netns/new", container: "cni/1" }, "pod"],
    [{ netns: "/run/netns/old", container: "cni/2" }, undefined],
    [{ handover: true, container: "docker/" }, undefined],
  ];
  for (const [request, id] of cases) {
    assert.equal(predecessorOf(request), id, Deno.inspect(request));
  }
});
