/** Gives a tenant a closed network, and opens one port of its database. Usage: main.ts TENANT PORT */
import createClient from "openapi-fetch";
import type { paths } from "agent-api";

const [name = "tenant", port = "5432"] = Deno.args;
const client = Deno.createHttpClient({
  proxy: { transport: "unix", path: "/run/agent/agent.sock" },
});
const api = createClient<paths>({
  baseUrl: "http://agent",
  fetch: (request) => fetch(request, { client }),
});
const SPEC = "/v1/networks/{network}/spec";
const path = { network: name };

// This can be repeated. It leaves `rules` out, so a network that exists keeps its rules.
const made = await api.PUT(SPEC, { params: { path }, body: { name, defaultAction: "deny" } });
if (made.error) throw new Error(made.error.detail);
console.log(`${name}: ${made.data.action}`);

// Read, change, write back. If-Match keeps this from undoing what somebody has changed meanwhile.
for (;;) {
  const read = await api.GET(SPEC, { params: { path } });
  if (read.error) throw new Error(read.error.detail);
  const rules = [...read.data.rules ?? [], { from: "web", to: "db", ports: [Number(port)] }];
  const header = { "If-Match": read.response.headers.get("etag") ?? "" };
  const written = await api.PUT(SPEC, { params: { path, header }, body: { ...read.data, rules } });
  if (written.error?.code === "revision-mismatch") continue;
  if (written.error) throw new Error(written.error.detail);
  for (const { to } of written.data.changes) console.log(`allowed ${to}`);
  break;
}
