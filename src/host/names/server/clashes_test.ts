import assert from "node:assert/strict";
import { HandClock } from "../../../base/testing/clock.ts";
import { nameFaults } from "../name_faults.ts";
import { endpointOf, idOf, localOf, networkOf, projectionOf } from "../testing/messages.ts";
import { NameServer } from "./name_server.ts";

const ACME = ["acme-web-1", "acme-api-1"];
const ZETA = ["zeta-web-1", "zeta-api-1"];

const aliasOf = (container: string) => container.split("-")[1];

/**
 * The faults of a host with these Compose containers, by network. A second replica runs on another host.
 * `bridge` has the containers on a bridge of Docker, and `balanced` is the network on which `api` is a service.
 */
function faultsOf(
  members: Record<string, string[]>,
  { bridge = [], balanced = "" } = {},
): string[] {
  const networks = Object.entries(members).map(([network, names], number) => ({
    ...networkOf(
      number,
      network,
      names.map((name, at) => ({
        ...endpointOf(number, at + 2, name, [name, aliasOf(name)]),
        nodeId: idOf(Number(name.at(-1))),
      })),
    ),
    services: network === balanced ? [{ name: "api", ip: `10.64.${number}.254`, ports: [] }] : [],
  }));
  const local = Object.values(members).flatMap((names, number) =>
    names.flatMap((name, at) =>
      name.endsWith("1") ? { ...localOf(name, number, at + 2), isContainer: true } : []
    )
  );
  const server = new NameServer({ clock: new HandClock() });
  server.update(projectionOf(...networks), local);
  const neighbours = () =>
    bridge.map((name) => ({ network: "local", ip: "172.30.0.2", names: [name, aliasOf(name)] }));
  for (const name of bridge) server.inFrontOf(`/run/netns/${name}`, { neighbours }, {});
  return nameFaults(server, { problems: () => [] }, null).map(
    ({ code, subject, arguments: { name, network, hidden, stranger = "another" } }) =>
      `${code}: ${subject} gets ${stranger} on ${network} for ${name}.${hidden}`,
  );
}

const SHARED = { acme: ACME, proxy: [...ACME, ...ZETA], zeta: ZETA };

Deno.test("behind a shared proxy, only the workloads that get a stranger's address are reported", () => {
  assert.deepEqual(faultsOf(SHARED), [
    "name-mixed: zeta-web-1 gets acme-api-1 on proxy for api.zeta",
    "name-mixed: zeta-api-1 gets acme-web-1 on proxy for web.zeta",
  ]);
});

Deno.test("a stranger that hides a project's own workload is a clash", () => {
  assert.deepEqual(faultsOf({ proxy: [...ACME, "zeta-web-1"], zeta: ZETA }), [
    "name-clash: zeta-web-1 gets another on proxy for api.zeta",
  ]);
});

Deno.test("a service decides which network answers, and so who gets a stranger", () => {
  const ofApi = (balanced: string) =>
    faultsOf(SHARED, { balanced }).filter((one) => one.includes("for api"));
  assert.deepEqual(ofApi("zeta"), []);
  assert.deepEqual(ofApi("proxy"), [
    "name-mixed: acme-web-1 gets zeta-api-1 on proxy for api.acme",
    "name-mixed: zeta-web-1 gets acme-api-1 on proxy for api.zeta",
  ]);
});

Deno.test("a project on a bridge is warned of strangers, but not of its replicas on other hosts", () => {
  assert.deepEqual(faultsOf({ proxy: [...ZETA, "zeta-api-2"] }, { bridge: ZETA }), []);
  assert.deepEqual(faultsOf({ proxy: [...ZETA, "acme-api-2"] }, { bridge: ZETA }), [
    "name-mixed: zeta-web-1 gets acme-api-2 on proxy for api.local",
  ]);
});
