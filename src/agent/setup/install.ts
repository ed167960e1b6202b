import {
  companionFiles,
  DEFAULT_PREFIX,
  type InstallRequest,
  type Say,
} from "../../clients/cli/mod.ts";
import { isThere } from "../../host/files/mod.ts";
import {
  InstalledService,
  installInto,
  isSameFile,
  lastingProgram,
  ownCommand,
  ProgramFiles,
  removeRuntime,
  systemd,
} from "../../host/service/mod.ts";
import { StateLocation } from "../../lib/layout/mod.ts";
import { isRoot } from "../../lib/sys/mod.ts";
import { OWN_LEVEL } from "../../protocol/mod.ts";
import { AGENT_VERSION } from "../version.ts";

/**
 * Copies this program to `prefix/bin`, with its manual page and completions. Refreshes the unit that runs it.
 *
 * @returns the paths of the files, the program first
 * @throws when a different program is there, or a newer one whose state this one cannot read
 */
export async function installProgram(
  request: InstallRequest,
  say: Say,
): Promise<readonly string[]> {
  const own = { source: ownProgram(), version: AGENT_VERSION, level: OWN_LEVEL };
  const { prepareInstall: prepare } = await import("../../host/upgrade/mod.ts");
  return await installInto(ownInstallation(request.prefix), { ...own, ...request, say, prepare });
}

/** Undoes {@linkcode installProgram}. Returns the paths of the files. @throws while the service needs them */
export function uninstallProgram(prefix: string): readonly string[] {
  const installation = ownInstallation(prefix);
  if (isInUnit(installation)) {
    throw new Error(`The service is using ${installation.program}. Run \`agent leave\` first`);
  }
  const location = new StateLocation();
  const stateDir = isRoot() ? location.find() : null;
  const removed = [...installation.remove(), ...location.uninstall()];
  return stateDir === null ? removed : [...removed, ...removeRuntime(stateDir)];
}

/** A command line that starts this program after a reboot too. It installs the program if that is necessary. */
export function lastingCommand(say: Say): readonly string[] {
  const [path, ...args] = ownCommand();
  const options = { prefix: DEFAULT_PREFIX, filesAt: ownInstallation, version: AGENT_VERSION, say };
  return args.length > 0 ? [path, ...args] : [lastingProgram(path, options)];
}

/** The path of this program's file. */
export function ownProgram(): string {
  const [path, ...args] = ownCommand();
  if (args.length === 0) return path;
  throw new Error("Only a built binary can be installed. Run scripts/build");
}

/** The files below a prefix; null when the program there may be a different one. */
export function findInstallation(prefix: string): ProgramFiles | null {
  const installation = new ProgramFiles(prefix, companionFiles(AGENT_VERSION));
  const { program } = installation;
  const isOurs = !isThere(program) || isSameFile(program, ownCommand()[0]) ||
    installation.hasAgent() || isInUnit(installation);
  return isOurs ? installation : null;
}

function ownInstallation(prefix: string): ProgramFiles {
  const installation = findInstallation(prefix);
  if (installation !== null) return installation;
  throw new Error(
    `${prefix}/bin/agent may be a different program. Remove it, or use a different --prefix`,
  );
}

function isInUnit({ program }: ProgramFiles): boolean {
  return InstalledService.find(systemd)?.program === program;
}
