import assert from "node:assert/strict";
import { TestClient } from "../testing/client.ts";
import { principalsOf } from "../testing/control.ts";

for (const [method, body] of [["DELETE", undefined], ["PATCH", { role: "worker" }]] as const) {
  for (const [query, rotation] of [["", "due"], ["?rotate=false", "none"]]) {
    Deno.test(`after ${method}${query} of a manager, the rotation is: ${rotation}`, async () => {
      const client = new TestClient();
      await client.ask("PATCH", "/v1/nodes/host2", { body: { role: "manager" } });
      await client.ask(method, `/v1/nodes/host2${query}`, body === undefined ? {} : { body });
      const { json } = await client.ask("GET", "/v1/ca/status");
      assert.deepEqual([json.rotation, json.knownTo], [rotation, ["host2"]]);
    });
  }
}

Deno.test("a change of role holds although the node's certificates change meanwhile", async () => {
  const client = new TestClient();
  const write = client.control.write.bind(client.control);
  client.control.write = async (request) => {
    await write({
      ...request,
      requestId: client.control.newId(),
      command: { kind: "ca.renew", body: {} },
    });
    return await write(request);
  };
  const answer = await client.ask("PATCH", "/v1/nodes/host2", { body: { role: "manager" } });
  assert.equal(answer.status, 200, answer.text);
});

Deno.test("an operator cannot bring a root whose key it knows", async () => {
  const client = new TestClient();
  const { operator } = principalsOf(client.control);
  assert(operator !== undefined);
  const body = { external: { certificate: "root", key: "key" } };
  const answer = await client.ask("POST", "/v1/ca/rotate", {
    body,
    as: operator,
  });
  assert.equal(answer.status, 403, answer.text);
});
