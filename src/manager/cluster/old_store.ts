/** The ways into a store that may be from the release c7976cd. The code that converts one is loaded only then. */
import { FormatError, type Logger, type Random } from "../../base/mod.ts";
import type { RecoveryReport } from "../../model/mod.ts";
import { recoverStore, type RecoverStoreOptions } from "./recovery/recover_store.ts";

/** Format of `log.db` in that release. */
const C7976CD_FORMAT = 2;

/** Opens the store in `directory` by `open`, and converts it first if necessary. */
export async function openMigrated<Opened>(
  { directory, random, logger }: {
    readonly directory: string;
    readonly random: Random;
    readonly logger: Logger;
  },
  open: () => Opened,
): Promise<Opened> {
  try {
    return open();
  } catch (error) {
    if (!isOld(error)) throw error;
  }
  logger.info("The store is from an older version of agent, and is converted", { directory });
  await migrate(directory, random);
  return open();
}

/**
 * As {@linkcode recoverStore}, and converts the store first if necessary. A dry run converts a copy, which it makes in
 * the directory `scratch` and deletes again.
 */
export async function recoverAnyStore(
  options: RecoverStoreOptions,
  scratch: string,
): Promise<RecoveryReport> {
  const { from, to, random } = options;
  try {
    return recoverStore(options);
  } catch (error) {
    if (!isOld(error)) throw error;
  }
  if (to !== null) {
    await migrate(from, random);
    return recoverStore(options);
  }
  Deno.mkdirSync(scratch, { mode: 0o700 });
  try {
    for (const { name } of Deno.readDirSync(from)) {
      Deno.copyFileSync(`${from}/${name}`, `${scratch}/${name}`);
    }
    await migrate(scratch, random);
    return recoverStore({ ...options, from: scratch });
  } finally {
    Deno.removeSync(scratch, { recursive: true });
  }
}

function isOld(error: unknown): boolean {
  return error instanceof FormatError && error.age === "older" && error.found === C7976CD_FORMAT;
}

async function migrate(directory: string, random: Random): Promise<void> {
  (await import("../c7976cd/mod.ts")).migrateStore(directory, random);
}
