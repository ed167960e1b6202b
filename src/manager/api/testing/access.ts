// Who may call what. `access_test.ts` checks the routes against this table, and the suite `security` a real manager.
import type { Json } from "../../../base/mod.ts";
import { bytesText, factsOf } from "./control.ts";

const WRITE = "manager operator";
const READ = "manager operator viewer";
/** The id of the rule `from any to any`. */
const ANY_TO_ANY = "6rrsl3o4rcfj";

/** Allowed callers of each route, written by hand and not taken from the code. `worker*`: only for itself. */
export const ALLOWED_CALLERS: Readonly<Record<string, string>> = {
  "GET /v1/cluster": READ,
  "PATCH /v1/cluster": WRITE,
  "POST /v1/cluster/backup": "manager",
  "GET /v1/ca": "anonymous worker manager operator viewer",
  "GET /v1/ca/status": READ,
  "POST /v1/ca/rotate": WRITE,
  "POST /v1/ca/renew": WRITE,
  "POST /v1/ca/give-up": WRITE,
  "POST /v1/reclaim": "anonymous worker manager operator viewer",
  "POST /v1/join": "anonymous worker manager operator viewer",
  "GET /v1/removals/{nodeId}": "anonymous worker manager operator viewer",
  "POST /v1/removals/{nodeId}/check-rejoin": "anonymous worker manager operator viewer",
  "GET /v1/unlisted-hosts": READ,
  "GET /healthz": "anonymous worker manager operator viewer",
  "GET /readyz": "anonymous worker manager operator viewer recovering",
  "POST /v1/networks": WRITE,
  "GET /v1/networks": READ,
  "GET /v1/networks/{network}": READ,
  "GET /v1/networks/{network}/switchover": READ,
  "PATCH /v1/networks/{network}": WRITE,
  "POST /v1/networks/{network}/rotate": WRITE,
  "POST /v1/networks/{network}/check": WRITE,
  "GET /v1/networks/{network}/check": READ,
  "DELETE /v1/networks/{network}": WRITE,
  "POST /v1/networks/{network}/endpoints": "worker* manager operator",
  "POST /v1/endpoints": "worker* manager operator",
  "GET /v1/networks/{network}/endpoints": READ,
  "GET /v1/endpoints/{endpoint}": READ,
  "DELETE /v1/endpoints/{endpoint}": "worker* manager operator",
  "PATCH /v1/endpoints/{endpoint}": "worker* manager operator",
  "GET /v1/nodes/{node}/networks": "worker* manager operator viewer",
  "GET /v1/network-ids/{networkId}": "worker manager operator viewer",
  "GET /v1/nodes/{node}/closing": "worker* manager operator viewer",
  "GET /v1/endpoints": READ,
  "POST /v1/networks/{network}/routes": WRITE,
  "GET /v1/networks/{network}/routes": READ,
  "DELETE /v1/networks/{network}/routes": WRITE,
  "GET /v1/routes": READ,
  "POST /v1/networks/{network}/services": WRITE,
  "GET /v1/networks/{network}/services": READ,
  "DELETE /v1/networks/{network}/services": WRITE,
  "GET /v1/services": READ,
  "POST /v1/networks/{network}/records": WRITE,
  "GET /v1/networks/{network}/records": READ,
  "DELETE /v1/networks/{network}/records": WRITE,
  "GET /v1/records": READ,
  "PUT /v1/networks/{network}/device-access": "manager",
  "GET /v1/networks/{network}/device-access": READ,
  "DELETE /v1/networks/{network}/device-access": "manager",
  "GET /v1/device-access": READ,
  "POST /v1/networks/{network}/devices": WRITE,
  "POST /v1/networks/{network}/devices/renew": WRITE,
  "GET /v1/networks/{network}/devices": READ,
  "DELETE /v1/networks/{network}/devices": WRITE,
  "GET /v1/devices": READ,
  "GET /v1/targets": READ,
  "POST /v1/endpoints/{endpoint}/drain": "worker* manager operator",
  "GET /v1/endpoints/{endpoint}/drain": "worker* manager operator viewer",
  "POST /v1/networks/{network}/rules": WRITE,
  "PUT /v1/networks/{network}/rules": WRITE,
  "GET /v1/networks/{network}/rules": READ,
  "GET /v1/networks/{network}/rules/counts": READ,
  "POST /v1/networks/{network}/connections": WRITE,
  "DELETE /v1/networks/{network}/rules": WRITE,
  "GET /v1/networks/{network}/spec": READ,
  "PUT /v1/networks/{network}/spec": WRITE,
  "GET /v1/traffic": READ,
  "GET /v1/paths": READ,
  "GET /v1/checks": READ,
  "POST /v1/traces": WRITE,
  "GET /v1/managers": READ,
  "GET /v1/nodes": READ,
  "GET /v1/nodes/{node}": READ,
  "POST /v1/nodes/{node}/logs": WRITE,
  "POST /v1/nodes/{node}/test-move": "manager",
  "PATCH /v1/nodes/{node}": WRITE,
  "GET /v1/sites": READ,
  "POST /v1/sites": WRITE,
  "GET /v1/sites/{site}": READ,
  "PATCH /v1/sites/{site}": WRITE,
  "DELETE /v1/sites/{site}": WRITE,
  "POST /v1/sites/{site}/convert": WRITE,
  "GET /v1/upgrade": READ,
  "POST /v1/upgrade": WRITE,
  "POST /v1/upgrade/state": WRITE,
  "POST /v1/upgrade/keys": WRITE,
  "POST /v1/upgrade/withdrawals": WRITE,
  "POST /v1/programs/{sha256}": WRITE,
  "GET /v1/programs/{sha256}": "worker manager",
  "GET /v1/waiting-hosts": READ,
  "POST /v1/waiting-hosts/{host}/approve": WRITE,
  "DELETE /v1/nodes/{node}": "worker* manager operator",
  "POST /v1/tokens": WRITE,
  "GET /v1/tokens": READ,
  "GET /v1/tokens/{token}": READ,
  "POST /v1/tokens/{token}/extend": "manager",
  "DELETE /v1/tokens/{token}": WRITE,
  "PATCH /v1/autolock": "manager",
  "POST /v1/operators": "manager",
  "GET /v1/operators": READ,
  "POST /v1/operators/{operator}/extend": "manager",
  "PATCH /v1/operators/{operator}": "manager",
  "DELETE /v1/operators/{operator}": "manager",
  "GET /v1/access": READ,
  "POST /v1/login": "anonymous worker manager operator viewer",
  "GET /v1/node-names": READ,
  "GET /v1/events": READ,
  "GET /metrics": READ,
  "GET /v1/self/projection": "worker manager",
  "POST /v1/self/report": "worker manager",
  "POST /v1/self/unchanged": "worker manager",
  "POST /v1/self/probe": "worker manager",
  "POST /v1/self/dials": "worker manager",
  "POST /v1/self/echo": "worker manager",
  "POST /v1/self/transport": "worker manager",
  "POST /v1/self/counts": "worker manager",
  "POST /v1/self/drains": "worker manager",
  "POST /v1/self/devices": "worker manager",
  "POST /v1/self/liveness": "worker manager",
  "POST /v1/self/log": "worker manager",
  "POST /v1/self/connections": "worker manager",
  "POST /v1/self/uses": "worker manager",
  "POST /v1/self/ports": "worker manager",
  "POST /v1/self/sightings": "worker manager",
  "POST /v1/self/check": "worker manager",
  "POST /v1/self/containers": "worker manager",
  "POST /v1/self/certificate": "worker manager recovering",
  "GET /openapi.json": "worker manager operator viewer",
};

/** What the routes of devices tell an allowed caller. No subject has devices, because those need WireGuard. */
export const LACKS_DEVICES = /Devices are not enabled|has no device host/;

/** Ids of the objects that requests are about. */
export interface Subjects {
  readonly node: string;
  /** On that node. */
  readonly endpoint: string;
  readonly token: string;
}

/** Makes all that {@linkcode requestFor} names. `make` posts a body, and returns the id of the new object. */
export async function makeSubjects(
  make: (path: string, body: Json) => Promise<string>,
  node: string,
): Promise<Subjects> {
  await make("/v1/operators", { name: "alice", role: "operator" });
  await make("/v1/operators", { name: "carol", limits: { networks: ["pr-*"] } });
  await make("/v1/networks", { name: "shop" });
  await make("/v1/networks", { name: "empty" });
  await make("/v1/networks", { name: "bank", encrypted: true });
  await make("/v1/networks/bank/check", {});
  await make("/v1/networks/bank/routes", { prefix: "192.168.7.0/24", node });
  await make("/v1/networks/bank/services", { name: "old", ports: [{ port: 80 }] });
  await make("/v1/networks/bank/records", { name: "old.example", to: ["old"] });
  await make("/v1/networks/bank/rules", { rules: [{ from: "any", to: "any" }] });
  for (const name of ["shop7", "closed"]) await make("/v1/sites", { name, isSpoke: true });
  const endpoint = await make("/v1/networks/shop/endpoints", { node });
  return { node, endpoint, token: await make("/v1/tokens", {}) };
}

/** A request to a route that succeeds for an allowed caller. */
export function requestFor(route: string, { node, endpoint, token }: Subjects) {
  const [method = "", pattern = ""] = route.split(" ");
  const path = pattern
    .replace("{network}/rotate", "bank/rotate")
    .replace("{network}/check", "bank/check")
    .replace(
      "{network}/routes",
      `bank/routes${method === "DELETE" ? "?prefix=192.168.7.0/24" : ""}`,
    )
    .replace("{network}/services", `bank/services${method === "DELETE" ? "?name=old" : ""}`)
    .replace("{network}/records", `bank/records${method === "DELETE" ? "?name=old.example" : ""}`)
    .replace("{network}/devices", `bank/devices${method === "DELETE" ? "?name=phone" : ""}`)
    .replace("{network}/rules", method === "DELETE" ? `bank/rules?id=${ANY_TO_ANY}` : "shop/rules")
    .replace("{network}", method === "DELETE" ? "empty" : "shop")
    .replace("{endpoint}", endpoint)
    .replace("{operator}", method === "PATCH" ? "carol" : "alice")
    .replace("{site}", method === "DELETE" ? "closed" : method === "PATCH" ? "shop7" : "default")
    .replace("{host}", "aaaa-aaaa-aaaa-aaaa")
    .replace("{sha256}", "0".repeat(64))
    .replace("{node}", node)
    .replace("{nodeId}", node)
    .replace("{token}", token);
  const bodies: Readonly<Record<string, Json>> = {
    "PATCH /v1/cluster": { settings: { keyRotationIntervalMs: 60_000 } },
    "POST /v1/reclaim": { v: 1, nodeId: node, csr: bytesText("csr"), keyLinks: [] },
    "POST /v1/upgrade": { release: { text: "list", signature: "none" } },
    "POST /v1/upgrade/state": { state: "paused" },
    "POST /v1/upgrade/keys": { text: "keys", signature: "none" },
    "POST /v1/upgrade/withdrawals": { text: "withdrawal", signature: "none" },
    "POST /v1/programs/{sha256}": { sizeBytes: 1, offset: 0, data: "" },
    "POST /v1/ca/rotate": {},
    "POST /v1/ca/renew": { node },
    "POST /v1/ca/give-up": { node },
    "POST /v1/removals/{nodeId}/check-rejoin": {
      v: 1,
      secret: "aaaaaaaa",
      facts: factsOf("host9"),
      nowMs: 0,
    },
    "POST /v1/join": {
      v: 1,
      secret: "unknown",
      csr: bytesText("csr"),
      facts: { ...factsOf("host9", 9) },
      probe: bytesText("0123456789abcdef"),
      nowMs: 1,
    },
    "POST /v1/networks": { name: "another" },
    "PATCH /v1/networks/{network}": { labels: { tier: "front" } },
    "POST /v1/networks/{network}/endpoints": { node },
    "POST /v1/networks/{network}/routes": { prefix: "192.168.8.0/24", node },
    "POST /v1/networks/{network}/rules": { rules: [{ from: "web", to: "db" }] },
    "PUT /v1/networks/{network}/rules": { rules: [] },
    "PUT /v1/networks/{network}/spec": { name: "shop", rules: [] },
    "POST /v1/endpoints": { endpoints: [{ network: "shop", node }] },
    "PATCH /v1/nodes/{node}": { labels: { rack: "a" } },
    "POST /v1/sites": { name: "shop8", isSpoke: true },
    "PATCH /v1/sites/{site}": { name: "shop7" },
    "POST /v1/waiting-hosts/{host}/approve": {},
    "POST /v1/sites/{site}/convert": { isSpoke: false },
    "PATCH /v1/endpoints/{endpoint}": { name: "web" },
    "PUT /v1/networks/{network}/device-access": {},
    "POST /v1/networks/{network}/devices": { name: "phone", publicKey: `${"E".repeat(43)}=` },
    "POST /v1/networks/{network}/devices/renew": { name: "phone" },
    "POST /v1/tokens": {},
    "POST /v1/tokens/{token}/extend": {},
    "POST /v1/operators/{operator}/extend": {},
    "PATCH /v1/operators/{operator}": { limits: { maxNetworks: 7 } },
    "POST /v1/operators": { name: "bob" },
    "PATCH /v1/autolock": { lockKey: null },
    "POST /v1/login": { csr: bytesText("csr") },
    "POST /v1/self/report": {
      v: 1,
      received: null,
      applied: null,
      attached: [],
      gone: [],
      lastError: null,
      number: 1,
      bootKey: null,
      epochs: [],
      ipsec: null,
      unguarded: [],
      pathRevision: 1,
      facts: { ...factsOf("host2", 2) },
    },
    "POST /v1/self/unchanged": { v: 1, since: 1, number: 2, nowMs: 0 },
    "POST /v1/self/check": {
      v: 1,
      networkId: "wwwwwwwwwwwwwwwwwwwwwwwwwe",
      checkId: "wwwwwwwwwwwwwwwwwwwwwwwwwe",
      problem: null,
      neededMtuBytes: 1500,
      refused: [],
      peers: [],
    },
    "POST /v1/self/probe": { v: 1, probeId: "wwwwwwwwwwwwwwwwwwwwwwwwwe", result: "silent" },
    "POST /v1/self/transport": { v: 1, orderId: "wwwwwwwwwwwwwwwwwwwwwwwwwe", result: "passed" },
    "POST /v1/self/echo": { v: 1, probeId: "wwwwwwwwwwwwwwwwwwwwwwwwwe", fault: null },
    "POST /v1/self/counts": { v: 1, orderId: "wwwwwwwwwwwwwwwwwwwwwwwwwe", counts: null },
    "POST /v1/networks/{network}/records": { name: "*.shop.example", to: ["proxy"] },
    "POST /v1/networks/{network}/services": { name: "api", ports: [{ port: 80 }] },
    "POST /v1/endpoints/{endpoint}/drain": { isDrained: false },
    "POST /v1/self/drains": { v: 1, orderId: "wwwwwwwwwwwwwwwwwwwwwwwwwe", use: null },
    "POST /v1/self/uses": { v: 1, orderId: "wwwwwwwwwwwwwwwwwwwwwwwwwe", uses: [] },
    "POST /v1/self/ports": { v: 1, orderId: "wwwwwwwwwwwwwwwwwwwwwwwwwe", conflicts: [] },
    "POST /v1/self/liveness": {
      v: 1,
      orderId: "wwwwwwwwwwwwwwwwwwwwwwwwwe",
      answered: [],
      unanswered: [],
    },
    "POST /v1/nodes/{node}/test-move": { site: "default" },
    "POST /v1/nodes/{node}/logs": { tail: 5 },
    "POST /v1/networks/{network}/connections": { since: "2020-01-01T00:00:00Z" },
    "POST /v1/self/connections": {
      v: 1,
      orderId: "wwwwwwwwwwwwwwwwwwwwwwwwwe",
      nowMs: 0,
      rows: [],
      truncated: false,
      gaps: [],
    },
    "POST /v1/self/devices": { v: 1, orderId: "wwwwwwwwwwwwwwwwwwwwwwwwwe" },
    "POST /v1/self/log": {
      v: 1,
      orderId: "wwwwwwwwwwwwwwwwwwwwwwwwwe",
      lines: [],
      truncated: false,
    },
    "POST /v1/traces": { from: "web", to: "db" },
    "POST /v1/self/sightings": {
      v: 1,
      orderId: "wwwwwwwwwwwwwwwwwwwwwwwwwe",
      sight: {
        problem: "is busy",
        places: [],
        route: null,
        passedBytes: 0,
        listeners: null,
        openPorts: [],
        path: null,
      },
    },
    "POST /v1/self/dials": {
      v: 1,
      orderId: "wwwwwwwwwwwwwwwwwwwwwwwwwe",
      listenFault: null,
      results: [],
    },
    "POST /v1/self/containers": {
      containers: [{ id: "wwwwwwwwwwwwwwwwwwwwwwwwwe", metadata: null }],
    },
    "POST /v1/self/certificate": { v: 1, csr: bytesText("csr") },
  };
  return { method, path, body: bodies[route] };
}
