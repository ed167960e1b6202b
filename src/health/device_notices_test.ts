import assert from "node:assert/strict";
import { DEVICES } from "../protocol/mod.ts";
import { checkupOf } from "./checkup.ts";
import { deviceNotices } from "./device_notices.ts";
import { routeNotices } from "./route_notices.ts";
import { ACCESS, device, inDays } from "./testing/devices.ts";
import { NOW_MS } from "./testing/observation.ts";

function said(items, { alive = true, state = "open", nodeId = "gate", hostFaults = [] } = {}) {
  const seen = {
    nowMs: NOW_MS,
    devices: [{ access: { ...ACCESS, nodeId }, items }],
    nodes: [{ id: "gate", hostname: "gate", alive, hostFaults }],
    networks: [{ id: "net1", name: "pos" }],
    routes: [{ networkId: "net1", prefix: ACCESS.range, via: DEVICES.endpointName, nodeId, state }],
  };
  return [...deviceNotices(seen), ...routeNotices(seen)]
    .map(({ tone, title, text, command }) => `${tone}: ${title}. ${text} ${command}`).join("\n");
}

Deno.test("a device is reported around its expiry, and a short pass only near its end", () => {
  const expiring = (days, more) => said([device("alice", { expiresAt: inDays(days), ...more })]);
  assert.equal(expiring(8) + expiring(-8) + expiring(0.3, { createdAt: inDays(0) }), "");
  assert.match(expiring(5), /^warn: .*expires soon for alice.* in 5 days.* renew pos alice$/);
  assert.match(expiring(0.01, { createdAt: inDays(-0.3) }), /expires soon/);
  assert.match(expiring(-1), /^warn: Access to pos has expired for alice/);
});

Deno.test("devices that a restore has expired share one notice", () => {
  const restored = { expiresAt: new Date(0).toISOString(), state: "expired", stale: ["key"] };
  assert.match(
    said([device("bob", restored), device("alice", restored)]),
    /^warn: .*suspended for alice and bob\. A restore.*--new-key.* renew pos DEVICE --keep-expiry$/,
  );
});

Deno.test("a stale file is reported with its consequence", () => {
  assert.match(
    said([device("alice", { stale: ["prefixes"] }), device("bob", { stale: ["key", "prefixes"] })]),
    /^.*on alice.*unencrypted.* alice --new-key --keep-expiry\n.*on bob.*has changed.* bob --new-key --keep-expiry$/,
  );
});

Deno.test("a stored block is reported unless its host does so, and gets no advice that would lift it", () => {
  const ended = { reason: "blocked" };
  const bob = device("bob", { state: "expired", ended, expiresAt: inDays(1), stale: ["key"] });
  assert.match(said([bob]), /^warn: Access to pos is blocked for bob.*device rm pos bob$/);
  const fault = { code: "device-blocked", subject: "bob", arguments: { network: "pos" } };
  assert.equal(said([bob], { hostFaults: [fault] }), "");
});

Deno.test("a failed device host gets one notice, and none of the advice for routes", () => {
  assert.match(said([], { nodeId: null }), /^bad: pos has no device host.*--node HOST$/);
  assert.match(said([], { alive: false }), /^warn: .*gate, is unreachable.*device block.*HOST$/);
  assert.match(said([], { state: "closed" }), /^bad: The device tunnel of pos is down.*HOST$/);
});

Deno.test("doctor has a line for devices only if a network has enabled them", () => {
  const lineOf = (devices) =>
    checkupOf({ nowMs: NOW_MS, devices }).find(({ subject }) => subject === "devices");
  assert.equal(lineOf([]), undefined);
  assert.equal(lineOf([{ access: ACCESS, items: [device("alice")] }]).summary, "1 of 1 unexpired");
  assert.equal(lineOf([{ access: { ...ACCESS, nodeId: null }, items: [] }]).state, "bad");
});

Deno.test("devices without a pre-shared key get a note, which changes no state and never advises lifting a block", () => {
  const lineOf = (presharedKeySupport, ...items) =>
    checkupOf({ nowMs: NOW_MS, devices: [{ access: { ...ACCESS, presharedKeySupport }, items }] })
      .find(({ subject }) => subject === "devices");
  const [alice, keyed] = [device("alice"), device("bob", { hasPresharedKey: true })];
  const { state, notices, notes: [note] } = lineOf("available", alice, keyed);
  assert.deepEqual([state, notices], ["ok", []]);
  assert.match(note.title, /^alice has no pre-shared key for pos$/);
  assert.equal(note.command, "agent device renew pos alice --new-key --keep-expiry");
  assert.match(lineOf("host-outdated", alice).notes[0].text, /Upgrade the device host gate/);
  assert.match(lineOf(undefined, alice).notes[0].text, /Upgrade all managers/);
  const blocked = device("carol", { state: "expired", ended: { reason: "blocked" } });
  assert.equal(lineOf("available", keyed, blocked).notes, undefined);
  assert.equal(lineOf("available", alice, blocked).notes.length, 1, "it is shown beside a notice");
});
