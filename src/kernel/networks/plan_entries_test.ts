import assert from "node:assert/strict";
import fc from "fast-check";
import type { DesiredNetwork, RemoteEndpoint } from "../round/mod.ts";
import { EMPTY_SANDBOX, type Sandbox } from "./model.ts";
import { planEntries } from "./plan_entries.ts";

const VXLAN = { index: 7, name: "vxlan0" };
const ID = "a".repeat(26);

function remoteOf(number: number): RemoteEndpoint {
  const mac = `02:00:0a:40:00:${number.toString(16).padStart(2, "0")}`;
  return { ip: `10.64.0.${number}`, mac, vtepAddress: `192.0.2.${number}` };
}

function networkOf(remotes: readonly RemoteEndpoint[]): DesiredNetwork {
  return {
    id: ID,
    name: "red",
    vni: 4096,
    port: 19_999,
    mtuBytes: 1450,
    vtepAddress: "192.0.2.1",
    encryption: null,
    mayBeUnguarded: false,
    nameServer: { ip: "10.64.0.1", prefixLength: 24, mac: "02:00:0a:40:00:01" },
    remotes,
  };
}

/** A sandbox in which all entries are right. */
function sandboxOf(remotes: readonly RemoteEndpoint[]): Sandbox {
  return {
    ...EMPTY_SANDBOX,
    bridgeEntries: new Map(remotes.map(({ mac }) => [mac, { port: VXLAN.index, state: "static" }])),
    vxlanEntries: new Map(
      remotes.map(({ mac, vtepAddress }) => [mac, { vtepAddress, state: "permanent" }]),
    ),
    neighbours: new Map(remotes.map(({ ip, mac }) => [ip, mac])),
  };
}

Deno.test("only the entries of endpoints that have come or gone are planned", () => {
  const numbers = fc.uniqueArray(fc.integer({ min: 2, max: 12 }));
  fc.assert(fc.property(numbers, numbers, (before, after) => {
    const pick = (places: readonly number[]) => places.map(remoteOf);
    const without = (some: readonly number[], others: readonly number[]) =>
      some.filter((one) => !others.includes(one)).length;
    const { additions, removals } = planEntries(
      networkOf(pick(after)),
      [],
      sandboxOf(pick(before)),
      VXLAN,
    );
    assert.equal(additions.length, 3 * without(after, before));
    // The bridge's own port is not among the sandbox's links, so its entries are left alone.
    assert.equal(removals.length, 2 * without(before, after));
  }));
});

Deno.test("an endpoint that has moved to a different host gets a new VXLAN entry only", () => {
  const remotes = [remoteOf(2), remoteOf(3)];
  assert.equal(planEntries(networkOf(remotes), [], sandboxOf([]), VXLAN).additions.length, 6);
  const moved = [remoteOf(2), { ...remoteOf(3), vtepAddress: "192.0.2.9" }];
  const plan = planEntries(networkOf(moved), [], sandboxOf(remotes), VXLAN);
  assert.deepEqual(plan.additions.map(({ kind }) => kind), ["replace-vxlan-entry"]);
});
