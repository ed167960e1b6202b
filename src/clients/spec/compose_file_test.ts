import assert from "node:assert/strict";
import { isComposeFile, parseComposeFile } from "./compose_file.ts";

const parse = (text, source = {}) =>
  parseComposeFile(text, { resolved: null, directory: "My Mail", ...source });
const namesOf = (...args) => parse(...args).networks.map(({ name }) => name);
const editsOf = (text) =>
  parse(text).compose.networks.flatMap(({ editsFor }) =>
    editsFor({ subnet: "10.1.0.0/24", subnet6: "fd00::/64" }).map(({ text }) => text)
  );

Deno.test("a file of Compose is told from one of specifications", () => {
  for (
    const text of [
      "\ufeffservices:\r\n  a:",
      "networks:\n  # x\n  back:\n",
      '{"services":{}}',
      "include: [a.yml]",
    ]
  ) {
    assert(isComposeFile(text), text);
  }
  for (
    const text of [
      "networks:\n  - name: a\n    services: []",
      "networks:\n- name: a",
      '{"networks":[]}',
      "networks:\n  [{name: a}]",
      "",
    ]
  ) {
    assert(!isComposeFile(text), text);
  }
});

Deno.test("networks get the names that Compose gives them, and only a used default network is made", () => {
  assert.deepEqual(namesOf("services: {a: {}}\nnetworks:\n  backEnd:\n  x: {name: Lan.1}"), [
    "mymail_default",
    "mymail_backend",
    "lan-1",
  ]);
  assert.deepEqual(
    namesOf("name: n\nservices: {a: {network_mode: host}, b: {networks: [x]}}\nnetworks: {x: }"),
    ["n_x"],
  );
  assert.deepEqual(namesOf("name: n\nservices: {a: {}}", { project: "p" }), ["p_default"]);
  assert.deepEqual(
    namesOf("networks: {a: {driver: bridge}, b: {external: true}, c: {external: {name: d}}}"),
    [],
  );
});

Deno.test("encrypted counts in each spelling of Swarm", () => {
  for (const value of ["", '""', "true", '"false"']) {
    assert.equal(
      parse(`networks:\n  a:\n    driver_opts:\n      encrypted: ${value}`).networks[0].encrypted,
      true,
      value,
    );
  }
});

Deno.test("each thing that the driver would refuse is an edit", () => {
  const edits = editsOf(`
services:
  a: { networks: { n: { ipv4_address: 10.1.0.9, ipv6_address: "fd00::7" } }, mac_address: "02:00:00:00:00:01" }
  b: { networks: { n: { ipv4_address: 10.1.0.1 } } }
  c: { networks: { n: { ipv4_address: 10.1.0.10, ipv6_address: "FD00:0::A" } } }
networks:
  n:
    driver: agent
    enable_ipv6: true
    driver_opts: { com.docker.network.bridge.name: br-mail }
    ipam: { driver: agent, config: [{ subnet: 10.1.0.0/24, gateway: 10.1.0.254, aux_addresses: { x: 10.1.0.5 } }, { subnet: 10.2.0.0/24 }] }`);
  assert.deepEqual(edits.map((line) => line.replace(/\. .*/, "")), [
    'networks.n.ipam.config: add { subnet: "fd00::/64" }',
    "networks.n.ipam.config[0].gateway: remove it",
    "networks.n.ipam.config[0].aux_addresses: remove it",
    "networks.n.ipam.config[1]: remove it",
    'networks.n.driver_opts: remove "com.docker.network.bridge.name"',
    'services.a.networks.n.ipv6_address: "fd00::9"',
    "services.a: remove mac_address",
    "services.b.networks.n.ipv4_address: choose another address",
  ]);
});

Deno.test("without Compose, a variable in the networks is refused with its line, and one elsewhere is not", () => {
  assert.throws(() => parse("services: {}\nnetworks: {a: {internal: $X}}"), {
    line: 2,
    message: /Compose is required to resolve/,
  });
  assert.throws(() => parse("services: {a: {extends: b}}"), /Compose is required to resolve/);
  assert.deepEqual(namesOf("services: {a: {image: $X, ports: !reset []}}"), ["mymail_default"]);
  assert.throws(() => parse("networks:\n  a:\n    internal: maybe"), { line: 3 });
});

Deno.test("the name of a link becomes an alias, unless a different service has it", () => {
  const edits = editsOf("services: {web: {links: ['db:database', 'db:old', db]}, db: {}, old: {}}");
  assert.deepEqual(
    edits.filter((text) => /link alias/i.test(text)).map((text) => text.split(/[.,] /)[0]),
    [
      "services.db.networks.default.aliases: add database",
      "services.db: the link alias old works only within one host",
    ],
  );
});

Deno.test("a field without effect is named, but not on a bridge", () => {
  const place =
    "{interface_name: back0, gw_priority: 1, link_local_ips: [169.254.8.8], later: 1, x-own: 1, aliases: [b]}";
  const { ignored } = parse(
    `services: {a: {networks: {default: ${place}, local: ${place}}}}\nnetworks: {local: {driver: bridge}}`,
  ).compose;
  assert.deepEqual(
    ignored.filter((text) => text.startsWith("services.")).map((text) => text.split(" ")[0]),
    ["interface_name", "gw_priority", "link_local_ips", "later"].map((field) =>
      `services.a.networks.default.${field}`
    ),
  );
});

Deno.test("a service publishes only the ports that are meant for all hosts", () => {
  const kept = ["127.0.0.1:81:81", "82", "8000-8009:83", "[::1]:84:84", "85:85/sctp", {
    target: 86,
    published: "86",
    mode: "host",
  }];
  const moved = ["8080:80", "0.0.0.0:53:53/udp", "90-91:50090-50091", {
    target: 443,
    published: 8443,
    mode: "ingress",
  }];
  const [{ published, ports, edit }] =
    parse(JSON.stringify({ services: { a: { ports: [...moved, ...kept], expose: [80, 50051] } } }))
      .compose.services;
  assert.deepEqual(
    published.map(({ hostPort, port, protocol }) => `${hostPort}:${port}/${protocol}`),
    [
      "8080:80/tcp",
      "53:53/udp",
      "90:50090/tcp",
      "91:50091/tcp",
      "8443:443/tcp",
    ],
  );
  assert.deepEqual(ports.map(({ port, lastPort = port }) => lastPort), [
    32767,
    32767,
    50051,
    50090,
    50091,
  ]);
  assert.deepEqual(edit.patch.value, kept);
});

Deno.test("an IPAM option that selects a different network is an edit", () => {
  const fileWith = (options) =>
    `networks:\n  n:\n    driver: agent\n    ipam: { driver: agent, options: ${options}, ` +
    "config: [{ subnet: 10.1.0.0/24 }] }";
  assert.match(
    editsOf(fileWith("{ network: mail }")).join(),
    /^networks.n.ipam.options: remove it. It selects the network "mail" instead of mymail_n/,
  );
  const harmless = fileWith("{ network: mymail_n, foo: bar }");
  assert.deepEqual(editsOf(harmless), []);
  assert.deepEqual(parse(harmless).compose.ignored, ["networks.n.ipam.options.foo has no effect."]);
});
