import assert from "node:assert/strict";
import { containerHostnameIn } from "../../../base/mod.ts";
import { ruleNamesOf } from "../../../protocol/mod.ts";
import { endpointNames, serviceAliasOf } from "./identity.ts";
import { namedContainer } from "../plan/name_warnings.ts";

const ID = "0123456789ab";

function namesOf(Config, settings) {
  return endpointNames("app-web-1", { Id: ID, Config, HostConfig: {} }, settings);
}

Deno.test("other hosts can tell a container's hostname from its aliases, in whatever order Docker lists them", () => {
  for (
    const [Hostname, settings, expected] of [
      ["Web1", { Aliases: ["web"], DNSNames: ["app-web-1", "web", ID, "Web1"] }, "web1"],
      ["web1", { Aliases: ["web1", "web"], DNSNames: ["app-web-1", "web1", "web", ID] }, "web1"],
      [ID, { Aliases: ["web"], DNSNames: ["app-web-1", "web", ID] }, undefined],
      // Compose 1 passes the id as an alias, in no fixed order.
      [ID, { Aliases: [ID, "web"] }, undefined],
    ]
  ) assert.equal(containerHostnameIn(namesOf({ Hostname }, settings).aliases), expected);
});

Deno.test("a pre_start hook has the rules of its service's names, and none of their clients", () => {
  const Labels = { "com.docker.compose.service": "web", "com.docker.compose.hook": "pre_start" };
  const Config = { Labels, Hostname: "web1" };
  const settings = { Aliases: ["web", "www"], DNSNames: ["app-web-1", "web", "www", ID, "web1"] };
  const names = namesOf(Config, settings);
  for (const name of ["web", "www", "web1"]) {
    assert.ok(!names.aliases.includes(name), name);
    assert.ok(ruleNamesOf(names).includes(name), name);
  }
  assert.deepEqual(serviceAliasOf(Labels), { serviceAlias: "web.one-off.internal" });
  assert.deepEqual(namedContainer(names, { Config }, settings).dropped, []);
});
