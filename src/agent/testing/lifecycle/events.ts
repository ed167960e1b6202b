/** The columns of the lifecycle test: what happens to a cluster after a restriction was imposed. */
import assert from "node:assert/strict";
import { concatBytes } from "../../../base/mod.ts";
import { MEMBERSHIP, runLine } from "../../../clients/cli/testing/machine.ts";
import { createKeyAndCsr } from "../../../lib/ca/mod.ts";
import { parseRecoveryKey, recoverStore, restoreCluster } from "../../../manager/cluster/mod.ts";
import { testRandom as random } from "../../../manager/cluster/testing/plane.ts";
import { encodeSnapshot } from "../../../manager/state/mod.ts";
import { createStore } from "../../../manager/store/mod.ts";
import type { Backup, RecoveryReport } from "../../../model/mod.ts";
import { newestFacts, type World, YEAR_MS } from "./world.ts";

/** The state from before any restriction was imposed. */
export interface Earlier {
  readonly backup: Backup;
  readonly snapshot: Uint8Array;
}

export interface LifecycleEvent {
  /** Lets it happen, and returns what its command has printed, if it has one. */
  happen(world: World, earlier: Earlier): Promise<string | void>;
  /** Undoes it after the restrictions were checked. They are then checked again. */
  end?(world: World): Promise<void>;
  /** It loses writes, so a restriction may be undone with a warning. */
  readonly losesWrites?: true;
  /** It suspends all devices on purpose. */
  readonly suspendsDevices?: true;
  /** It follows each restriction at once, so that a later one cannot write the host's files for it. */
  readonly followsEach?: true;
}

export const EVENTS: Readonly<Record<string, LifecycleEvent>> = {
  "a new leader": { happen: (world) => world.restartManager() },
  "a snapshot": {
    happen: (world) =>
      world.restartManager(({ to }) => storeOf(world, encodeSnapshot(world.state), to)),
  },
  "a restore of a later backup": {
    happen: async (world) => restore(world, await world.cluster.plane.leader().backup()),
    suspendsDevices: true,
  },
  "a restore of an earlier backup": {
    happen: (world, { backup }) => restore(world, backup),
    suspendsDevices: true,
    losesWrites: true,
  },
  "a recovery": { happen: (world) => recover(world), suspendsDevices: true },
  "a recovery of a manager that had fallen behind": {
    happen: (world, { snapshot }) => recover(world, snapshot),
    suspendsDevices: true,
    losesWrites: true,
  },
  "a replaced host": {
    async happen(world) {
      const { id, projection: { networks } } = world.host;
      world.host.disconnect();
      await world.startHost(await world.join("spare", { replacesNode: id }));
      for (const network of networks) await world.addEndpoint(network, world.host.id, "own");
      await world.settle();
    },
  },
  "an offline boot": {
    happen: (world) => Promise.resolve(void world.host.boot()),
    async end(world) {
      await world.host.connect();
      await world.settle();
    },
    followsEach: true,
  },
  "a clock that jumps back": {
    happen: (world) => bootWithClock(world, -YEAR_MS),
    end: (world) => bootWithClock(world, YEAR_MS),
  },
  "a clock that jumps forward": {
    happen: (world) => bootWithClock(world, YEAR_MS),
    end: (world) => bootWithClock(world, -YEAR_MS),
  },
};

/** The worst case: the leader and the host agree on the wrong time, as when they are one machine. */
async function bootWithClock(world: World, jumpMs: number): Promise<void> {
  world.clock.jump(jumpMs);
  world.host.boot();
  await world.restartManager();
}

function storeOf({ state, cluster }: World, snapshot: Uint8Array, directory: string): void {
  const founder = cluster.founded.nodeId;
  createStore({ directory, incarnation: state.incarnation, random, founder, snapshot });
}

async function restore(world: World, { file, key }: Backup): Promise<string> {
  const { recovery } = await world.restartManager(({ to: directory }) =>
    restoreCluster({
      ...{ backup: concatBytes(...file), key: parseRecoveryKey(key), directory },
      ...{ csr: createKeyAndCsr().csr, facts: newestFacts("restored"), clock: world.clock, random },
    })
  );
  return await outputOf("init --restore backup", "restore", recovery);
}

/** @param snapshot what the surviving manager has, if that is not everything */
async function recover(world: World, snapshot?: Uint8Array): Promise<string> {
  const report = await world.restartManager(({ from, to }) => {
    if (snapshot !== undefined) {
      Deno.removeSync(from, { recursive: true });
      storeOf(world, snapshot, from);
    }
    const { nodeId } = world.cluster.founded;
    return recoverStore({ from, to, nodeId, clock: world.clock, random });
  });
  return await outputOf("init --recover", "recover", report);
}

/** What the real command prints for this report. */
async function outputOf(line: string, step: string, report: RecoveryReport): Promise<string> {
  const { code, stdout, stderr } = await runLine(line, {
    environment: { AGENT_RECOVERY_KEY: "key" },
    lifecycle: { [step]: (_options, _say, onReport) => (onReport(report), MEMBERSHIP) },
  });
  assert.equal(code, 0, stderr);
  return stdout + stderr;
}
