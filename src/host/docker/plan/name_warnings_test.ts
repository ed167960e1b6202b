import assert from "node:assert/strict";
import { containerNames } from "../../../base/mod.ts";
import { namedContainer, nameWarnings } from "./name_warnings.ts";

const VOLUME = { Type: "volume", RW: true };

function warningsOf(
  { Aliases = ["db"], Mounts = [VOLUME], Labels = {}, other = {}, services = [] },
) {
  const names = containerNames("app-db-1", Aliases);
  const endpoints = [
    { id: "own", nodeId: "here", ...names },
    { id: "peer", nodeId: "there", aliases: ["db"], ...other },
  ];
  const container = namedContainer(names, { Config: { Labels }, Mounts }, { Aliases });
  return nameWarnings("app-db-1", container, "own", { name: "shop", endpoints, services }).join();
}

Deno.test("a container with a volume gets a warning if a different host has its alias, unless it is a replica", () => {
  assert.match(warningsOf({}), /app-db-1 has a volume.* also called db on shop/);
  for (
    const harmless of [
      { Mounts: [{ Type: "bind", RW: true }, { ...VOLUME, RW: false }] },
      { Labels: { "agent.replica": "true" } },
      { other: { nodeId: "here" } },
      { other: { isKept: true } },
      { other: { aliases: ["web"] } },
      { services: [{ name: "db" }] },
    ]
  ) assert.equal(warningsOf(harmless), "", JSON.stringify(harmless));
});

Deno.test("an alias without room is named, and the container's id is not", () => {
  const sites = (length) => Array.from({ length }, (_, at) => `Site${at + 1}.example`);
  assert.equal(warningsOf({ Aliases: [...sites(32), "0123456789ab"] }), "");
  assert.match(
    warningsOf({ Aliases: sites(33) }),
    /cannot resolve app-db-1 as site33.example, and/,
  );
});
