import assert from "node:assert/strict";
import type { RefusedView } from "../../../protocol/schema/mod.ts";
import { TestClient } from "../testing/client.ts";

Deno.test("refused connections get names, and a command only where it widens no limit", async () => {
  const client = new TestClient();
  client.control.upgradeAll();
  const post = async (path: string, body: object) => {
    const answer = await client.ask("POST", `/v1/networks${path}`, { body: { ...body } });
    assert.ok(answer.status < 300, answer.text);
    return answer.json;
  };
  await post("", { name: "shop", defaultAction: "count", subnet6: "fd00:1::/64" });
  const add = (last: number, more: object) =>
    post("/shop/endpoints", { node: "host2", ip: `10.64.0.${last}`, ...more });
  await add(2, { name: "db" });
  await add(3, { name: "web-1", aliases: ["web"] });
  await add(4, { name: "web-2", aliases: ["web"], node: "host3" });
  await add(5, {});
  await add(6, { name: "gate", isHost: true });
  await client.ask("DELETE", `/v1/endpoints/${(await add(7, { name: "job" })).id}`);
  const ports = [{ first: 5432, last: 5432 }];
  const { added } = await post("/shop/rules", {
    rules: [{ from: "web", to: "db", ports, nodes: ["host2"] }],
  });

  const kinds = [
    ["10.64.0.3", "10.64.0.2", 6, 5432],
    ["10.64.0.3", "10.64.0.2", 6, 22],
    ["fd00:1::3", "fd00:1::2", 6, 22],
    ["10.64.0.4", "10.64.0.2", 6, 5432],
    ["10.64.0.5", "10.64.0.2", 6, 5432],
    ["10.64.0.6", "10.64.0.2", 1, null],
    ["10.64.0.7", "10.64.0.2", 17, 5432],
    ["192.168.7.20", "10.64.0.2", 132, null],
    ["10.64.0.2", "10.64.0.255", 17, 137],
    ["10.64.0.4", "10.64.0.2", 6, 22],
    ["10.64.0.2", "10.64.0.3", 17, 44423],
    ["10.64.0.2", "10.64.0.4", 17, 39001],
    ["10.64.0.3", "10.64.0.2", 17, 51820],
  ] as const;
  client.control.counts = {
    allowed: {},
    refused: kinds.map(([source, destination, protocol, port]) => (
      { source, destination, protocol, port, count: 1 }
    )),
    refusedCount: 14,
    uncounted: [client.control.otherWorkerId],
  };
  const { json } = await client.ask("GET", "/v1/networks/shop/rules/counts");
  const lineOf = ({ from, count, command, advice }: RefusedView) =>
    `${count} ${from}: ${command?.replace("agent rule add shop ", "") ?? advice}`;
  assert.deepEqual(json.refused.map(lineOf), [
    "3 web: --from web --to db --port 22/tcp",
    "2 db: --from db --to web --port 32768-65535/udp",
    `1 web-2: The rule ${added[0]} allows it, but only on the hosts that it trusts`,
    "1 10.64.0.5: A rule needs a workload name, but no named workload has the address 10.64.0.5",
    "1 host:host2: --from host:host2 --to db --protocol icmp",
    "1 job: --from job --to db --port 5432/udp",
    "1 192.168.7.20: This protocol can be allowed only by a rule for all protocols and ports",
    "1 db: --from db --to 10.64.0.255/32 --port 137/udp",
    "1 web: --from web --to db --port 51820/udp",
  ]);
  assert.deepEqual([json.refusedCount, json.uncountedNodes], [13, ["host3"]]);
});
