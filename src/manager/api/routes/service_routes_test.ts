import assert from "node:assert/strict";
import type { JsonObject } from "../../../base/mod.ts";
import { decodeSnapshot, encodeSnapshot } from "../../state/mod.ts";
import { TestClient } from "../testing/client.ts";

const SERVICES = "/v1/networks/shop/services";
const ENDPOINTS = "/v1/networks/shop/endpoints";
const WEB = { name: "web", ports: [{ port: 80 }] };

async function shop() {
  const client = new TestClient();
  client.control.upgradeAll();
  const post = async (path: string, body: JsonObject) =>
    (await client.ask("POST", path, { body })).json;
  await post("/v1/networks", { name: "shop", subnet: "10.64.0.0/29" });
  return { client, post };
}

Deno.test("a service keeps its address, and no endpoint gets it until the service is removed", async () => {
  const { client, post } = await shop();
  const add = (more: JsonObject = {}) => post(ENDPOINTS, { node: "host1", ...more });
  const former = await add({ name: "db" });
  await client.ask("DELETE", `/v1/endpoints/${former.id}`);
  assert.equal((await post(SERVICES, { ...WEB, name: "api", ip: former.ip })).ip, former.ip);
  assert.equal((await post(SERVICES, WEB)).ip, "10.64.0.6");
  const changed = await post(SERVICES, { ...WEB, check: { path: "/up" } });
  assert.deepEqual([changed.ip, changed.check], ["10.64.0.6", { port: 80, path: "/up" }]);
  assert.match((await add({ ip: "10.64.0.6" })).detail, /belongs to the service web/);
  assert.deepEqual([(await add({ name: "db" })).ip, (await add()).ip, (await add()).ip], [
    "10.64.0.3",
    "10.64.0.4",
    "10.64.0.5",
  ]);
  assert.equal((await add()).code, "subnet-exhausted");
  assert.equal((await post(SERVICES, { ...WEB, name: "more" })).code, "subnet-exhausted");
  await client.ask("DELETE", `${SERVICES}?name=web`);
  assert.equal((await add()).ip, "10.64.0.6");
});

Deno.test("a bad or clashing option is refused with its cause, and changes nothing", async () => {
  const { client, post } = await shop();
  const at = (hostPort: number, port = 80) => ({ published: [{ hostPort, port }] });
  await post(SERVICES, { ...WEB, name: "api", ...at(8080) });
  await post(ENDPOINTS, { node: "host1", name: "db", publish: at(5432).published });
  const { revision } = client.control.state;
  for (
    const [more, cause] of [
      [{ ports: [{ port: 80 }, { port: 80 }] }, /80\/tcp is listed twice/],
      [at(81, 81), /81\/tcp is not one of the service's ports \(/],
      [at(8080), /forwards to the service api of shop/],
      [at(5432), /forwards to the endpoint db of shop/],
      [at(7443), /The cluster itself needs/],
      [{ ports: [{ protocol: "udp", port: 53 }], check: {} }, /no single TCP port/],
      [{ check: { path: "/ HTTP/1.1\r\nHost: other" } }, /no spaces/],
      [{ addresses: ["192.168.7.20"] }, /No route of shop covers 192.168.7.20/],
      [{ addresses: ["192.168.7.20"], check: {} }, /fixed addresses cannot have/],
      [{ ip: "10.64.0.2" }, /is taken/],
      [{ ip: "10.64.0.1" }, /cannot be assigned/],
      [{ name: "api", ip: "10.64.0.5" }, /which its clients may have cached\. To change it/],
    ] as const
  ) assert.match((await post(SERVICES, { ...WEB, ...more })).detail, cause);
  assert.match(
    (await post(ENDPOINTS, { node: "host2", publish: at(8080).published })).detail,
    /forwards to the service api/,
  );
  assert.equal(client.control.state.revision, revision);
});

Deno.test("services and drains outlast a snapshot, and end with their network and their endpoint", async () => {
  const { client, post } = await shop();
  const { state } = client.control;
  const { id } = await post(ENDPOINTS, { node: "host1", aliases: ["web"] });
  const drain = () => post(`/v1/endpoints/${id}/drain`, { isDrained: true });
  assert.match((await drain()).detail, /is not a service's replica/);
  await post(SERVICES, { ...WEB, prefer: "site", failsClosed: true });
  await drain();
  const copy = decodeSnapshot(encodeSnapshot(state));
  assert.deepEqual([copy.services(), copy.isDrained(id)], [state.services(), true]);
  await client.ask("DELETE", `/v1/endpoints/${id}`);
  await client.ask("DELETE", "/v1/networks/shop");
  assert.deepEqual([state.services(), state.isDrained(id)], [[], false]);
});
