import assert from "node:assert/strict";
import { HandClock } from "../../base/testing/clock.ts";
import { HostError } from "../host_error.ts";
import { EndpointSource } from "./endpoint_source.ts";

Deno.test("offline, the containers that dockerd has queued share one search for the leader", async () => {
  const clock = new HandClock();
  const connection = { isConnected: false, isOffline: true };
  let searches = 0;
  const source = new EndpointSource({
    clock,
    projection: { value: null },
    desired: { connection },
    records: { gone: () => ["an endpoint"] },
    reachLeader() {
      searches++;
      return Promise.reject(new HostError("unavailable", "No leader"));
    },
  }, {});
  const searchesFor = async (request) => {
    const before = searches;
    const { signal } = new AbortController();
    await assert.rejects(source.supply(request, { signal }), /No leader/);
    return searches - before;
  };
  const container = { handover: true };
  assert.equal(await searchesFor(container), 1);
  clock.pass(1_999);
  assert.equal(await searchesFor(container), 0);
  clock.pass(1);
  assert.equal(await searchesFor(container), 1);
  assert.equal(await searchesFor({ netns: "/run/netns/web" }), 1, "other clients always wait");
  connection.isOffline = false;
  assert.equal(await searchesFor(container), 1, "an election may end at any moment");
});
