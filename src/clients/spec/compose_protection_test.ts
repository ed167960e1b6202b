import assert from "node:assert/strict";
import { parseComposeFile } from "./compose_file.ts";

const parse = (text, resolved = null) => parseComposeFile(text, { resolved, project: "p" });
const withNetwork = (body) =>
  `services: { web: { networks: [a] } }\nnetworks:\n  a:\n    ${body}\n`;

Deno.test("a misplaced or misspelled protection is refused with its line", () => {
  for (
    const body of [
      "encrypted: true",
      "encrypted:",
      "Encrypted: yes",
      "encrpyted: true",
      "enable_encryption: true",
      "intenral: true",
      "defaultAction: deny",
      "default_action: deny",
      "default: deny",
      "egress: deny",
      "egress: false",
      "ingres: count",
      "rules: [{ from: a, to: b }]",
      "allowedNodes: []",
      "banned: [192.0.2.1]",
      "rotation-interval: 1h",
      "exclusive: true",
      "driver_opt: { encrypted: '' }",
      "opts: [encrypted=true]",
      "driver_opts: { encypted: '' }",
      "driver_opts: { ENCRYPTED: 1 }",
      "driver_opts: { secure: 'true' }",
      "driver_opts: { encrypted=true }",
      "driver_opts: { internal: 'true' }",
      "driver_opts: { com.docker.network.driver.encrypted: '' }",
      "driver_opts: { encrypted: '', egress: deny }",
      "ipam: { internal: true }",
      "ipam: { options: { encrypted: '' } }",
      "ipam: { driver_opts: { encrypted: '' } }",
      "ipam: { config: [{ subnet: 10.1.0.0/24, internal: true }] }",
      "external: { name: b, encrypted: true }",
      "{ driver: overlya, driver_opts: { encrypted: '' } }",
      "{ driver: bridge, egress: deny }",
    ]
  ) assert.throws(() => parse(withNetwork(body)), { line: 4, message: /would be ignored/ }, body);
});

Deno.test("so is one outside its network, in JSON, or behind an anchor", () => {
  for (
    const text of [
      "networks:\n  a:\nencrypted: true",
      "networks:\n  a:\nexclusive: true\nset: shops",
      "networks:\n  a:\n  driver_opts: { encrypted: '' }",
      "services: { web: {} }\nnetwork: { a: { internal: true } }",
      "services: { web: { egress: deny } }",
      "services: { web: { networks: { a: { internal: true } } } }",
      "services: { web: { networks: { a: { driver_opts: { encrypted: '' } } } } }",
      "x-base: &base { encrypted: true }\nnetworks: { a: { <<: *base } }",
      '{"networks": {"a": {"encrypted": true}}}',
    ]
  ) assert.throws(() => parse(text), /would be ignored/, text);
});

Deno.test("a protection is found both before and after Compose resolves the file", () => {
  const [clean, wrong] = ["{}", "ipam: { options: { encrypted: '' } }"].map(withNetwork);
  assert.throws(() => parse(wrong, clean), /would be ignored/);
  assert.throws(() => parse(clean, wrong), /would be ignored/);
});

Deno.test("a file without services has no unknown field", () => {
  assert.throws(() => parse("networks:\n  a:\n    airgap: true"), {
    line: 3,
    message: /as a list/,
  });
});

Deno.test("valid Compose, and options that ask for nothing, keep working", () => {
  for (
    const body of [
      "{ driver: overlay, attachable: true, external: false, internal: true, driver_opts: { encrypted: '' } }",
      "labels: { encrypted: 'true', ingress: traefik }",
      "x-team: { rules: many }",
      "ipam: { options: { foo: bar } }",
      "ipam: { config: [{ subnet: 10.1.0.0/24, aux_addresses: { ingress: 10.1.0.5 } }] }",
      "driver_opts: { com.docker.network.bridge.default_bridge: 'true', com.docker.network.driver.overlay.vxlanid_list: 4097 }",
      "{ driver: weave, driver_opts: { secure: 'true' } }",
      "{ driver: bridge, internal: true }",
      "{ encrypted: false, egress: allow, later: 1 }",
    ]
  ) assert.doesNotThrow(() => parse(withNetwork(body)), body);
  const { networks } = parse(`
services:
  ingress: { networks: { internal: , default: }, environment: { ENCRYPTED: 1 }, secrets: [rules], isolation: default, privileged: true }
networks: { internal: }
secrets: { rules: { external: true } }
volumes: { data: { driver_opts: { encrypted: "true" } } }`);
  assert.deepEqual(networks.map(({ name }) => name), ["p_default", "p_internal"]);
});

Deno.test("a valid option that only looks protective gets a note", () => {
  const notes = (body) => parse(withNetwork(body)).compose.ignored.join();
  assert.match(
    notes("driver_opts: { com.docker.network.bridge.enable_icc: 'false' }"),
    /--default deny/,
  );
  assert.match(notes("x-encrypted: true"), /does not protect/);
});
