import assert from "node:assert/strict";
import { idOf, StateConversation } from "../testing/conversation.ts";

const CLUSTER = `
    > init host1
    <host1> | rev 1 | changed settings authority managers <host1>
    > token token
    token worker uses 10 | rev 2
    > join host2
    <host2> host2 | rev 3 | changed <host2>
    > network a
    a 10.64.0.0/24 vni 4096 | rev 4
    > network b
    b 10.64.1.0/24 vni 4097 | rev 5`;

Deno.test("a host port leads to one endpoint", () => {
  new StateConversation().check(`${CLUSTER}
    > endpoint a/web@host1 ports=8080:80,8443:443
    web 10.64.0.2 02:00:0a:40:00:02 | rev 6 | changed <host1>
    > endpoint b/x@host1 ports=9000:80,8080:81
    port-taken /endpoints/0/ports/1/hostPort: TCP port 8080 of host1 already forwards to the endpoint web of a | {"endpoint":"<web>"}
    > endpoint b/x@host1 ports=9000:80,9000:81
    port-taken /endpoints/0/ports/1/hostPort: TCP port 9000 of host1 already forwards to the endpoint x of b | {"endpoint":"<x>"}
    > endpoint b/x@host1 ports=9000:80 a/y@host1 ports=9000:80
    port-taken /endpoints/1/ports/0/hostPort: TCP port 9000 of host1 already forwards to the endpoint x of b | {"endpoint":"<x>"}
    > endpoint b/x@host1 ports=8080:80/udp b/y@host2 ports=8080:80
    x 10.64.1.2 02:01:0a:40:01:02, y 10.64.1.3 02:01:0a:40:01:03 | rev 7 | changed <host1> <host2>
    > drop web
    ids <web> | rev 8 | changed <host1>
    > endpoint a/z@host1 ports=8080:80
    z 10.64.0.3 02:00:0a:40:00:03 | rev 9 | changed <host1>
  `);
});

Deno.test("a port of a host leads to one workload, whatever the addresses", () => {
  new StateConversation().check(`${CLUSTER}
    > endpoint a/one@host1 ports=192.0.2.1:53:53/udp
    one 10.64.0.2 02:00:0a:40:00:02 | rev 6 | changed <host1>
    > endpoint a/two@host1 ports=127.0.0.1:53:53/udp
    port-taken /endpoints/0/ports/0/hostPort: UDP port 53 of host1 already forwards to the endpoint one of a | {"endpoint":"<one>"}
    > endpoint a/two@host1 ports=53:53
    two 10.64.0.3 02:00:0a:40:00:03 | rev 7 | changed <host1>
  `);
});

Deno.test("a published port is a port at an address of a host", () => {
  new StateConversation().check(`${CLUSTER}
    > endpoint a/x@host1 ports=0:80
    invalid-value /endpoints/0/ports/0/hostPort: The value must be a whole number in 1 to 65535
    > endpoint a/x@host1 ports=80:65536
    invalid-value /endpoints/0/ports/0/port: The value must be a whole number in 1 to 65535
    > endpoint a/x@host1 ports=0.0.0.0:80:80
    invalid-value /endpoints/0/ports/0/hostAddress: Omit the address to publish this port at all IP addresses
    > endpoint a/x@host1 ports=224.0.0.1:80:80
    invalid-value /endpoints/0/ports/0/hostAddress: 224.0.0.1 is not an address that a host can have
    > endpoint a/x@host1 ports=::1:80:80
    invalid-value /endpoints/0/ports/0/hostAddress: No port can be published at ::1: use 127.0.0.1
    > endpoint a/x@host1 ports=fe80::1:80:80
    invalid-value /endpoints/0/ports/0/hostAddress: No port can be published at fe80::1: it is link-local
  `);
});

Deno.test("an endpoint has at most 256 published ports, and 32 at level 2", () => {
  const c = new StateConversation();
  c.check(CLUSTER);
  const ports = (count: number) =>
    Array.from({ length: count }, (_, index) => `${index + 1}:80`).join(",");
  assert.equal(
    c.say(`endpoint a/x@host1 ports=${ports(257)}`),
    "invalid-value /endpoints/0/ports: There are 257 items, not 0 to 256",
  );
  assert.match(c.say(`endpoint a/x@host1 ports=${ports(33)}`), /^invalid-value/);
  assert.match(c.say(`endpoint a/x@host1 ports=${ports(32)}`), / rev 6 /);
  assert.equal(c.state.endpoints.get(idOf("x"))?.ports.length, 32);
});

Deno.test("endpoints of one network with the same first alias share a port of every host", () => {
  new StateConversation().check(`${CLUSTER}
    > endpoint a/web1@host1 aliases=web ports=8080:80/ingress
    web1 10.64.0.2 02:00:0a:40:00:02 | rev 6 | changed <host1> <host2>
    > endpoint a/web2@host1 aliases=web,two ports=8080:81/ingress
    web2 10.64.0.3 02:00:0a:40:00:03 | rev 7 | changed <host1> <host2>
    > endpoint a/x@host2 aliases=two,web ports=8080:80/ingress
    port-taken /endpoints/0/ports/0/hostPort: TCP ingress port 8080 already forwards to the endpoint web1 of a. Endpoints share it if they are on one network and have the same first alias | {"endpoint":"<web1>"}
    > endpoint b/x@host2 aliases=web ports=8080:80/ingress
    port-taken /endpoints/0/ports/0/hostPort: TCP ingress port 8080 already forwards to the endpoint web1 of a. Endpoints share it if they are on one network and have the same first alias | {"endpoint":"<web1>"}
    > endpoint a/x@host2 ports=9000:80/ingress a/y@host2 ports=9000:80/ingress
    port-taken /endpoints/1/ports/0/hostPort: TCP ingress port 9000 already forwards to the endpoint x of a. Endpoints share it if they are on one network and have the same first alias | {"endpoint":"<x>"}
    > drop web2
    ids <web2> | rev 8 | changed <host1> <host2>
  `);
});

Deno.test("a port of every host is taken on each of them", () => {
  new StateConversation().check(`${CLUSTER}
    > endpoint a/web@host1 ports=8080:80/ingress
    web 10.64.0.2 02:00:0a:40:00:02 | rev 6 | changed <host1> <host2>
    > endpoint b/x@host2 ports=127.0.0.1:8080:80
    port-taken /endpoints/0/ports/0/hostPort: TCP ingress port 8080 already forwards to the endpoint web of a | {"endpoint":"<web>"}
    > endpoint b/x@host2 ports=8080:80/udp,9000:80
    x 10.64.1.2 02:01:0a:40:01:02 | rev 7 | changed <host2>
    > endpoint a/y@host1 ports=9000:80/ingress
    port-taken /endpoints/0/ports/0/hostPort: TCP port 9000 of host2 already forwards to the endpoint x of b | {"endpoint":"<x>"}
  `);
});

Deno.test("a port of every host on an encrypted network needs level 5 of the managers and of its own host", () => {
  const c = new StateConversation();
  c.check(`${CLUSTER}
    > network vault encrypted=yes
    vault 10.64.2.0/24 vni 4098 slot 0 epochs 1 | rev 6
  `);
  const publish = (host: string) => c.say(`endpoint vault/x@${host} ports=8080:80/ingress`);
  assert.match(
    publish("host1"),
    /^upgrade-needed .*mode: .* cluster is at level 2\. Upgrade host1 /,
  );
  c.say("describe host1 level=5");
  c.say("raise 5");
  assert.match(publish("host2"), /^upgrade-needed .* on the host of its endpoint\. Upgrade host2 /);
  assert.match(publish("host1"), /^x 10.64.2.2 .* changed <host1> <host2>/);
  assert.match(c.say("endpoint a/y@host1 ports=8080:80/ingress"), /^port-taken/);
});

Deno.test("a port of every host is published at all addresses", () => {
  new StateConversation().check(`${CLUSTER}
    > endpoint a/x@host1 ports=127.0.0.1:8080:80/ingress
    invalid-value /endpoints/0/ports/0/hostAddress: An ingress port cannot be bound to one address. Remove the address, or publish in host mode
  `);
});

Deno.test("a host without a gateway publishes no ports, and can be on every network", () => {
  new StateConversation().check(`${CLUSTER}
    > describe host2 gateway=no-nf_nat
    <host2> | rev 6
    > endpoint a/web@host2 ports=8080:80
    gateway-unavailable /endpoints/0/ports: The node host2 cannot publish ports: no-nf_nat | {"node":"<host2>"}
    > network open internal=no
    open 10.64.2.0/24 vni 4098 | rev 7
    > endpoint open/web@host2
    web 10.64.2.2 02:02:0a:40:02:02 | rev 8 | changed <host2>
  `);
});
