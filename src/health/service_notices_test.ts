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

Deno.test("the notice explains the deadlock only for a service that refuses because its replicas are starting", () => {
  const textFor = (...replicas) => {
    const services = [{
      name: "etcd1",
      networkId: "n",
      addresses: [],
      replicas,
      outdatedNodes: [],
    }];
    return [...serviceNotices({ services, networks: [{ id: "n", name: "shop" }] })][0].text;
  };
  const starting = { state: "starting", isBackend: false };
  assert.match(
    textFor(starting),
    /wait for each other.*`agent service rm shop etcd1`.*tasks\.etcd1/,
  );
  assert.doesNotMatch(textFor(), /wait for each other/);
  assert.doesNotMatch(textFor(starting, { state: "unhealthy", isBackend: true }), /wait for each/);
});
