import assert from "node:assert/strict";
import { endpointOf, idOf, networkOf, projectionOf } from "../../names/testing/messages.ts";
import { decodeProjectionFile, encodeProjectionFile } from "./projection_file.ts";

Deno.test("only a router with a fixed source writes a file that release 0.7.0 refuses", () => {
  const endpoints = [endpointOf(1, 2, "here"), { ...endpointOf(1, 3, "there"), nodeId: idOf(2) }];
  const versions = endpoints.map(({ id }) => {
    const routes = [{ prefix: "203.0.113.0/24", endpointId: id, source: "198.51.100.7" }];
    const projection = projectionOf({ ...networkOf(1, "acme", endpoints), routes });
    const bytes = encodeProjectionFile({ bootId: "boot", projection });
    assert.deepEqual(decodeProjectionFile(bytes).projection, projection);
    return JSON.parse(new TextDecoder().decode(bytes).split("\n")[0]).v;
  });
  assert.deepEqual(versions, [5, 1]);
});
