import assert from "node:assert/strict";
import { createConfig, lintFromString } from "@redocly/openapi-core";
import { clusterAppRoutes } from "../../manager/api/mod.ts";
import { openApiDocument } from "../../protocol/http/testing/document.ts";
import { hostAppRoutes } from "./host_app.ts";

/** Those of `redocly lint`. Unlike that command, its library has no telemetry and no check for updates. */
async function errorsIn(document: object): Promise<string[]> {
  const config = await createConfig({ extends: ["recommended"] });
  const problems = await lintFromString({ source: JSON.stringify(document), config });
  return problems.filter(({ severity }) => severity === "error")
    .map(({ ruleId, message, location }) => `${ruleId}: ${message} ${location[0].pointer}`);
}

Deno.test("Redocly finds no error in the document of either server", async () => {
  const cluster = clusterAppRoutes("1.0.0");
  const host = hostAppRoutes({ agentVersion: "1.0.0", forwardedRoutes: () => Promise.resolve([]) });
  const info = { title: "agent", version: "1.0.0" };
  assert.deepEqual(await errorsIn(openApiDocument(cluster, info)), []);
  assert.deepEqual(await errorsIn(openApiDocument([...cluster, ...host], info)), []);
  assert.match(
    `${await errorsIn({ ...openApiDocument(host, info), servers: [] })}`,
    /no-empty-servers/,
  );
});
