import assert from "node:assert/strict";
import { newId } from "../../base/mod.ts";
import { StateFiles } from "../../host/files/mod.ts";
import { IdentityStore, type NodeRecord } from "../../host/mod.ts";
import { systemRandom } from "../../lib/sys/mod.ts";
import { settleStore, StoreExchange } from "../../host/machine/mod.ts";

const RECORD: NodeRecord = {
  v: 1,
  clusterId: newId(systemRandom),
  nodeId: newId(systemRandom),
  role: "manager",
  controlAddress: "192.0.2.1:7443",
  vtepAddress: "192.0.2.1",
  managers: [
    { id: newId(systemRandom), address: "192.0.2.2:7443", keys: ["key"] },
    { id: newId(systemRandom), address: "192.0.2.3:7443", keys: ["key"] },
  ],
  incarnation: { generation: 0, id: newId(systemRandom) },
};
const INCARNATION = { generation: 1, id: newId(systemRandom) };
const RECOVERED: NodeRecord = {
  ...RECORD,
  managers: [{ id: RECORD.nodeId, address: RECORD.controlAddress, keys: [] }],
  incarnation: INCARNATION,
};

/** The process is killed at this point. */
class Killed extends Error {}

/** Runs `work`, and kills it before its nth change to the disk. Returns whether it was killed. */
function killedAt(number: number, work: () => void): boolean {
  let left = number;
  const guarded = <T extends unknown[], R>(real: (...given: T) => R) =>
    function (this: unknown, ...given: T): R {
      if (left-- === 0) throw new Killed();
      return real.apply(this, given);
    };
  const { renameSync, removeSync } = Deno;
  const { write, remove } = StateFiles.prototype;
  Object.assign(Deno, { renameSync: guarded(renameSync), removeSync: guarded(removeSync) });
  Object.assign(StateFiles.prototype, { write: guarded(write), remove: guarded(remove) });
  try {
    work();
    return false;
  } catch (error) {
    if (!(error instanceof Killed)) throw error;
    return true;
  } finally {
    Object.assign(Deno, { renameSync, removeSync });
    Object.assign(StateFiles.prototype, { write, remove });
  }
}

/** Runs `work` on a manager's state directory, with stores that have only a name. */
function withManager(work: (stateDir: string, begin: () => StoreExchange) => void): void {
  const stateDir = Deno.makeTempDirSync({ prefix: "agent-exchange-" });
  const directories = { stateDir, runDir: stateDir };
  try {
    work(stateDir, () => {
      for (const { name } of Deno.readDirSync(stateDir)) {
        Deno.removeSync(`${stateDir}/${name}`, { recursive: true });
      }
      new IdentityStore(new StateFiles(stateDir)).writeRecord(RECORD);
      makeStore(`${stateDir}/store`, "old");
      return new StoreExchange(directories);
    });
  } finally {
    Deno.removeSync(stateDir, { recursive: true });
  }
}

function makeStore(path: string, which: string): void {
  Deno.mkdirSync(path);
  Deno.writeTextFileSync(`${path}/log.db`, which);
}

/** Tells which manager exists. Asserts that store and record match, and that no other files are left. */
function wholeManager(stateDir: string): "old" | "new" {
  const which = Deno.readTextFileSync(`${stateDir}/store/log.db`);
  const record = new IdentityStore(new StateFiles(stateDir)).readRecord();
  assert.deepEqual(record, which === "old" ? RECORD : RECOVERED);
  assert.deepEqual([...Deno.readDirSync(stateDir)].map(({ name }) => name).sort(), [
    "node.json",
    "store",
  ]);
  assert.deepEqual([...Deno.readDirSync(`${stateDir}/store`)].map(({ name }) => name), ["log.db"]);
  return which === "old" ? "old" : "new";
}

Deno.test("after a kill at any moment of a recovery, the old manager or the new one is complete", () => {
  withManager((stateDir, begin) => {
    const found: string[] = [];
    for (let number = 0;; number++) {
      const exchange = begin();
      const isKilled = killedAt(number, () => {
        makeStore(exchange.newStore, "new");
        exchange.complete({ incarnation: INCARNATION });
        exchange.exchange();
      });
      settleStore({ stateDir, runDir: stateDir });
      found.push(wholeManager(stateDir));
      if (!isKilled) break;
    }
    // The steps: write the new store's record, rename twice, write the node's record, then delete three times.
    assert.deepEqual(found, ["old", "old", ...Array(7).fill("new")]);
  });
});

Deno.test("finishing a recovery may be killed as well, repeatedly", () => {
  withManager((stateDir, begin) => {
    for (let number = 0; number < 6; number++) {
      const exchange = begin();
      killedAt(number, () => {
        makeStore(exchange.newStore, "new");
        exchange.complete({ incarnation: INCARNATION });
        exchange.exchange();
      });
      let tries = 0;
      while (killedAt(3, () => settleStore({ stateDir, runDir: stateDir }))) {
        assert.ok(tries++ < 10, "each try comes further");
      }
      wholeManager(stateDir);
    }
  });
});

Deno.test("an incomplete new store is never used", () => {
  withManager((stateDir, begin) => {
    const exchange = begin();
    makeStore(exchange.newStore, "new");
    Deno.renameSync(`${stateDir}/store`, `${stateDir}/store.old`);
    settleStore({ stateDir, runDir: stateDir });
    assert.equal(wholeManager(stateDir), "old");
  });
});
