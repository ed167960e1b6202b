import assert from "node:assert/strict";
import { containerHostnameIn } from "../../base/mod.ts";
import { endpointNames } from "./identity.ts";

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
