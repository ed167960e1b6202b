import assert from "node:assert/strict";
import { type Asked, TestClient } from "../testing/client.ts";

/** Root gives host2 this role after the leader has checked an operator's request, and before it writes it. */
async function race(client: TestClient, role: string, method: string, asked: Asked): Promise<void> {
  const { control } = client;
  const write = control.write;
  control.write = async (request) => {
    control.write = write;
    await client.ask("PATCH", "/v1/nodes/host2", { body: { role } });
    return control.write(request);
  };
  const as = { kind: "operator", role: "operator", id: control.newId() } as const;
  const { json } = await client.ask(method, "/v1/nodes/host2?rotate=false", { ...asked, as });
  assert.equal(json?.code, "revision-mismatch");
}

Deno.test("an operator that guesses the next revision does not undo a demotion", async () => {
  const client = new TestClient();
  await client.ask("PATCH", "/v1/nodes/host2", { body: { role: "manager" } });
  const headers = { "if-match": `"${client.control.state.revision + 1}"` };
  await race(client, "worker", "PATCH", { body: {}, headers });
});

Deno.test("an operator does not remove a worker that is just being promoted", () =>
  race(new TestClient(), "manager", "DELETE", {}));
