import fc from "fast-check";

const network = fc.constantFrom("a", "b", "c", "e");
const encrypted = fc.constantFrom("c", "d", "e");
const host = fc.constantFrom("host1", "host2", "host3");
const endpoint = fc.constantFrom("x1", "x2", "x3", "x4", "x5", "x6");

/** One of these options, or none. */
function maybe(...choices: readonly string[]): fc.Arbitrary<string> {
  return fc.constantFrom("", ...choices.map((choice) => ` ${choice}`));
}

const place = fc.tuple(
  network,
  endpoint,
  host,
  maybe("", "ip=10.1.0.2", "ip=10.1.0.3", "ip=10.1.0.66"),
  maybe("", "mac=02:aa:00:00:00:01", "mac=02:00:0a:01:00:03"),
).map(([net, name, node, ip, mac]) => `${net}/${name}@${node}${ip}${mac}`);

/** Lines of a conversation with few names, addresses and numbers, so that commands often conflict. */
export const conflictingLine: fc.Arbitrary<string> = fc.oneof(
  fc.tuple(
    network,
    maybe("id=a"),
    maybe("subnet=10.1.0.0/29", "subnet=10.1.0.0/24", "subnet=10.9.0.0/16"),
    maybe("allow=host2", "having=zone:a", "mtu=1000", "mtu=2000", "encrypted=yes"),
  ).map(([name, id, subnet, more]) => `network ${name}${id}${subnet}${more}`),
  fc.tuple(network, maybe("allow=any", "allow=host1,host3", "having=zone:a"), maybe("mtu=900"))
    .map(([name, allow, mtu]) => `change ${name}${allow}${mtu}`),
  fc.tuple(network, maybe("if=3")).map(([name, when]) => `delete ${name}${when}`),
  fc.array(place, { minLength: 1, maxLength: 3 }).map((places) => `endpoint ${places.join(" ")}`),
  fc.array(endpoint, { minLength: 1, maxLength: 2 }).map((names) => `drop ${names.join(" ")}`),
  fc.tuple(host, maybe("role=manager token=boss", "token=once"), maybe("labels=zone:a"))
    .map(([name, token, labels]) => `join ${name}${token}${labels}`),
  fc.tuple(
    host,
    maybe("mtu=1300", "routes=10.1.0.0/27", "vtep=10.1.0.77", "hostname=host1", "encryption=none"),
  )
    .map(([name, facts]) => `describe ${name}${facts}`),
  fc.tuple(host, maybe("labels=zone:a")).map(([name, labels]) => `label ${name}${labels}`),
  fc.tuple(host, fc.constantFrom("k1", "k2", "host1")).map(([name, key]) =>
    `certify ${name} key=${key}`
  ),
  host.map((name) => `remove ${name}`),
  fc.tuple(encrypted, fc.integer({ min: 2, max: 9 })).map(([name, epoch]) =>
    `rotate ${name} ${epoch}`
  ),
  fc.tuple(encrypted, fc.integer({ min: 1, max: 8 })).map(([name, epoch]) =>
    `retire ${name} ${epoch} ${epoch + 1}`
  ),
  fc.tuple(host, fc.integer({ min: 1, max: 9 }), maybe("boot=boot2", "incarnation=old"))
    .map(([name, number, more]) => `publish ${name} key=k${number} number=${number}${more}`),
  fc.tuple(maybe("slots=0,1", "slots=2"), maybe("indexes=2,3", "indexes=4"), maybe("upTo=20"))
    .map(([slots, indexes, upTo]) => `free${slots}${indexes}${upTo}`),
  fc.tuple(encrypted, maybe("every=5", "every=none", "every=4")).map(([name, every]) =>
    `change ${name}${every}`
  ),
  fc.tuple(encrypted, endpoint, host).map(([name, id, node]) => `endpoint ${name}/${id}@${node}`),
  encrypted.map((name) => `network ${name} encrypted=${name}`),
  host.map((name) => `join ${name}`),
  network.map((name) => `network ${name}`),
  fc.tuple(network, endpoint, host).map(([name, id, node]) => `endpoint ${name}/${id}@${node}`),
  fc.tuple(endpoint, host).map(([id, node]) => `endpoint a/${id}@${node}`),
  place.map((one) => `endpoint ${one}`),
  fc.constantFrom("token once uses=1 seconds=5", "revoke once", "set subnetPrefixLength=28"),
  fc.constantFrom("wait 1", "wait 59", "wait 61"),
  fc.tuple(
    fc.constantFrom("second", "third", "incarnation"),
    fc.constantFrom("keep=host1", "keep=host2", "node=host3", "node=host4 key=k4 id=other"),
    maybe("secrets=x", "secrets=x,y", "secrets=x,y,z"),
  ).map(([incarnation, who, secrets]) => `recover ${incarnation} ${who}${secrets}`),
);
