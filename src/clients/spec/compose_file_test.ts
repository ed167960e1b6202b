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
    "services.b.networks.n.ipv4_address: choose a different one",
  ]);
});

Deno.test("without Compose, a variable in the networks is refused with its line, and one elsewhere is not", () => {
  assert.throws(() => parse("services: {}\nnetworks: {a: {internal: $X}}"), {
    line: 2,
    message: /Only Compose resolves/,
  });
  assert.throws(() => parse("services: {a: {extends: b}}"), /Only Compose resolves/);
  assert.deepEqual(namesOf("services: {a: {image: $X, ports: !reset []}}"), ["mymail_default"]);
  assert.throws(() => parse("networks:\n  a:\n    internal: maybe"), { line: 3 });
});
