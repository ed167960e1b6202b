import assert from "node:assert/strict";
import { StateConversation } from "../testing/conversation.ts";

Deno.test("an endpoint gets the lowest free address and the MAC that belongs to it", () => {
  new StateConversation().check(`
    > init host1
    <host1> | rev 1 | changed settings authority managers <host1>
    > network a
    a 10.64.0.0/24 vni 4096 | rev 2
    > endpoint a/web@host1
    web 10.64.0.2 02:00:0a:40:00:02 | rev 3 | changed <host1>
    > endpoint a/-db@host1
    (unnamed) 10.64.0.3 02:00:0a:40:00:03 | rev 4 | changed <host1>
    > endpoint a/x@host1 ip=10.64.0.5
    x 10.64.0.5 02:00:0a:40:00:05 | rev 5 | changed <host1>
    > endpoint a/y@host1 a/z@host1
    y 10.64.0.4 02:00:0a:40:00:04, z 10.64.0.6 02:00:0a:40:00:06 | rev 6 | changed <host1>
    > drop db
    ids <db> | rev 7 | changed <host1>
    > endpoint a/new@host1
    new 10.64.0.3 02:00:0a:40:00:03 | rev 8 | changed <host1>
  `);
});

Deno.test("a chosen address must be in the subnet, free and not reserved", () => {
  new StateConversation().check(`
    > init host1
    <host1> | rev 1 | changed settings authority managers <host1>
    > network a
    a 10.64.0.0/24 vni 4096 | rev 2
    > endpoint a/web@host1 ip=10.64.0.9
    web 10.64.0.9 02:00:0a:40:00:09 | rev 3 | changed <host1>
    > endpoint a/b@host1 ip=10.64.0.9
    address-taken /endpoints/0/ip: 10.64.0.9 is taken in a | {"endpoint":"<web>"}
    > endpoint a/b@host1 ip=10.64.1.9
    address-outside-subnet /endpoints/0/ip: 10.64.1.9 is not in 10.64.0.0/24
    > endpoint a/b@host1 ip=10.64.0.0
    invalid-value /endpoints/0/ip: 10.64.0.0 cannot be assigned: in 10.64.0.0/24, the two lowest IP addresses and the highest address are reserved
    > endpoint a/b@host1 ip=10.64.0.1
    invalid-value /endpoints/0/ip: 10.64.0.1 cannot be assigned: in 10.64.0.0/24, the two lowest IP addresses and the highest address are reserved
    > endpoint a/b@host1 ip=10.64.0.255
    invalid-value /endpoints/0/ip: 10.64.0.255 cannot be assigned: in 10.64.0.0/24, the two lowest IP addresses and the highest address are reserved
    > endpoint a/b@host1 ip=10.64.0.999
    invalid-value /endpoints/0/ip: "10.64.0.999" is not an IP address
    > endpoint a/b@host1 ip=fd00::9
    invalid-value /endpoints/0/ip: This must be an IPv4 address. The endpoint's IPv6 address is computed from it
    > endpoint a/b@host1 ip=10.64.0.254
    b 10.64.0.254 02:00:0a:40:00:fe | rev 4 | changed <host1>
  `);
});

Deno.test("a chosen MAC must be free, and one that an interface can have", () => {
  new StateConversation().check(`
    > init host1
    <host1> | rev 1 | changed settings authority managers <host1>
    > network a
    a 10.64.0.0/24 vni 4096 | rev 2
    > network b
    b 10.64.1.0/24 vni 4097 | rev 3
    > endpoint a/web@host1 mac=02:AA:00:00:00:01
    web 10.64.0.2 02:aa:00:00:00:01 | rev 4 | changed <host1>
    > endpoint a/b@host1 mac=02:aa:00:00:00:01
    mac-taken /endpoints/0/mac: 02:aa:00:00:00:01 is taken in a | {"endpoint":"<web>"}
    > endpoint a/b@host1 mac=01:00:5e:00:00:01
    invalid-value /endpoints/0/mac: "01:00:5e:00:00:01" is a group address or zero: no interface can have it
    > endpoint a/b@host1 mac=00:00:00:00:00:00
    invalid-value /endpoints/0/mac: "00:00:00:00:00:00" is a group address or zero: no interface can have it
    > endpoint a/b@host1 mac=02:aa
    invalid-value /endpoints/0/mac: "02:aa" is not a MAC address such as 02:00:0a:40:00:02
    > endpoint a/b@host1 mac=02:00:0a:40:00:07
    mac-taken /endpoints/0/mac: 02:00:0a:40:00:07 belongs to the address 10.64.0.7
    > endpoint a/b@host1 ip=10.64.0.7 mac=02:00:0a:40:00:07
    b 10.64.0.7 02:00:0a:40:00:07 | rev 5 | changed <host1>
    > endpoint b/c@host1 mac=02:aa:00:00:00:01
    c 10.64.1.2 02:aa:00:00:00:01 | rev 6 | changed <host1>
  `);
});

Deno.test("a name is unique in its network", () => {
  new StateConversation().check(`
    > init host1
    <host1> | rev 1 | changed settings authority managers <host1>
    > network a
    a 10.64.0.0/24 vni 4096 | rev 2
    > network b
    b 10.64.1.0/24 vni 4097 | rev 3
    > endpoint a/web@host1
    web 10.64.0.2 02:00:0a:40:00:02 | rev 4 | changed <host1>
    > endpoint a/web@host1 id=other
    name-taken /endpoints/0/name: An endpoint of a is already called "web" | {"endpoint":"<web>"}
    > endpoint b/web@host1 id=other
    web 10.64.1.2 02:01:0a:40:01:02 | rev 5 | changed <host1>
    > endpoint b/Web@host1
    invalid-value /endpoints/0/name: A name is 1 to 63 of a-z, 0-9, hyphens and underscores, with a letter or digit at both ends, and does not look like an id
  `);
});

Deno.test("several endpoints are created all or none", () => {
  new StateConversation().check(`
    > init host1
    <host1> | rev 1 | changed settings authority managers <host1>
    > network a
    a 10.64.0.0/24 vni 4096 | rev 2
    > network b
    b 10.64.1.0/24 vni 4097 | rev 3
    > endpoint a/web@host1 b/db@host1
    web 10.64.0.2 02:00:0a:40:00:02, db 10.64.1.2 02:01:0a:40:01:02 | rev 4 | changed <host1>
    > endpoint a/x@host1 nowhere/y@host1
    not-found /endpoints/1/networkId: There is no network <nowhere>
    > endpoint a/x@host1 b/db@host1 id=y
    name-taken /endpoints/1/name: An endpoint of b is already called "db" | {"endpoint":"<db>"}
    > endpoint a/x@host1 a/x@host1 id=y
    name-taken /endpoints/1/name: An endpoint of a is already called "x"
    > endpoint a/x@host1 b/x@host1
    invalid-value /endpoints/1/id: An endpoint already has this ID
    > endpoint a/x@host1 b/y@host9
    not-found /endpoints/1/nodeId: There is no node <host9>
    > endpoint a/x@host1 a/y@host1 ip=10.64.0.3
    x 10.64.0.4 02:00:0a:40:00:04, y 10.64.0.3 02:00:0a:40:00:03 | rev 5 | changed <host1>
    > endpoint a/p@host1 ip=10.64.0.9 a/q@host1 ip=10.64.0.9
    address-taken /endpoints/1/ip: 10.64.0.9 is taken in a
    > endpoint a/p@host1 mac=02:aa:00:00:00:09 a/q@host1 mac=02:aa:00:00:00:09
    mac-taken /endpoints/1/mac: 02:aa:00:00:00:09 is taken in a
  `);
});

Deno.test("a node that is not allowed on a network gets no endpoint there", () => {
  new StateConversation().check(`
    > init host1 labels=zone:a
    <host1> | rev 1 | changed settings authority managers <host1>
    > token token
    token worker uses 10 | rev 2
    > join host2 labels=zone:b
    <host2> host2 | rev 3 | changed <host2>
    > network listed allow=host1
    listed 10.64.0.0/24 vni 4096 | rev 4
    > network labelled having=zone:b
    labelled 10.64.1.0/24 vni 4097 | rev 5
    > network nobody allow=
    nobody 10.64.2.0/24 vni 4098 | rev 6
    > endpoint listed/a@host1
    a 10.64.0.2 02:00:0a:40:00:02 | rev 7 | changed <host1>
    > endpoint listed/b@host2
    node-not-allowed /endpoints/0/nodeId: The node host2 may not attach to listed: allow it with \`agent network update listed --allow-node host2\`, or use a different node | {"node":"<host2>","network":"<listed>"}
    > endpoint labelled/c@host1
    node-not-allowed /endpoints/0/nodeId: The node host1 may not attach to labelled: allow it with \`agent network update labelled --allow-node host1\`, or use a different node | {"node":"<host1>","network":"<labelled>"}
    > endpoint labelled/d@host2
    d 10.64.1.2 02:01:0a:40:01:02 | rev 8 | changed <host2>
    > endpoint nobody/e@host1
    node-not-allowed /endpoints/0/nodeId: The node host1 may not attach to nobody: allow it with \`agent network update nobody --allow-node host1\`, or use a different node | {"node":"<host1>","network":"<nobody>"}
  `);
});

Deno.test("a request for an address in a full subnet is refused", () => {
  new StateConversation().check(`
    > init host1
    <host1> | rev 1 | changed settings authority managers <host1>
    > network a subnet=10.9.0.0/29
    a 10.9.0.0/29 vni 4096 | rev 2
    > endpoint a/a@host1 a/b@host1 a/c@host1 a/d@host1
    a 10.9.0.2 02:00:0a:09:00:02, b 10.9.0.3 02:00:0a:09:00:03, c 10.9.0.4 02:00:0a:09:00:04, d 10.9.0.5 02:00:0a:09:00:05 | rev 3 | changed <host1>
    > endpoint a/e@host1 a/f@host1
    subnet-exhausted /endpoints/1: All addresses of 10.9.0.0/29 are taken in a. Delete endpoints, or run \`agent network update a --grow\`
    > endpoint a/e@host1
    e 10.9.0.6 02:00:0a:09:00:06 | rev 4 | changed <host1>
    > endpoint a/f@host1
    subnet-exhausted /endpoints/0: All addresses of 10.9.0.0/29 are taken in a. Delete endpoints, or run \`agent network update a --grow\`
    > drop c
    ids <c> | rev 5 | changed <host1>
    > endpoint a/f@host1
    f 10.9.0.4 02:00:0a:09:00:04 | rev 6 | changed <host1>
  `);
});

Deno.test("deleting an endpoint that no longer exists is no error", () => {
  new StateConversation().check(`
    > init host1
    <host1> | rev 1 | changed settings authority managers <host1>
    > network a
    a 10.64.0.0/24 vni 4096 | rev 2
    > endpoint a/web@host1
    web 10.64.0.2 02:00:0a:40:00:02 | rev 3 | changed <host1>
    > drop web gone web if=9
    revision-mismatch: The object has changed: its revision is 3, not 9. Read it again and repeat the change | {"revision":3}
    > drop web gone web if=3
    ids <web> | rev 4 | changed <host1>
    > drop web gone
    ids | rev 4
  `);
});

Deno.test("a change of endpoints changes the projections of the network's members, and no others", () => {
  new StateConversation().check(`
    > init host1
    <host1> | rev 1 | changed settings authority managers <host1>
    > token token
    token worker uses 10 | rev 2
    > join host2
    <host2> host2 | rev 3 | changed <host2>
    > join host3
    <host3> host3 | rev 4 | changed <host3>
    > network a
    a 10.64.0.0/24 vni 4096 | rev 5
    > network b
    b 10.64.1.0/24 vni 4097 | rev 6
    > endpoint a/w1@host1
    w1 10.64.0.2 02:00:0a:40:00:02 | rev 7 | changed <host1>
    > endpoint a/w2@host2
    w2 10.64.0.3 02:00:0a:40:00:03 | rev 8 | changed <host1> <host2>
    > endpoint b/w3@host3
    w3 10.64.1.2 02:01:0a:40:01:02 | rev 9 | changed <host3>
    > endpoint b/w4@host3
    w4 10.64.1.3 02:01:0a:40:01:03 | rev 10 | changed <host3>
    > drop w1
    ids <w1> | rev 11 | changed <host1> <host2>
  `);
});

Deno.test("several endpoints can share an alias, but not one that is a name", () => {
  new StateConversation().check(`
    > init host1
    <host1> | rev 1 | changed settings authority managers <host1>
    > network a
    a 10.64.0.0/24 vni 4096 | rev 2
    > network b
    b 10.64.1.0/24 vni 4097 | rev 3
    > endpoint a/web1@host1 aliases=www,web1 a/web2@host1 aliases=www
    web1 10.64.0.2 02:00:0a:40:00:02, web2 10.64.0.3 02:00:0a:40:00:03 | rev 4 | changed <host1>
    > endpoint a/x@host1 aliases=y,web2
    name-taken /endpoints/0/aliases/1: An endpoint of a is already called "web2" | {"endpoint":"<web2>"}
    > endpoint a/x@host1 a/y@host1 aliases=x
    name-taken /endpoints/1/aliases/0: An endpoint of a is already called "x"
    > endpoint a/www@host1
    name-taken /endpoints/0/name: An endpoint of a already has the alias "www" | {"endpoint":"<web1>"}
    > endpoint a/x@host1 aliases=y a/y@host1
    name-taken /endpoints/1/name: An endpoint of a already has the alias "y"
    > endpoint b/www@host1 aliases=web1
    www 10.64.1.2 02:01:0a:40:01:02 | rev 5 | changed <host1>
    > drop web1
    ids <web1> | rev 6 | changed <host1>
    > endpoint a/www@host1 id=other
    name-taken /endpoints/0/name: An endpoint of a already has the alias "www" | {"endpoint":"<web2>"}
    > drop web2
    ids <web2> | rev 7 | changed <host1>
    > endpoint a/www@host1 id=other
    www 10.64.0.4 02:00:0a:40:00:04 | rev 8 | changed <host1>
  `);
});

Deno.test("names and aliases are DNS labels in lower case, so that none differ only in case", () => {
  const c = new StateConversation();
  for (const line of ["init host1", "network a"]) c.say(line);
  const bad =
    "A name is 1 to 63 of a-z, 0-9, hyphens and underscores, with a letter or digit at both ends, " +
    "and does not look like an id";
  for (const text of ["Web", "web.shop", "web_", "web-", "w".repeat(64), "", "a".repeat(26)]) {
    const fault = (field: string) => `invalid-value /endpoints/0/${field}: ${bad}`;
    assert.equal(c.say(`endpoint a/-x@host1 name=${text}`), fault("name"), text);
    if (text.includes(".")) continue;
    assert.equal(c.say(`endpoint a/-x@host1 aliases=${text}`), fault("aliases/0"), text);
  }
  assert.equal(
    c.say(`endpoint a/-x@host1 aliases=${Array(33).fill("a")}`),
    "invalid-value /endpoints/0/aliases: There are 33 items, not 0 to 32",
  );
  assert.match(
    c.say("endpoint a/-x@host1 aliases=a,b,c,d,e,f,g,h,i"),
    /more than 8 aliases is not valid at the level/,
  );
  assert.match(c.say(`endpoint a/-x@host1 aliases=a,b,c,d,e,f,g,${"h".repeat(63)}`), / rev 3 /);
});
