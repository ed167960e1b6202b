import assert from "node:assert/strict";
import { decodeHex, encodeBase64url } from "../../../base/mod.ts";
import { idOf, StateConversation } from "../testing/conversation.ts";
import { AnsweredRequests, MAX_AHEAD_MS } from "../requests.ts";
import { MAX_WORKER_ENDPOINTS, MAX_WORKER_INGRESS_PORTS } from "./worker_quota.ts";

/** A manager, the worker `host2` that lies, and the honest worker `host3`. */
function after(...lines: readonly string[]): StateConversation {
  const c = new StateConversation();
  for (const line of ["init host1", "token token", "join host2", "join host3", ...lines]) {
    assert.match(c.say(line), /\| rev /, line);
  }
  return c;
}

Deno.test("a VTEP address has one holder and the cluster's family, and can be reached", () => {
  const c = after();
  const refusals = {
    "192.0.2.3": /The member host3 has the underlay address/,
    "2001:db8::2": /over IPv4, and 2001:db8::2 is an IPv6 address/,
    "::ffff:192.0.2.3": /over IPv4/,
    "127.0.0.1": /cannot exchange packets/,
    "0.0.0.254": /cannot exchange packets/,
    "169.254.71.2": /cannot exchange packets/,
  };
  for (const [address, refusal] of Object.entries(refusals)) {
    assert.match(c.say(`describe host2 vtep=${address}`), refusal);
    assert.match(c.say(`join host4 vtep=${address}`), refusal);
  }
  const six = after("remove host2", "remove host3", "describe host1 vtep=2001:db8::1");
  assert.match(six.say("join host4"), /over IPv6/);
  assert.match(six.say("join host4 vtep=2001:DB8:0::1"), /The member host1 has/);
  for (const address of ["::1", "fe80::4", "::ffff:192.0.2.4"]) {
    assert.match(six.say(`join host4 vtep=${address}`), /cannot exchange packets/);
  }
});

Deno.test("a worker cannot keep a host out by taking its name", () => {
  const c = after("describe host2 hostname=HOST4", "join host4");
  assert.equal(c.state.nodeByName("host4")?.id, idOf("host4"));
  assert.equal(c.state.nodeByName("host2")?.id, idOf("host2"));
  assert.match(c.say("join host5 hostname=host2"), /^node-exists/);
});

Deno.test("a worker's routes do not use up the pool, and those of other hosts still count", () => {
  const slices = Array.from({ length: 32 }, (_, at) => `10.${64 + at}.0.0/16`).join();
  const firstSubnets = { "10.64.0.0/11": "10.64.1.0/24", [slices]: "10.72.0.0/24" };
  for (const [routes, subnet] of Object.entries(firstSubnets)) {
    const c = after("describe host3 routes=10.64.0.0/24", `describe host2 routes=${routes}`);
    assert.equal(c.say("network a").split(" ")[1], subnet);
    assert.match(c.say("network b subnet=10.90.0.0/24"), /^b 10/);
    assert.match(c.say("network c subnet=10.64.0.0/25"), /^subnet-in-use-on-host/);
  }
  assert.match(after("describe host2 routes=10.64.0.0/12").say("network a"), /^a 10\.80\.0\.0/);
});

Deno.test("a summary route forbids no network, and a route that does is named with its host", () => {
  for (const routes of ["10.0.0.0/8", "0.0.0.0/1,128.0.0.0/1"]) {
    assert.match(after(`describe host1 routes=${routes}`).say("network a"), /^a 10\.64\.0\.0/);
  }
  assert.match(
    after("describe host1 routes=10.64.0.0/10").say("network a"),
    /^pool-exhausted.* the route 10\.64\.0\.0\/10 of the host host1/,
  );
});

Deno.test("a boot key with which no peer can agree is refused", () => {
  const c = after();
  const ofOrderEight = "e0eb7a7c3b41b8ae1656e3faf19fc46ada098deb9c32b1fd866205165f49b800";
  for (const hex of ["00".repeat(32), "01".padEnd(64, "0"), ofOrderEight]) {
    const bootKey = { publicKey: encodeBase64url(decodeHex(hex)), bootId: "b", reportNumber: 1 };
    const body = { id: idOf("host2"), incarnation: idOf("incarnation"), bootKey };
    assert.match(c.format(c.apply({ kind: "node.publish-key", body })), /low order/);
  }
});

Deno.test("a worker cannot take all addresses of a network", () => {
  const c = after("network a");
  for (let count = 0; count < 228; count++) c.say(`endpoint a/x${count}@host2 by=worker`);
  assert.match(
    c.say("endpoint a/y@host2 by=worker"),
    /^quota-exceeded.* at most 228 addresses of a/,
  );
  assert.match(c.say("endpoint a/y@host3 by=worker"), /^y 10\.64\.0\.230/);
  c.say("set workerSubnetPercent=100");
  assert.match(c.say("endpoint a/z@host2 by=worker"), /^z 10/);
});

Deno.test("a worker has a limited number of endpoints", () => {
  const c = after("network a subnet=10.64.0.0/16");
  const [networkId, nodeId] = [idOf("a"), idOf("host2")];
  for (let count = 0; count <= MAX_WORKER_ENDPOINTS;) {
    const endpoints = Array.from(
      { length: 16 },
      () => ({ id: idOf(`${count++}`), networkId, nodeId }),
    );
    c.apply({ kind: "endpoints.create", body: { endpoints, byWorker: true } });
  }
  assert.equal(c.state.endpoints.size, MAX_WORKER_ENDPOINTS);
});

Deno.test("a worker takes few ports of every host, and none that the cluster needs", () => {
  const c = after("network a", "describe host1 control=192.0.2.1:8443");
  for (
    const port of [
      "7443:80",
      "7443:80/udp",
      "8443:80",
      "19999:80/udp",
      "20000:80/udp",
      "28191:80/udp",
    ]
  ) {
    assert.match(
      c.say(`endpoint a/x@host2 by=worker ports=${port}/ingress`),
      /The cluster itself needs/,
    );
  }
  for (let port = 1; port <= MAX_WORKER_INGRESS_PORTS; port++) {
    assert.match(c.say(`endpoint a/x${port}@host2 by=worker ports=${port}:80/ingress`), /\| rev /);
  }
  assert.match(c.say("endpoint a/y@host2 by=worker ports=999:80/ingress"), /^quota-exceeded/);
  assert.match(c.say("endpoint a/y@host3 by=worker ports=999:80/ingress"), /^y 10/);
});

Deno.test("the kept answers of a worker are limited, and keep no answers of others", () => {
  const requests = new AnsweredRequests();
  const outcome = { ok: true, revision: 1, value: { text: "x".repeat(100_000) } } as const;
  let number = 0;
  const accepted = (principal: string, from: number | null, at: number) =>
    Array.from({ length: 100 }).filter(() => {
      const request = { principal, from, at, requestId: `${number++}`, bodyHash: "" };
      requests.drop(at);
      if (requests.judge(request, at).kind !== "new") return false;
      requests.keep(request, at, outcome);
      return true;
    }).length;
  assert.equal(accepted("worker:liar", MAX_AHEAD_MS, 0), 40);
  assert.equal(accepted("worker:liar", null, 0), 40);
  assert.equal(accepted("worker:honest", 0, 0), 40);
  assert.equal(accepted("manager:one", 0, 0), 100);
  assert.equal(accepted("worker:honest", 61_000, 61_000), 40);
  assert.equal(requests.generated.size, 80);
  assert.equal(accepted("worker:liar", 61_000, 61_000), 0);
  assert.equal(accepted("worker:liar", 2 * MAX_AHEAD_MS, 2 * MAX_AHEAD_MS), 40);
});
