/**
 * A removed manager that claims to lead. With its old certificate, it sends a node a projection without networks,
 * and with itself as the only manager. Run it on that manager's host.
 *
 * Arguments: the file with its certificate and key, its own address, and the node's record.
 *
 * @module
 */
import { createServer } from "node:https";
import { encodeFrame, encodeUtf8 } from "../../../src/base/mod.ts";
import { ProjectionAssembly } from "../../../src/host/leader/projection_assembly.ts";
import { StreamFrame } from "../../../src/protocol/mod.ts";

const [identityPath = "", address = "", record = "{}"] = Deno.args;
const identity = Deno.readTextFileSync(identityPath);
const { clusterId, nodeId, vtepAddress, incarnation } = JSON.parse(record);

const nothing = { pieces: [] };
const value = {
  v: 2,
  clusterId,
  incarnation: incarnation.id,
  generation: incarnation.generation,
  node: { id: nodeId, index: 1, vtepAddress, bootKey: null },
  networks: nothing,
  published: nothing,
  retained: nothing,
  installed: nothing,
  goneUpTo: 0,
};
const digest = "A".repeat(43);
const frame = {
  kind: StreamFrame.projection,
  header: {
    revision: 10 ** 9,
    stateTimeMs: Date.now(),
    digest,
    part: 0,
    parts: 1,
    managers: [{ id: "a".repeat(26), address, keys: [] }],
  },
  body: encodeUtf8(JSON.stringify({ [digest]: [value] })),
};
// This throws if a node would refuse the projection for its format, and so make the attack void.
new ProjectionAssembly().add(frame);

const server = createServer({ key: identity, cert: identity }, (request, response) => {
  console.log(`${request.method} ${request.url}`);
  request.resume();
  if (request.url === "/v1/self/projection") {
    response.writeHead(200, { "content-type": "application/vnd.agent.frames" });
    response.write(encodeFrame(frame));
    return;
  }
  response.setHeader("content-type", "application/json");
  response.end(JSON.stringify({ v: 1, stateTimeMs: Date.now(), seenBefore: 0 }));
});
server.on("connection", () => console.log("connected"));
server.listen(7443, () => console.log("listening"));
