import assert from "node:assert/strict";
import { encodeNews, PieceReader } from "../../../base/mod.ts";
import { idOf, StateConversation } from "../testing/conversation.ts";
import { NOTHING_INSTALLED, project } from "../mod.ts";
import { projected } from "../testing/projection.ts";

/** `host3` has an older program, and `host4` cannot encrypt. `host5` is in a different site, with the address of `host2`. */
function cluster(sites: 1 | 2): StateConversation {
  const c = new StateConversation();
  const say = (...lines: readonly string[]) => {
    for (const line of lines) assert.match(c.say(line), / rev /, line);
  };
  say("init host1 level=5", "token token", "join host2 level=5", "join host3 level=4");
  say("join host4 level=5 encryption=no-esp", "join host5 level=5");
  if (sites === 2) {
    assert.ok(
      c.apply({ kind: "node.update", body: { id: idOf("host5"), site: "home" } }).outcome.ok,
    );
    say("describe host5 level=5 vtep=192.0.2.2");
  }
  say("network shop", "network blog", "network vault encrypted=yes");
  say("endpoint shop/web1@host1 aliases=web ports=8080:80/ingress");
  say("endpoint shop/web5@host5 aliases=web ports=8080:80/ingress");
  say("endpoint blog/blog5@host5 ports=8081:80/ingress");
  say("endpoint vault/safe@host1 ports=8443:443/ingress");
  return c;
}

/** For each port, the addresses to which a program that knows no sites would send in the clear. */
function inClear(c: StateConversation, hostname: string): Record<number, string> {
  return Object.fromEntries(
    projected(c, hostname).ingress.map((
      { hostPort, vtepAddresses, standby },
    ) => [hostPort, [...vtepAddresses, ...standby].sort().join(" ")]),
  );
}

Deno.test("a host that is old or cannot encrypt learns of no encrypted port and no far host", () => {
  const c = cluster(2);
  for (const hostname of ["host3", "host4"]) {
    const { ingress, ingressHosts } = projected(c, hostname);
    assert.deepEqual(ingress, [
      { protocol: "tcp", hostPort: 8080, vtepAddresses: [], standby: ["192.0.2.1"] },
    ]);
    assert.deepEqual(
      ingressHosts.map(({ nodeId }) => nodeId),
      ["host1", "host2", "host3", "host4"].map(idOf).sort(),
    );
  }
  assert.deepEqual(Object.keys(inClear(cluster(1), "host3")), ["8080", "8081"]);
});

Deno.test("encrypted and far targets have no address that a host could use after it has gone back to an older program", () => {
  const c = cluster(2);
  assert.deepEqual(inClear(c, "host2"), { 8080: "192.0.2.1", 8081: "", 8443: "" });
  assert.deepEqual(inClear(c, "host5"), { 8080: "192.0.2.2", 8081: "192.0.2.2", 8443: "" });
  const [web, , safe] = projected(c, "host2").ingress;
  assert.deepEqual(web?.nodeIds?.standby.toSorted(), ["host1", "host5"].map(idOf).sort());
  assert.deepEqual([web?.isEncrypted, safe?.isEncrypted], [undefined, true]);
  assert.deepEqual(safe?.nodeIds, { serving: [], standby: [idOf("host1")] });
  assert.deepEqual(projected(c, "host5").ingressHosts.map(({ nodeId }) => nodeId), [idOf("host5")]);
});

Deno.test("a host gets the encrypted ports when it is upgraded, and loses them when it goes back", () => {
  const c = cluster(1);
  assert.match(c.say("describe host3 level=5"), /changed .*<host3>/);
  assert.ok(8443 in inClear(c, "host3"));
  assert.match(c.say("describe host3 level=4"), /changed .*<host3>/);
  assert.ok(!(8443 in inClear(c, "host3")));
});

Deno.test("a host that reaches no endpoint behind a port is known, with the host that cannot encrypt", () => {
  const c = cluster(2);
  const unserved = (hostname: string) =>
    c.state.unservedPortsOf(c.state.nodes.get(idOf(hostname)) ?? assert.fail())
      .map(({ ports, reason }) => `${ports}: ${reason}`);
  assert.deepEqual(["host1", "host2", "host5"].flatMap(unserved), []);
  assert.deepEqual(unserved("host3"), [
    "8081/tcp,8443/tcp: host3 has an agent below format level 5: upgrade it",
  ]);
  c.say("network local");
  assert.match(c.say("endpoint local/x@host4 ports=90:80/ingress"), / rev /);
  assert.deepEqual(unserved("host2"), []);
  assert.deepEqual(unserved("host5"), ["90/tcp: host4 cannot encrypt: no-esp"]);
});

Deno.test("in one site, a plain port has no new field", () => {
  assert.deepEqual(projected(cluster(1), "host2").ingress[1], {
    protocol: "tcp",
    hostPort: 8081,
    vtepAddresses: [],
    standby: ["192.0.2.5"],
  });
});

Deno.test("the carrier's port cannot be a port of every host while there are several sites", () => {
  const line = "endpoint shop/x@host1 ports=19998:53/udp/ingress";
  assert.match(cluster(2).say(line), /The cluster itself needs UDP port 19998/);
  assert.match(cluster(1).say(line), / rev /);
});

Deno.test("over IPv6 an older host takes no part in ports of every host until it is upgraded", () => {
  const c = new StateConversation();
  c.say("init host1 level=8 vtep=2001:db8::1");
  for (const line of ["token token", "join host2 level=2 vtep=2001:db8::2", "network shop"]) {
    c.say(line);
  }
  assert.match(
    c.say("endpoint shop/old@host2 ports=81:80/ingress"),
    /^upgrade-needed.*IPv6 underlay.*Upgrade host2/,
  );
  assert.match(c.say("endpoint shop/web@host1 ports=80:80/ingress"), / rev /);
  const listed = (hostname: string) =>
    projected(c, hostname).ingressHosts.map(({ index }) => index).sort();
  assert.deepEqual([listed("host1"), listed("host2"), inClear(c, "host2")], [[1], [], {}]);
  assert.match(c.say("describe host2 level=8 vtep=2001:db8::2"), /changed .*<host1>/);
  assert.deepEqual([listed("host1"), inClear(c, "host2")], [[1, 2], { 80: "2001:db8::1" }]);
});

function atLevel8(...lines: readonly string[]): StateConversation {
  const c = new StateConversation();
  const first = [
    "init host1 level=8",
    "token token",
    "join host2 level=8",
    "join host3 level=6",
    "network shop",
  ];
  for (const line of [...first, ...lines]) assert.match(c.say(line), / rev /, line);
  return c;
}

Deno.test("a port of every host is open for the families that its endpoints ask for", () => {
  const c = atLevel8("endpoint shop/a@host1 aliases=web ports=:::8080:80/ingress");
  const clients = () =>
    projected(c, "host2").ingress.map(({ ipv6, isIpv6Only }) => [ipv6, isIpv6Only]);
  assert.deepEqual(clients(), [["relayed", true]]);
  c.say("endpoint shop/b@host1 aliases=web ports=8080:80/ingress");
  assert.deepEqual(clients(), [["relayed", undefined]]);
  c.say("change shop ipv6=yes");
  assert.deepEqual(clients(), [["routed", undefined]]);
  c.say("drop a");
  assert.deepEqual(clients(), [[undefined, undefined]]);
});

Deno.test("ports for IPv6 clients are in fields that an older program ignores", () => {
  const c = atLevel8("endpoint shop/a@host1 ports=:::8080:80/ingress,9000:90,2001:db8::1:9000:90");
  const sent = project(c.state, idOf("host1"), NOTHING_INSTALLED);
  assert.ok(sent !== null);
  const [{ ingress, published }] = new PieceReader().read(encodeNews(sent, null), sent.digest);
  assert.deepEqual(ingress, []);
  assert.deepEqual(published[0].ports.map(({ hostAddress }) => hostAddress), [null]);
  assert.equal(projected(c, "host1").networks[0]?.endpoints[0]?.ports.length, 3);
});

Deno.test("a port for IPv6 clients needs level 8, and leads to the same as its port of IPv4", () => {
  const c = atLevel8("endpoint shop/a@host1 ports=8080:80");
  assert.match(
    c.say("endpoint shop/x@host3 ports=:::80:80"),
    /^upgrade-needed.*IPv6 clients.*Upgrade host3/,
  );
  assert.match(
    cluster(1).say("endpoint shop/x@host1 ports=:::80:80"),
    /IPv6 clients is not valid at the level/,
  );
  for (
    const ports of [
      ":::8080:80",
      "90:90,:::90:91",
      "90:90,:::90:90/ingress",
      ":::90:90,2001:db8::1:90:90",
    ]
  ) {
    assert.match(c.say(`endpoint shop/x@host1 ports=${ports}`), /^port-taken/, ports);
  }
  assert.match(
    c.say("endpoint shop/x@host1 ports=2001:db8::1:90:90/ingress"),
    /^invalid-value \/endpoints\/0\/ports\/0/,
  );
});
