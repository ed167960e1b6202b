import { dirname, resolve } from "node:path";
import { encodeUtf8, messageOf } from "../../base/mod.ts";
import { companionFiles, DEFAULT_PREFIX, type Say } from "../../clients/cli/mod.ts";
import { isThere, readIfThere, removeIfThere } from "../../host/files/mod.ts";
import { ownCommand, systemd } from "../../host/service/mod.ts";
import { writeFileDurably } from "../../lib/sys/mod.ts";
import { AGENT_VERSION } from "../version.ts";

/** Directories that people tidy, or that a reboot empties or does not mount. */
const FLEETING = /^\/(root|home|tmp|var\/tmp|run|dev\/shm|mnt|media)\//;

/**
 * Copies this program to `prefix/bin`, with its manual page and completions. A running agent goes on with its old file.
 *
 * @returns the paths of the files, the program first
 * @throws when a different program is there
 */
export function installProgram(prefix: string): readonly string[] {
  const [source, ...args] = ownCommand();
  if (args.length > 0) {
    throw new Error("Only the built program can be installed: run scripts/build");
  }
  const { program, companions, isThisFile } = placesIn(prefix);
  const write = (path: string, bytes: Uint8Array, mode: number) => {
    Deno.mkdirSync(dirname(path), { recursive: true, mode: 0o755 });
    writeFileDurably(path, bytes, mode);
  };
  for (const [path, text] of companions) write(path, encodeUtf8(text), 0o644);
  if (!isThisFile) write(program, Deno.readFileSync(source), 0o755);
  return [program, ...companions.keys()];
}

/** Undoes {@linkcode installProgram}. Returns the paths of the files. @throws while the service needs them */
export function uninstallProgram(prefix: string): readonly string[] {
  const { program, companions } = placesIn(prefix);
  if (isInUnit(program)) throw new Error(`The service runs ${program}: run \`agent leave\` first`);
  const paths = [program, ...companions.keys()].filter(isThere);
  paths.forEach(removeIfThere);
  return paths;
}

/** A command line that starts this program after a reboot too. It installs the program if that is necessary. */
export function lastingCommand(say: Say): readonly string[] {
  const command = ownCommand();
  const [path] = command;
  if (!FLEETING.test(path)) return command;
  try {
    const installed = installProgram(DEFAULT_PREFIX).slice(0, 1);
    say(`Installed this program as ${installed}`);
    return installed;
  } catch (error) {
    say(`Keep ${path} where it is, because it could not be installed: ${messageOf(error)}`);
    return command;
  }
}

/** @throws when the program there may be a different one: `agent` is a common name */
function placesIn(prefix: string) {
  const program = resolve(prefix, "bin/agent");
  const companions = new Map(
    [...companionFiles(AGENT_VERSION)].map(([path, text]) => [resolve(prefix, path), text]),
  );
  const exists = isThere(program);
  const isThisFile = exists && Deno.realPathSync(program) === Deno.realPathSync(ownCommand()[0]);
  const hasCompanion = [...companions].some(([path, text]) => readIfThere(path) === text);
  if (!exists || isThisFile || hasCompanion || isInUnit(program)) {
    return { program, companions, isThisFile };
  }
  throw new Error(`${program} may be a different program: remove it, or give a different --prefix`);
}

function isInUnit(program: string): boolean {
  return systemd.readUnit()?.includes(`\nExecStart=${program} run --state-dir `) ?? false;
}
