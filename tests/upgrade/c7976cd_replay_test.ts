// uses: git c7976cd
// The state machine of c7976cd, taken from the git history, says what each entry has to do.
import assert from "node:assert/strict";
import {
  canonicalJson,
  decodeUtf8,
  encodeBase64url,
  encodeUtf8,
  newId,
  present,
} from "../../src/base/mod.ts";
import { createRoot } from "../../src/lib/ca/mod.ts";
import type { Entry } from "../../src/lib/raft/mod.ts";
import { systemRandom } from "../../src/lib/sys/mod.ts";
import { BODIES } from "../../src/manager/c7976cd/bodies.ts";
import { migrateLog, migrateSnapshot, type OldLog } from "../../src/manager/c7976cd/migrate.ts";
import { decodeEnvelope, EMPTY, OldMachine } from "../../src/manager/c7976cd/replay.ts";
import { ClusterMachine } from "../../src/manager/cluster/mod.ts";
import { encodeSnapshot } from "../../src/manager/state/mod.ts";
import { Commands } from "./c7976cd_commands.ts";

const SEEDS = Number(Deno.env.get("SEEDS") ?? 5);
const old = await loadOldState();
const root = await createRoot({
  clusterId: newId(systemRandom),
  serial: systemRandom.bytes(16),
  nowMs: Date.now(),
});
const founding = {
  authority: { roots: [encodeBase64url(root.certificate)], rootKey: "a2V5" },
  settings: old.DEFAULT_SETTINGS,
};

async function loadOldState() {
  const directory = Deno.makeTempDirSync();
  try {
    const { success } = await new Deno.Command("sh", {
      args: ["-c", 'git archive c7976cd src/state src/base | tar -x -C "$0"', directory],
      cwd: new URL("../..", import.meta.url),
      stderr: "inherit",
    }).output();
    assert.ok(success, "the git history has c7976cd");
    return await import(`${directory}/src/state/mod.ts`);
  } finally {
    Deno.removeSync(directory, { recursive: true });
  }
}

/** A log of c7976cd. Each step has an entry, its outcome, and a way to get the snapshot after it. */
function* history(seed: number, length: number) {
  const state = old.ClusterState.empty();
  const commands = new Commands(Math.imul(seed, 0x9e3779b1) >>> 1, founding);
  for (let index = 1; index <= length; index++) {
    const data = encodeUtf8(JSON.stringify(commands.next(state)));
    const command = old.decodeEntry(data);
    const { outcome } = state.apply(command);
    const entry: Entry = { term: 1, index, kind: "data", data };
    const what = outcome.ok ? command.kind : outcome.rejection.code;
    yield { entry, what, snapshot: (): Uint8Array<ArrayBuffer> => old.encodeSnapshot(state) };
  }
}

/** The text of a snapshot of c7976cd, with its objects by id, and only the codes of its rejections. */
function comparable(text: string): string {
  const { v: _, ...state } = JSON.parse(text, (key, value) => {
    if (key === "rejection") return value.code;
    if (!Array.isArray(value) || !["nodes", "networks", "tokens", "secrets"].includes(key)) {
      return value;
    }
    return typeof value[0] === "object" ? value.toSorted(byId) : value;
  });
  return canonicalJson({ ...state, endpoints: state.endpoints.toSorted(byId) });
}

function byId(left: Record<string, string>, right: Record<string, string>): number {
  return `${left.id ?? left.networkId}` < `${right.id ?? right.networkId}` ? -1 : 1;
}

/** The state after the snapshot of a log, and after each of its entries. */
function* statesOf({ snapshot, entries }: OldLog): Generator<string> {
  const machine = new ClusterMachine();
  if (snapshot.length > 0) {
    const restore = machine.beginRestore();
    restore.push(snapshot);
    restore.finish();
  }
  for (const { data } of entries) {
    machine.apply(data);
    yield decodeUtf8(encodeSnapshot(machine.state));
  }
}

Deno.test("a log replays to the state that c7976cd has made of it, from any of its snapshots", () => {
  const seen = new Set<string>();
  for (let seed = 1; seed <= SEEDS; seed++) {
    let replay = new OldMachine(EMPTY);
    for (const { entry, what, snapshot } of history(seed, 1000)) {
      seen.add(what);
      replay.apply(present(decodeEnvelope(entry.data), "an entry"));
      // Answers are kept for a minute, which is more than 10 entries but for the rare leaps of the clock.
      if (entry.index % 10 !== 0) continue;
      const expected = decodeUtf8(snapshot());
      const found = JSON.stringify(replay.save());
      assert.deepEqual(
        JSON.parse(comparable(found)),
        JSON.parse(comparable(expected)),
        `seed ${seed}, entry ${entry.index}`,
      );
      if (entry.index % 170 === 0) replay = new OldMachine(JSON.parse(expected));
    }
  }
  // Out of reach are only the codes of exhausted slots, indexes and VNIs, and that of 10,000 keys.
  const codes =
    "address-outside-subnet address-taken cluster-exists encryption-unavailable epoch-conflict in-use " +
    "invalid-value last-manager mac-taken name-taken no-cluster node-exists node-not-allowed not-encrypted not-found " +
    "pool-exhausted request-expired request-reused revision-mismatch stale-key subnet-exhausted " +
    "subnet-in-use-on-host subnet-taken token-expired token-unknown token-used-up unknown-command";
  assert.deepEqual(
    [...Object.keys(BODIES), ...codes.split(" ")].filter((one) => !seen.has(one)),
    [],
  );
});

Deno.test("managers with different snapshots and commit indexes agree on each entry and each state", () => {
  for (let seed = 1; seed <= 2; seed++) {
    const steps = history(seed, 200).map((step) => ({ ...step, bytes: step.snapshot() })).toArray();
    const entries = steps.map(({ entry }) => entry);
    const convert = (snapshotIndex: number, commit: number, last: number): OldLog =>
      migrateLog({
        snapshot: steps[snapshotIndex - 1]?.bytes ?? new Uint8Array(),
        position: { term: Math.min(snapshotIndex, 1), index: snapshotIndex },
        entries: entries.slice(snapshotIndex, last),
      }, commit);
    const all = convert(0, 0, 200);
    for (const [place, state] of statesOf(all).toArray().entries()) {
      const { bytes } = present(steps[place], "a step");
      assert.equal(state, decodeUtf8(migrateSnapshot(bytes)), `seed ${seed}, entry ${place + 1}`);
    }
    for (
      const [snapshotIndex, commit, last] of [[0, 150, 160], [90, 0, 95], [90, 197, 200], [
        120,
        200,
        200,
      ]] as const
    ) {
      const log = convert(snapshotIndex, commit, last);
      const folded = Math.max(snapshotIndex, commit);
      assert.deepEqual(log.position, { term: 1, index: folded });
      assert.deepEqual(log.snapshot, migrateSnapshot(present(steps[folded - 1], "a step").bytes));
      assert.deepEqual(log.entries, all.entries.slice(folded, last));
    }
  }
});

Deno.test("what an upgraded leader has sent to a manager of c7976cd is not converted", () => {
  const entries = history(1, 20).map(({ entry }) => entry).toArray();
  const tick = { v: 1, kind: "time.tick", requestId: "a", principal: "b", bodyHash: "c", body: {} };
  const data = encodeUtf8(JSON.stringify({ ...tick, from: 1, at: 1, steadyMs: 1 }));
  const later: Entry = { term: 2, index: 21, kind: "data", data };
  const empty = { snapshot: new Uint8Array(), position: { term: 0, index: 0 } };
  const log = migrateLog({ ...empty, entries: [...entries, later] }, 21);
  assert.deepEqual([log.position.index, log.entries], [20, [later]]);
  assert.deepEqual(migrateLog(log, 21), log);
});
