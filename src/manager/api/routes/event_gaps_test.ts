import assert from "node:assert/strict";
import { Level } from "../../../protocol/mod.ts";
import { decodeSnapshot, encodeSnapshot } from "../../state/mod.ts";
import { TestClient } from "../testing/client.ts";
import { addLimited, must } from "../testing/limited.ts";

async function setScene(level?: number) {
  const client = new TestClient();
  const { control } = client;
  control.upgradeAll(level);
  const write = async (command, principal = client.manager) => {
    const requestId = control.newId();
    const origin = { principal, requestId, from: control.steadyMs(), bodyHash: requestId };
    assert.ok((await control.write({ ...origin, command })).ok);
  };
  const relabel = async (id: string, times: number, principal?) => {
    for (let n = 0; n < times; n++) {
      await write(
        { kind: "network.update", body: { id, labels: { run: control.newId() } } },
        principal,
      );
    }
  };
  const { id } = await must(client, "POST", "/v1/networks", { name: "shop" });
  return {
    client,
    write,
    relabel,
    change: (times: number) => relabel(id, times),
    async routine(times: number) {
      for (let n = 0; n < times; n++) {
        const facts = {
          ...control.state.nodes.get(control.workerId).facts,
          agentVersion: `0.0.${n}`,
        };
        await write({ kind: "node.describe", body: { id: control.workerId, facts } });
      }
    },
    events: (query = "") => must(client, "GET", `/v1/events?${query}`),
  };
}

Deno.test("pages by `first` bring every event once, and `limit` keeps the latest", async () => {
  const { client, change, events } = await setScene();
  const start = client.control.state.revision;
  await change(5);
  const all = (await events(`after=${start}`)).items;
  const seen = [];
  for (
    let page;
    (page = await events(`after=${seen.at(-1)?.revision ?? start}&first=2`)).items[0];
  ) {
    assert.deepEqual([page.hasGap, page.completeAfter], [false, 0]);
    seen.push(...page.items);
  }
  assert.deepEqual([seen.length, seen], [5, all]);
  assert.deepEqual((await events("limit=2")).items, all.slice(3));
  assert.equal((await client.ask("GET", "/v1/events?first=1&limit=1")).status, 400);
});

Deno.test("the answer says exactly whether events were dropped, also from the middle of the list", async () => {
  const { client, change, routine, events } = await setScene();
  const hasGap = async (after: number) => (await events(`after=${after}&first=1`)).hasGap;
  const start = client.control.state.revision;
  await change(1001);
  assert.deepEqual([await hasGap(start), await hasGap(start + 1)], [true, false]);
  const middle = client.control.state.revision;
  await routine(101);
  assert.ok((await events("first=1")).items[0].revision < middle);
  assert.equal((await events(`after=${middle}`)).items.length, 100);
  assert.deepEqual([await hasGap(middle), await hasGap(middle + 1)], [true, false]);
  const restored = decodeSnapshot(encodeSnapshot(client.control.state));
  assert.equal(restored.eventsCompleteAfter(), middle + 1);
});

Deno.test("a gap from before the upgrade is reported, and stays out of older snapshots", async () => {
  const { client, change, routine, events } = await setScene(Level.tenants);
  assert.equal((await events()).hasGap, false);
  await change(1000);
  const middle = client.control.state.revision;
  await routine(101);
  assert.equal((await events()).completeAfter, middle + 1);
  assert.doesNotMatch(new TextDecoder().decode(encodeSnapshot(client.control.state)), /eventGaps/);
  client.control.raiseTo(Level.applications);
  assert.ok((await events()).completeAfter >= middle + 1);
});

Deno.test("a limited operator's flood drops only its own events, which outlast its removal", async () => {
  const { client, relabel, change, events } = await setScene();
  const quiet = await addLimited(client, "quiet", { networks: ["a-*"] });
  const noisy = await addLimited(client, "noisy", { networks: ["b-*"] });
  await quiet("POST", "/v1/networks", { name: "a-1" });
  const before = (await events()).items;
  const { id } = (await noisy("POST", "/v1/networks", { name: "b-1" })).json;
  await relabel(id, 1000, noisy.principal);
  const all = await events();
  assert.deepEqual(all.items.slice(0, -1000), before);
  assert.equal(all.hasGap, true);
  const [own, flood] = [
    (await quiet("GET", "/v1/events")).json,
    (await noisy("GET", "/v1/events")).json,
  ];
  assert.deepEqual([own.items, own.hasGap], [before.slice(-1), false]);
  assert.deepEqual([flood.items.length, flood.hasGap], [1000, true]);

  await must(client, "DELETE", "/v1/operators/noisy");
  const { state } = client.control;
  const restored = decodeSnapshot(encodeSnapshot(state));
  assert.deepEqual(encodeSnapshot(restored), encodeSnapshot(state));
  assert.equal(restored.events({ operatorId: noisy.principal.id }).length, 1000);
  await change(1000);
  assert.equal(state.events({ operatorId: noisy.principal.id }).length, 0);
  assert.equal(state.events({ operatorId: quiet.principal.id }).length, 1);
});

Deno.test("the leader's steps on a limited operator's network are routine events", async () => {
  const { client, write, events } = await setScene();
  await addLimited(client, "ci", { networks: ["pr-*"] });
  await must(client, "POST", "/v1/networks", { name: "pr-1" });
  for (const name of ["pr-1", "shop"]) {
    const { id, switchover } = await must(client, "PATCH", `/v1/networks/${name}`, {
      encrypted: true,
    });
    await write({ kind: "network.step", body: { id, confirmed: switchover.step, back: [] } });
    const [{ changes, routine }] = (await events("limit=1")).items;
    assert.deepEqual([changes.some(({ from }) => from === switchover.step), routine], [
      true,
      name === "pr-1",
    ]);
  }
});
