/** The archives that `record.ts` has made. */
import assert from "node:assert/strict";
import { DatabaseSync } from "node:sqlite";
import { fileURLToPath } from "node:url";
import type { RELEASES } from "../../../scripts/runner/supplies.ts";
import { keepingLogger } from "../../../src/base/testing/logger.ts";
import { systemRandom as random } from "../../../src/lib/sys/mod.ts";
import { ClusterMachine, openMigrated } from "../../../src/manager/cluster/mod.ts";
import type { ClusterState } from "../../../src/manager/state/mod.ts";
import { salvageStore } from "../../../src/manager/store/mod.ts";
import type { StoredObjects } from "../../upgrade/stored_objects.ts";

/** `recorded.json`. */
export interface Recorded {
  /** Opens the backup. */
  readonly key: string;
  /** Has one use left. */
  readonly token: string;
  /** The worker's only attachment. */
  readonly attachmentId: string;
  readonly objects: StoredObjects;
}

/** An unpacked archive. Its directory is deleted when it is disposed. */
export interface Recording extends Recorded, Disposable {
  readonly directory: string;
}

export function unpack(release: typeof RELEASES[number]): Recording {
  const directory = Deno.makeTempDirSync({ prefix: "agent-release-" });
  const archive = fileURLToPath(new URL(`${release}.tar.gz`, import.meta.url));
  const args = ["--no-same-owner", "-C", directory, "-xzf", archive];
  assert.ok(new Deno.Command("tar", { args, stderr: "inherit" }).outputSync().success);
  return {
    ...JSON.parse(Deno.readTextFileSync(`${directory}/recorded.json`)),
    directory,
    [Symbol.dispose]: () => Deno.removeSync(directory, { recursive: true }),
  };
}

/** Opens a store as a manager does, and applies all its entries. */
export async function stateIn(directory: string): Promise<ClusterState> {
  const machine = new ClusterMachine();
  const options = { directory, random, machine, logger: keepingLogger([]) };
  await openMigrated(options, () => salvageStore(options));
  return machine.state;
}

/** The format of a store's database. */
export function formatOf(directory: string): unknown {
  using database = new DatabaseSync(`${directory}/log.db`);
  return database.prepare("SELECT version FROM format").get()?.version;
}
