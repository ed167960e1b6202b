import assert from "node:assert/strict";
import { serviceNotices } from "./service_notices.ts";

function noticesFor(service: object): string[] {
  const services = [{
    name: "web",
    networkId: "n",
    addresses: [],
    replicas: [],
    outdatedNodes: [],
    ...service,
  }];
  const seen = {
    services,
    networks: [{ id: "n", name: "shop" }],
    nodes: [{ id: "h", hostname: "old" }],
  };
  return [...serviceNotices(seen)].map(({ tone, title }) => `${tone}: ${title}`);
}

Deno.test("a service needs a look when no replica is ready, or a host knows no services", () => {
  const [ready, ill] = ["ready", "unhealthy"].map((state) => ({ state, isBackend: true }));
  assert.deepEqual(noticesFor({ replicas: [ready, ill] }), []);
  assert.deepEqual(noticesFor({ addresses: ["192.168.7.20"] }), []);
  assert.deepEqual(noticesFor({}), ["bad: No replica of web.shop is ready"]);
  assert.deepEqual(noticesFor({ replicas: [ill] }), ["warn: No replica of web.shop is ready"]);
  assert.deepEqual(noticesFor({ replicas: [ready], outdatedNodes: ["h"] }), [
    "warn: Services on shop have no virtual IPs on old",
  ]);
});
