import assert from "node:assert/strict";
import { concatBytes } from "../base/mod.ts";
import { StateFiles } from "../host/files/mod.ts";
import { IdentityStore } from "../host/mod.ts";
import { LockableFiles, newUnlockKey } from "../lib/autolock/mod.ts";
import { ClusterMachine } from "../manager/cluster/mod.ts";
import { commit, keepingLogger, TestPlane, testRandom } from "../manager/cluster/testing/plane.ts";
import { followAutolock } from "./follow_autolock.ts";

Deno.test("a new manager that is killed while it replays the log asks for no earlier unlock key", async () => {
  await using cluster = await TestPlane.found();
  const history: Uint8Array[] = [];
  cluster.store.watch(() => history.push(concatBytes(...cluster.machine.captureSnapshot())));
  const [lost, kept] = [newUnlockKey(testRandom), newUnlockKey(testRandom)];
  for (const { lockKey } of [lost, kept]) {
    await commit(cluster.plane, cluster.manager, { kind: "autolock.set", body: { lockKey } });
  }
  const { id: nodeId, key, certificate, facts } = await cluster.member("new");
  const disk = new StateFiles(cluster.directory);
  const identity = new IdentityStore(disk);
  identity.writeTls(key.privateKey, certificate, [certificate]);
  const { clusterId } = cluster.founded;
  identity.writeRecord({ v: 1, ...facts, clusterId, nodeId, role: "manager", managers: [] });

  const machine = new ClusterMachine();
  for (const state of history) {
    const files = new LockableFiles(disk, testRandom);
    files.unlock(kept.text);
    const restore = machine.beginRestore();
    restore.push(state);
    restore.finish();
    followAutolock(cluster.store, machine, {
      files,
      logger: keepingLogger([]),
      onFailure: assert.fail,
    });
  }
  assert.equal(new LockableFiles(disk, testRandom).revision, machine.state.autolock.revision);
});
