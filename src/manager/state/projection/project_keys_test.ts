import assert from "node:assert/strict";
import { hashOf, idOf } from "../testing/conversation.ts";
import { cutInstalled } from "../mod.ts";
import { after, projected, projectWhole } from "../testing/projection.ts";

Deno.test("members see slot, secrets, holders and the port; the MTU leaves room for ESP", () => {
  const c = after(
    "network plain",
    "network bank encrypted=two",
    "network shop encrypted=one",
    "endpoint shop/-a@host1 shop/-b@host2 plain/-p@host1",
    "publish host2 key=k2 number=7",
    "rotate shop 2",
  );
  const { networks, node } = projected(c, "host1");
  assert.equal(node.bootKey, null);
  assert.equal(projected(c, "host2").node.bootKey, hashOf("key k2"));
  const shop = networks.find(({ name }) => name === "shop");
  assert.equal(shop?.port, 20001);
  assert.equal(shop?.mtuBytes, 1416);
  assert.deepEqual(shop?.encryption, {
    slot: 1,
    epochs: [
      { epoch: 2, secret: hashOf("secret 2 of shop") },
      { epoch: 1, secret: hashOf("one") },
    ],
    holders: [
      {
        nodeId: idOf("host2"),
        index: 2,
        vtepAddress: "192.0.2.2",
        bootKey: hashOf("key k2"),
        revision: 9,
        state: "attached" as const,
      },
      {
        nodeId: idOf("host1"),
        index: 1,
        vtepAddress: "192.0.2.1",
        bootKey: null,
        revision: 8,
        state: "attached" as const,
      },
    ].sort((left, right) => left.nodeId < right.nodeId ? -1 : 1),
    upTo: 9,
  });
  const plain = networks.find(({ name }) => name === "plain");
  assert.deepEqual([plain?.encryption, plain?.mtuBytes, plain?.port], [null, 1450, 19999]);
});

Deno.test("the MTU with ESP is the largest that does not fragment", () => {
  const c = after("network shop encrypted=one", "endpoint shop/-a@host1");
  // Only a host that is alone can change the address family.
  for (const other of ["host2", "host3", "host4"]) c.say(`remove ${other}`);
  const steps: readonly (readonly [string, number])[] = [
    ["mtu=1500", 1416],
    ["mtu=1501", 1416],
    ["mtu=1503", 1416],
    ["mtu=1504", 1420],
    ["mtu=9000", 8916],
    ["mtu=1500 vtep=2001:db8::1", 1396],
    ["mtu=1499 vtep=2001:db8::1", 1392],
  ];
  for (const [facts, expected] of steps) {
    c.say(`describe host1 ${facts}`);
    const inner = projected(c, "host1").networks[0]?.mtuBytes ?? 0;
    assert.equal(inner, expected, facts);
  }
  c.say("describe host1 mtu=1500");
  c.say("change shop mtu=1300");
  assert.equal(projected(c, "host1").networks[0]?.mtuBytes, 1300);
});

Deno.test("the epochs that members have reported are in the projections of all members", () => {
  const c = after(
    "network shop encrypted=one",
    "network plain",
    "endpoint shop/-a@host1 plain/-p@host2",
  );
  const members = [{ nodeId: idOf("host1"), epochs: [1], upTo: 7 }];
  const source = {
    installed: (id: string) => id === idOf("shop") ? cutInstalled(id, members) : null,
  };
  const of = (node: string) => projectWhole(c.state, idOf(node), source);
  assert.deepEqual(of("host1")?.installed, [{ networkId: idOf("shop"), members }]);
  assert.deepEqual(of("host2")?.installed, []);
  assert.notEqual(of("host1")?.digest, projected(c, "host1").digest);
  assert.equal(of("host2")?.digest, projected(c, "host2").digest);
});
