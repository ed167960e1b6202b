import assert from "node:assert/strict";
import { encodeUtf8 } from "../../../base/mod.ts";
import { HandClock } from "../../../base/testing/clock.ts";
import { keepingLogger } from "../../../base/testing/logger.ts";
import { PINS_FILES } from "../../files/mod.ts";
import { keepPinsForRejoin, PinStore } from "./pin_store.ts";

const PLAIN = { id: "n", name: "shop", encryption: null };
const ENCRYPTED = { ...PLAIN, encryption: {} };
const at = (step) => ({ ...ENCRYPTED, switchover: { step, vni: 9 } });
const PORT = { protocol: "tcp", hostPort: 80, vtepAddresses: ["192.0.2.2"], standby: [] };
const SEALED = { ...PORT, vtepAddresses: [], isEncrypted: true };

const before = (networks, ingress = []) => ({ incarnation: "old", networks, ingress });
const restored = (networks, ingress = []) => ({ incarnation: "new", networks, ingress });

function newHost() {
  const disk = { files: new Map(), writes: 0, isFull: false };
  const files = {
    read: (name) => disk.files.get(name) ?? null,
    write(name, bytes) {
      if (disk.isFull) throw new Error("no room");
      disk.files.set(name, bytes);
      disk.writes++;
    },
  };
  const [clock, lines] = [new HandClock(), []];
  const start = () => new PinStore({ files, clock, logger: keepingLogger(lines) });
  return { disk, files, clock, lines, start };
}

/** Gives a host these projections, with a restart after each, and returns what it makes of the last one. */
function after(...projections) {
  const { start } = newHost();
  for (const projection of projections) start().take(projection);
  const [store, last] = [start(), projections.at(-1)];
  const faults = store.faults(last).map(({ code, subject }) => `${code} ${subject}`);
  return { ...store.enforce(last), faults, isOverruled: store.enforce(last) !== last };
}

Deno.test("a host pins a network from the step in which it sends encrypted traffic", () => {
  for (const step of ["receive", "connect", "test"]) {
    assert(!after(before([at(step)]), restored([PLAIN])).isOverruled, step);
  }
  for (const network of [at("send"), at("close"), at("return"), ENCRYPTED]) {
    const { networks, faults } = after(before([network]), restored([PLAIN]));
    assert.deepEqual(networks, [{ ...PLAIN, isReverted: true }]);
    assert.deepEqual(faults, ["encryption-reverted shop"]);
  }
});

Deno.test("a pinned network skips the cleartext steps of its next switchover", () => {
  for (const step of ["receive", "connect", "test"]) {
    const { networks: [{ switchover }], faults } = after(before([ENCRYPTED]), restored([at(step)]));
    assert.deepEqual([switchover.step, faults], ["send", []]);
  }
  assert(!after(before([ENCRYPTED]), restored([at("send")])).isOverruled);
});

Deno.test("a pin outlasts the host's last workload on the network", () => {
  assert(after(before([ENCRYPTED]), before([]), restored([]), restored([PLAIN])).isOverruled);
});

Deno.test("an operator may give an encrypted network's name or port to a plain one, but a restore may not", () => {
  const namesake = { ...PLAIN, id: "other" };
  const first = before([ENCRYPTED], [SEALED]);
  assert(!after(first, before([namesake], [PORT])).isOverruled);
  assert(!after(first, restored([]), restored([namesake], [PORT])).isOverruled);
  const reverted = restored([namesake], [PORT]);
  const { faults, ingress: [port] } = after(first, reverted, reverted);
  assert.deepEqual(faults, ["encryption-reverted shop", "port-encryption-reverted 80/tcp"]);
  assert.deepEqual([port.isEncrypted, port.vtepAddresses], [true, []]);
  assert(!after(first, reverted, restored([]), restored([], [PORT])).isOverruled);
});

Deno.test("a host that only forwards a port pins the port's network", () => {
  const first = before([], [{ ...PORT, switchover: "send", networkId: "n" }]);
  const later = (networkId) => restored([], [{ ...PORT, hostPort: 81, networkId }]);
  assert(after(first, restored([]), later("n")).isOverruled);
  assert(!after(first, restored([]), later("other")).isOverruled);
});

Deno.test("a stored projection adds pins, also in place of a damaged file, and removes none", () => {
  for (const content of [null, "", "{}", "null", '{"v":2}']) {
    const { disk, lines, start } = newHost();
    if (content !== null) disk.files.set(PINS_FILES[0], encodeUtf8(content));
    start().include(before([ENCRYPTED], [SEALED]));
    start().include(before([PLAIN], [PORT]));
    start().take(restored([PLAIN], [PORT]));
    assert.equal(start().faults(restored([PLAIN], [PORT])).length, 2);
    assert.equal(lines.length, content === null ? 0 : 1);
  }
});

Deno.test("after a restore, a lost or damaged file of pins is repaired from the other one", () => {
  const { disk, start } = newHost();
  start().take(before([ENCRYPTED]));
  start().take(restored([PLAIN]));
  for (const content of [null, encodeUtf8("{")]) {
    for (const name of PINS_FILES) {
      disk.files.set(name, content);
      assert.equal(start().faults(restored([PLAIN])).length, 1, name);
    }
  }
});

Deno.test("pins are written only when they change, and again after a failed write", () => {
  const { disk, clock, start } = newHost();
  const store = start();
  store.take(before([PLAIN], [PORT]));
  disk.isFull = true;
  store.take(before([ENCRYPTED]));
  assert.match(store.fault, /cannot be written: no room/);
  assert.equal(store.faults(restored([PLAIN])).length, 1);
  disk.isFull = false;
  clock.pass(5_000);
  store.take(before([ENCRYPTED]));
  assert.deepEqual([store.fault, disk.writes], [null, PINS_FILES.length]);
});

Deno.test("the limit on pins drops the oldest former networks, and never a current one", () => {
  const many = Array.from({ length: 5000 }, (_, n) => ({ ...ENCRYPTED, id: `${n}`, name: `${n}` }));
  const { faults } = after(
    before([ENCRYPTED, ...many]),
    before([ENCRYPTED, { ...ENCRYPTED, id: "newest" }]),
    before([PLAIN, ...[many[0], many[4999]].map((one) => ({ ...one, encryption: null }))]),
  );
  assert.deepEqual(faults, ["encryption-reverted shop", "encryption-reverted 4999"]);
});

Deno.test("a host that rejoins a restored cluster pins an earlier network of the same name when it attaches", () => {
  const { files, start } = newHost();
  const namesake = restored([{ ...PLAIN, id: "other" }]);
  start().take(before([ENCRYPTED]));
  keepPinsForRejoin(files, keepingLogger());
  for (const projection of [restored([]), restored([]), namesake]) start().take(projection);
  assert.deepEqual(start().faults(namesake).map(({ code }) => code), ["encryption-reverted"]);
  const successor = restored([{ ...PLAIN, id: "third" }]);
  start().take(successor);
  assert.deepEqual(start().faults(successor), []);
});
