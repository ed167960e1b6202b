import assert from "node:assert/strict";
import { idOf } from "../testing/conversation.ts";
import { after, projected, projectWhole } from "../testing/projection.ts";

Deno.test("a member's projection has its complete networks", () => {
  const c = after(
    "network shop internal=no",
    "endpoint shop/web@host1 aliases=www ports=8080:80",
    "endpoint shop/-db@host2 aliases=www ports=8080:80",
  );
  const { networks, node, clusterId, incarnation } = projected(c, "host1");
  assert.deepEqual(node, { id: idOf("host1"), index: 1, vtepAddress: "192.0.2.1", bootKey: null });
  assert.deepEqual([clusterId, incarnation], [idOf("cluster"), idOf("incarnation")]);
  const web = {
    id: idOf("web"),
    name: "web",
    aliases: ["www"],
    ports: [{ mode: "host", protocol: "tcp", hostAddress: null, hostPort: 8080, port: 80 }],
    ip: "10.64.0.2",
    mac: "02:00:0a:40:00:02",
    nodeId: idOf("host1"),
    vtepAddress: "192.0.2.1",
  };
  const db = {
    id: idOf("db"),
    name: null,
    aliases: ["www"],
    ports: [],
    ip: "10.64.0.3",
    mac: "02:00:0a:40:00:03",
    nodeId: idOf("host2"),
    vtepAddress: "192.0.2.2",
  };
  assert.deepEqual(networks, [{
    id: idOf("shop"),
    name: "shop",
    vni: 4096,
    subnet: "10.64.0.0/24",
    mtuBytes: 1450,
    port: 19999,
    unguardedNodes: [],
    internal: false,
    encryption: null,
    endpoints: [web, db].sort((left, right) => left.id < right.id ? -1 : 1),
  }]);
});

Deno.test("every member learns the ports of every host, and on which hosts their endpoints are", () => {
  const c = after(
    "network shop",
    "endpoint shop/web1@host1 aliases=web ports=8080:80/ingress,53:53/udp/ingress,9000:90",
    "endpoint shop/web2@host2 aliases=web ports=8080:80/ingress",
  );
  const { networks, ingress } = projected(c, "host3");
  assert.deepEqual(networks, []);
  const [web, dns] = ingress;
  assert.deepEqual([...web?.standby ?? []].sort(), ["192.0.2.1", "192.0.2.2"]);
  assert.deepEqual(dns, {
    protocol: "udp",
    hostPort: 53,
    vtepAddresses: [],
    standby: ["192.0.2.1"],
  });
  assert.match(c.say("describe host1 vtep=192.0.2.9"), /changed .*<host3>/);
  assert.deepEqual(projected(c, "host3").ingress[1]?.standby, ["192.0.2.9"]);
  assert.match(c.say("remove host2"), /changed .*<host3>/);
  assert.deepEqual(projected(c, "host3").ingress[0]?.standby, ["192.0.2.9"]);
});

Deno.test("members learn all other members only while there is a port of every host", () => {
  const c = after("network shop");
  const hosts = () =>
    projected(c, "host3").ingressHosts.map(({ vtepAddress }) => vtepAddress).sort();
  assert.deepEqual(hosts(), []);
  assert.doesNotMatch(c.say("join host4"), /<host3>/);
  c.say("endpoint shop/web@host1 ports=8080:80/ingress");
  for (const line of ["join host5", "describe host2 vtep=192.0.2.9", "remove host4"]) {
    const before = hosts();
    assert.match(c.say(line), /changed .*<host3>/, line);
    assert.notDeepEqual(hosts(), before, line);
  }
  assert.deepEqual(hosts(), ["192.0.2.1", "192.0.2.3", "192.0.2.5", "192.0.2.9"]);
});

Deno.test("a node sees nothing of a network on which it has no endpoint", () => {
  const c = after(
    "network shop",
    "network blog",
    "endpoint shop/web@host1",
    "endpoint blog/b@host2",
  );
  const before = projected(c, "host2");
  assert.deepEqual(before.networks.map(({ name }) => name), ["blog"]);
  assert.deepEqual(projected(c, "host3").networks, []);
  const text = JSON.stringify(before);
  for (const secret of ["shop", idOf("shop"), idOf("web"), idOf("host1"), '192.0.2.1"']) {
    assert.ok(!text.includes(secret), secret);
  }
  c.say("endpoint shop/more@host3");
  assert.equal(projected(c, "host2").digest, before.digest);
  c.say("drop b");
  assert.deepEqual(projected(c, "host2").networks, []);
});

Deno.test("a node that is not a member has no projection", () => {
  const c = after("remove host2");
  assert.equal(projectWhole(c.state, idOf("host2")), null);
  assert.equal(projectWhole(c.state, idOf("nobody")), null);
});

Deno.test("the MTU is the least of a person's choice and what members' underlays leave", () => {
  const c = after("network shop", "endpoint shop/web@host1");
  const mtu = () => projected(c, "host1").networks[0]?.mtuBytes;
  const steps: readonly (readonly [string, number])[] = [
    ["describe host1 mtu=9000", 8950],
    ["describe host2 mtu=1400", 8950],
    ["endpoint shop/db@host2", 1350],
    ["describe host2 mtu=1280", 1230],
    ["describe host2 mtu=1279", 8950],
    ["describe host1 mtu=1200", 1150],
    ["describe host1 mtu=9000", 8950],
    ["set minUnderlayMtuBytes=1000", 1229],
    ["describe host2 mtu=1380", 1330],
    ["change shop mtu=2000", 1330],
    ["change shop mtu=1300", 1300],
    ["change shop mtu=none", 1330],
    ["drop db", 8950],
  ];
  for (const [line, expected] of steps) {
    c.say(line);
    assert.equal(mtu(), expected, line);
  }
});

Deno.test("every change that affects members changes their digests, and is announced", () => {
  const c = after("network shop", "endpoint shop/web@host1 shop/db@host2");
  for (
    const line of [
      "describe host2 vtep=192.0.2.22",
      "describe host2 vtep=192.0.2.22 mtu=1400",
      "endpoint shop/more@host2",
      "drop more",
      "change shop mtu=1000",
      "set plainVxlanPort=4789",
      "remove host2",
    ]
  ) {
    const before = projected(c, "host1").digest;
    assert.match(c.say(line), /changed.*<host1>/, line);
    assert.notEqual(projected(c, "host1").digest, before, line);
  }
});

Deno.test("equal projections have equal digests, in whatever order their content was created", () => {
  const one = after(
    "network shop subnet=10.1.0.0/24",
    "endpoint shop/a@host1 ip=10.1.0.5",
    "endpoint shop/b@host2 ip=10.1.0.6",
    "network other",
    "describe host2 mtu=1400",
  );
  const two = after(
    "describe host2 mtu=1400",
    "network shop subnet=10.1.0.0/24",
    "network blog",
    "endpoint shop/b@host2 ip=10.1.0.6",
    "endpoint blog/x@host3",
    "endpoint shop/a@host1 ip=10.1.0.5",
  );
  assert.equal(projected(one, "host1").digest, projected(two, "host1").digest);
  assert.notEqual(projected(one, "host1").digest, projected(two, "host2").digest);
});
