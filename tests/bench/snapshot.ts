// needs:
/**
 * How long a manager's thread is held while it writes or reads a snapshot, or makes a backup. The store, the
 * seal and the disk are real. A timer asks for the thread all the time, and each wait counts as one hold. So the
 * figures include the timer's own delay, garbage collection and fsync; `idle` shows the first. The CPU time of
 * a hold leaves out the disk and other processes.
 *
 * Usage: scripts/bench snapshot [--networks N] [--endpoints N] [--under DIRECTORY]
 *
 * @module
 */
import assert from "node:assert/strict";
import { setTimeout } from "node:timers/promises";
import { parseArgs } from "node:util";
import { inParts, newId } from "../../src/base/mod.ts";
import { createKeyAndCsr } from "../../src/lib/ca/mod.ts";
import { systemClock as clock, systemRandom as random } from "../../src/lib/sys/mod.ts";
import { backupResponse } from "../../src/manager/api/routes/backup_response.ts";
import { ClusterMachine, foundCluster, makeBackup } from "../../src/manager/cluster/mod.ts";
import { factsOf } from "../../src/manager/cluster/testing/plane.ts";
import { encodeEntry } from "../../src/manager/state/mod.ts";
import { SNAPSHOT_PART_BYTES } from "../../src/manager/store/disk/database.ts";
import { openSingleStore } from "../../src/manager/store/mod.ts";
import type { Command } from "../../src/model/mod.ts";

const SNAPSHOT_EVERY = 20;
const LIMIT_MS = 10;

const { values } = parseArgs({
  options: {
    networks: { type: "string", default: "8000" },
    endpoints: { type: "string", default: "100000" },
    under: { type: "string", default: Deno.cwd() },
  },
});
const machine = new ClusterMachine();
const result: Record<string, number> = {};

/** Entries are a second apart, so that few answers are kept. */
function entryOf(command: Command): Uint8Array {
  const at = machine.state.timeMs + 1000;
  const envelope = { requestId: newId(random), principal: "leader", bodyHash: "-", from: at, at };
  return encodeEntry({ v: 1, ...command, ...envelope });
}

/** Fills the state past the log, which would take a minute. */
function fill(nodeId: string): void {
  const apply = (command: Command) => assert(machine.apply(entryOf(command)).outcome.ok);
  const { state } = machine;
  for (let count = 1; count <= Number(values.networks); count++) {
    const id = newId(random);
    apply({
      kind: "network.create",
      body: { id, name: `n${count}`, labels: {}, allowedNodes: "any" },
    });
    while (state.endpoints.size < count * Number(values.endpoints) / Number(values.networks)) {
      const endpoints = [{ id: newId(random), networkId: id, nodeId }];
      apply({ kind: "endpoints.create", body: { endpoints } });
    }
  }
}

function cpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}

async function measure(name: string, work: () => Promise<unknown>): Promise<void> {
  const holdsMs: number[] = [];
  const beganMs = performance.now();
  let lastMs = beganMs;
  let [lastCpuMs, longestCpuMs] = [cpuMs(), 0];
  const timer = setInterval(() => {
    longestCpuMs = Math.max(longestCpuMs, cpuMs() - lastCpuMs);
    lastCpuMs = cpuMs();
    holdsMs.push(performance.now() - lastMs);
    lastMs = performance.now();
  }, 0);
  await work();
  await setTimeout(2);
  clearInterval(timer);
  holdsMs.sort((left, right) => left - right);
  const at = (share: number) => (holdsMs[Math.floor(share * (holdsMs.length - 1))] ?? 0).toFixed(1);
  const over = holdsMs.filter((ms) => ms > LIMIT_MS).length;
  result[`${name}_longest_ms`] = Number(at(1));
  console.log(
    `${name}: ${Math.round(lastMs - beganMs)} ms in ${holdsMs.length} holds; median ${
      at(0.5)
    } ms, ` +
      `p99 ${at(0.99)} ms, longest ${at(1)} ms; ${over} over ${LIMIT_MS} ms; ` +
      `most CPU time ${longestCpuMs.toFixed(1)} ms`,
  );
}

const parent = Deno.makeTempDirSync({ dir: values.under, prefix: "agent-bench-" });
try {
  const place = { directory: `${parent}/store`, random };
  const founder = { csr: createKeyAndCsr().csr, facts: factsOf("host1"), settings: {} };
  const { nodeId } = await foundCluster({ ...place, ...founder, clock });
  const store = openSingleStore({
    ...place,
    machine,
    snapshotEvery: SNAPSHOT_EVERY,
    onFailure: assert.ifError,
  });
  fill(nodeId);
  console.log(`${machine.state.networks.size} networks, ${machine.state.endpoints.size} endpoints`);
  await measure("idle", () => setTimeout(2000));
  // The second one also deletes the first.
  for (const name of ["first_snapshot", "second_snapshot"]) {
    await measure(name, async () => {
      const before = store.status().snapshotIndex;
      while (store.status().appliedIndex < before + SNAPSHOT_EVERY) {
        await store.propose(entryOf({ kind: "time.tick", body: {} }));
        await setTimeout(2);
      }
      while (store.status().snapshotIndex === before) await setTimeout(20);
      await setTimeout(1000);
    });
  }
  await measure("backup", async () => {
    const backup = await makeBackup(machine.state, random);
    result.backup_bytes = backup.file.reduce((sum, { length }) => sum + length, 0);
    await backupResponse(backup).body?.pipeTo(new WritableStream());
  });
  const slices = [...machine.captureSnapshot()];
  await measure("read_snapshot", async () => {
    const restore = machine.beginRestore();
    const turns = { partBytes: SNAPSHOT_PART_BYTES, pause: () => setTimeout(0) };
    for await (const part of inParts(slices, turns)) restore.push(part);
    restore.finish();
  });
  await store.close();
} finally {
  Deno.removeSync(parent, { recursive: true });
}
console.log(JSON.stringify(result));
