import assert from "node:assert/strict";
import { Level } from "../../../protocol/mod.ts";
import { idOf, StateConversation } from "../testing/conversation.ts";
import { decodeSnapshot, encodeSnapshot } from "../mod.ts";
import { projected } from "../testing/projection.ts";

const PORT = { mode: "host", protocol: "tcp", hostAddress: null, hostPort: 8080, port: 80 };
const [shop, host1, host2] = ["shop", "host1", "host2"].map(idOf);

function cluster(spare: number, network = "subnet=10.9.0.0/28") {
  const c = new StateConversation();
  const level = `level=${Level.edge}`;
  for (
    const line of [
      `init host1 ${level}`,
      "token token",
      `join host2 ${level}`,
      `join host3 level=${Level.rules}`,
    ]
  ) {
    c.say(line);
  }
  c.say(`network shop ${network}`);
  /** "ok", or the code of the refusal. */
  const run = (kind, body) => {
    const { outcome } = c.apply({ kind, body });
    return outcome.ok ? "ok" : outcome.rejection.code;
  };
  const add = (nodeId, ...ids) =>
    run("endpoints.create", {
      endpoints: ids.map((id) => ({ id: idOf(id), networkId: shop, nodeId, isSpare: true })),
    });
  assert.equal(run("network.update", { id: shop, spare }), "ok");
  return { c, run, add };
}

Deno.test("a host has at most the spares that its network asks for, and they leave a quarter of the subnet", () => {
  const { c, add } = cluster(5);
  assert.equal(add(host1, ..."abcdef"), "quota-exceeded");
  assert.equal(add(host1, ..."abcde"), "ok");
  assert.equal(add(host1, "f"), "quota-exceeded");
  assert.equal(add(idOf("host3"), "f"), "upgrade-needed");
  assert.equal(add(host2, ..."fghij"), "subnet-exhausted");
  assert.equal(add(host2, ..."fghi"), "ok");
  for (const name of "wxyz") assert.match(c.say(`endpoint shop/${name}@host3`), /10\.9\.0\./);
  assert.match(c.say("endpoint shop/more@host3"), /subnet-exhausted.*Spares have 9 of them/);
});

Deno.test("a claim gives a spare names and ports, once", () => {
  const { c, run, add } = cluster(2);
  add(host2, "a", "b");
  c.state = decodeSnapshot(encodeSnapshot(c.state));
  const claim = (id, name, ...ports) =>
    run("endpoint.rename", { id: idOf(id), name, claim: { ports } });
  const { ip } = c.state.endpoints.get(idOf("a"));
  assert.equal(run("endpoint.rename", { id: idOf("a"), name: "web" }), "in-use");
  assert.equal(claim("a", "web", { ...PORT, mode: "ingress" }), "invalid-value");
  assert.equal(claim("a", "web", PORT), "ok");
  assert.equal(claim("a", "other", PORT), "ok");
  const { name, ports, isSpare, ...rest } = c.state.endpoints.get(idOf("a"));
  assert.deepEqual([name, ports, isSpare, rest.ip], ["web", [PORT], undefined, ip]);
  assert.equal(claim("b", "web"), "name-taken");
  assert.equal(claim("b", "db", PORT), "port-taken");
});

Deno.test("spares keep no host on a network, and no network in the cluster", () => {
  const { c, run, add } = cluster(1, "encrypted=yes");
  add(host1, "a");
  add(host2, "b");
  c.say("label host2 labels=zone:a");
  const allowedNodes = { ids: [], labels: c.state.nodes.get(host2).labels };
  const narrowed = c.apply({ kind: "network.update", body: { id: shop, allowedNodes } });
  assert.deepEqual(narrowed.changed.nodes, new Set([host1, host2]));
  assert.deepEqual([projected(c, "host1").networks, c.state.endpoints.size], [[], 1]);
  const [{ encryption }] = projected(c, "host2").networks;
  assert.equal(encryption.holders.find(({ nodeId }) => nodeId === host1).state, "left");
  assert.equal(run("node.update", { id: host2, labels: {} }), "ok");
  assert.equal(c.state.endpoints.size, 0);
  run("network.update", { id: shop, allowedNodes: "any" });
  assert.equal(add(host2, "c"), "ok");
  assert.equal(run("network.delete", { id: shop }), "ok");
  assert.equal(decodeSnapshot(encodeSnapshot(c.state)).endpoints.size, 0);
});

Deno.test("the hosts of a network with spares know each other's keys, unless they are too old", () => {
  const { c, add } = cluster(1);
  add(host1, "a");
  add(host2, "b");
  c.say("endpoint shop/old@host3");
  const keys = () => projected(c, "host1").networks[0].spareHosts;
  const before = keys();
  assert.deepEqual(before.map(({ nodeId }) => nodeId), [host1, host2].sort());
  assert(c.apply(c.command("certify", ["host2", "key=new"])).changed.nodes.has(host1));
  assert.notDeepEqual(keys(), before);
});
