// needs: root
import assert from "node:assert/strict";
import { crank, eventually } from "../../base/testing/clock.ts";
import type { ManagerRecord } from "../../model/mod.ts";
import { Header } from "../../protocol/mod.ts";
import { NodeError } from "../../protocol/trust/mod.ts";
import { IdentityStore } from "../mod.ts";
import type { NodeFiles } from "../ports.ts";
import { listen, PATH, sanitized, setUp } from "../testing/stream.ts";
import { KnownIncarnation } from "./known_incarnation.ts";

const RECORD = {
  v: 1,
  clusterId: "c",
  nodeId: "n",
  role: "worker",
  controlAddress: "192.0.2.4:7443",
  vtepAddress: "192.0.2.4",
  managers: [{ id: "one", address: "192.0.2.1:7443", keys: ["key"] }],
} as const;

/** A record on a disk in memory, which counts the writes. */
function onDisk(more: object = {}) {
  const kept = new Map<string, Uint8Array<ArrayBuffer>>();
  let writes = 0;
  const files: NodeFiles = {
    read: (name) => kept.get(name) ?? null,
    write: (name, bytes) => {
      writes++;
      kept.set(name, new Uint8Array(bytes));
    },
    remove: (name) => void kept.delete(name),
  };
  const store = new IdentityStore(files);
  store.writeRecord({ ...RECORD, ...more });
  return { store, known: () => new KnownIncarnation(store), writes: () => writes };
}

const of = (generation: number, incarnation: string) => ({ generation, incarnation });

const named = (
  projection: ReturnType<typeof of>,
  managers: readonly ManagerRecord[] = RECORD.managers,
  revision = 7,
) => ({ projection, managers, revision });

function superseded(work: () => void): boolean {
  try {
    work();
    return false;
  } catch (error) {
    assert(error instanceof NodeError, String(error));
    assert.match(
      error.message,
      /belongs to an? (different|earlier) incarnation .*agent leave --force/,
    );
    return error.code === "superseded";
  }
}

Deno.test("after the first projection, earlier incarnations of the cluster are refused", () => {
  const { store, known } = onDisk();
  const first = known();
  assert.equal(first.known, null);
  for (const any of [of(0, "a"), of(7, "b")]) first.check(any);
  first.take(named(of(1, "b")), "confirmed");
  assert.deepEqual(store.readRecord().incarnation, { generation: 1, id: "b" });
  for (const one of [first, known()]) {
    assert.deepEqual(one.known, { generation: 1, id: "b" });
    one.check(of(1, "b"));
    one.check(of(2, "c"));
    for (const [generation, id] of [[0, "a"], [0, "b"], [1, "a"], [1, "c"]] as const) {
      assert(superseded(() => one.check(of(generation, id))), `${generation}.${id}`);
    }
  }
});

Deno.test("the record is written only when it has changed", () => {
  const { store, known, writes } = onDisk({ incarnation: { generation: 1, id: "b" } });
  const one = known();
  // Each process writes once, to store the revision of the list.
  one.take(named(of(1, "b")), "confirmed");
  const before = writes();
  one.take(named(of(1, "b"), RECORD.managers, 8), "confirmed");
  assert.equal(writes(), before);
  const managers = [{ id: "two", address: "192.0.2.2:7443", keys: ["key"] }];
  one.take(named(of(1, "b"), managers), "confirmed");
  one.take(named(of(2, "c"), managers, 9), "confirmed");
  assert.equal(writes(), before + 2);
  assert.deepEqual(store.readRecord(), {
    ...RECORD,
    managers,
    managersAt: 9,
    incarnation: { generation: 2, id: "c" },
  });
});

Deno.test("a single manager cannot remove others from the record", () => {
  const { store, known } = onDisk({ incarnation: { generation: 1, id: "b" } });
  const one = known();
  const evil = { id: "evil", address: "192.0.2.66:7443", keys: ["key"] };
  const asked = one.take(named(of(1, "b"), [evil], 10 ** 9), "unconfirmed");
  assert.deepEqual(asked, [evil, ...RECORD.managers]);
  assert.deepEqual(store.readRecord().managers, RECORD.managers);
  // After a recovery there may be a single manager: the old ones no longer count.
  assert.deepEqual(one.take(named(of(2, "c"), [evil]), "unconfirmed"), [evil]);
  assert.deepEqual(store.readRecord().managers, [evil]);
});

Deno.test("a record with an incomplete incarnation is refused", () => {
  for (const incarnation of [{}, { generation: -1, id: "a" }, { generation: 1 }, null]) {
    assert.throws(() => onDisk({ incarnation }).known(), /node\.json is damaged/);
  }
});

Deno.test(
  "a stream of an earlier incarnation is closed before any of its projections is applied",
  sanitized,
  async () => {
    const { manager, host, script } = await setUp();
    await using _ = manager;
    const { store, known } = onDisk();
    const knows = known();
    using listening = listen(host, undefined, "member", (projection) => {
      knows.check(projection);
      knows.take(named(projection, []), "confirmed");
    });
    const { heard, stream, clock } = listening;
    await eventually(() => heard.up === 1);
    script.projection(0, 10, {}, "second", 1);
    await eventually(() => heard.applied.length === 1);
    script.projection(0, 99, {}, "first");
    await eventually(() => heard.down === 1);
    assert.deepEqual(heard.applied, ["digest-10"]);
    assert.equal(stream.received, "digest-10");
    assert.equal(store.readRecord().incarnation?.id, "second");
    const [line] = host.lines.filter(({ level }) => level === "error");
    assert.match(String(line?.message), /earlier incarnation.*generation 0.*agent leave --force/);
    // No other manager is known, so this one is asked again: it may have joined the right cluster.
    await crank(clock, () => heard.up === 2);
    script.projection(1, 11, {}, "second", 1);
    await eventually(() => heard.received === 2);
    assert.equal(heard.applied.at(-1), "digest-11");
  },
);

Deno.test(
  "a leader of an earlier incarnation learns so from its nodes' requests, and refuses them",
  sanitized,
  async () => {
    const { manager, host } = await setUp();
    await using _ = manager;
    const seen: (string | null)[] = [];
    const answers: number[] = [];
    manager.intercept = async (request, _principal, next) => {
      const response = await next();
      if (new URL(request.url).pathname === PATH) {
        seen.push(request.headers.get(Header.incarnation));
        answers.push(response.status);
      }
      return response;
    };
    const { incarnation } = manager.plane.state;
    await host.start();
    await eventually(() => answers.length === 1);
    assert.deepEqual([seen, answers], [[`0.${incarnation}`], [200]]);
    await host.stop();
    const later = { generation: 1, id: manager.plane.newId() };
    host.identity.writeRecord({ ...host.identity.readRecord(), incarnation: later });
    await host.start();
    await eventually(() => answers.length >= 2);
    assert.deepEqual([seen[1], answers[1]], [`1.${later.id}`, 503]);
    const [line] = manager.cluster.lines.filter(({ message }) => message.includes(" claims "));
    assert.match(String(line?.message), /earlier incarnation.*recovered or restored without it/);
    await host.stop();
  },
);

Deno.test("a person chooses between two restores, and has to insist on an earlier generation", () => {
  const { known } = onDisk({ incarnation: { generation: 2, id: "first" } });
  known().follow(RECORD.managers, { generation: 2, id: "second" }, { force: false });
  assert(!superseded(() => known().check(of(2, "second"))));
  assert(superseded(() => known().check(of(2, "first"))));
  const older = { generation: 1, id: "older" };
  assert.throws(() => known().follow([], older, { force: false }), /add --force/);
  assert.deepEqual([known().known, known().managers], [
    { generation: 2, id: "second" },
    RECORD.managers,
  ]);
  known().follow(RECORD.managers, older, { force: true });
  assert(!superseded(() => known().check(of(1, "older"))));
});
