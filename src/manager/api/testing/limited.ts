// Limited operators for the tests of the API.
import assert from "node:assert/strict";
import type { Answered, Asked, TestClient } from "./client.ts";

/** Calls the API as a manager. The call must succeed. */
export async function must(client: TestClient, method: string, path: string, body?) {
  const answer = await client.ask(method, path, { body });
  assert.ok(answer.status < 300, `${method} ${path}: ${answer.text}`);
  return answer.json;
}

/** Adds a limited operator, and returns a function that calls the API as that operator. */
export async function addLimited(client: TestClient, name: string, limits, role = "operator") {
  const { id } = await must(client, "POST", "/v1/operators", { name, role, limits });
  const principal = { kind: "operator", id, role, isLimited: true };
  const ask = (method: string, path: string, body?, more: Asked = {}): Promise<Answered> =>
    client.ask(method, path, { body, as: principal, ...more });
  return Object.assign(ask, { principal });
}
