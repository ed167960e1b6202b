/** Installs a program, perhaps over a newer one, as configuration management does after a rollout. */
import { resolve } from "node:path";
import { compareVersions } from "../../base/mod.ts";
import { DEFAULT_DIRECTORIES, StateLocation } from "../../lib/layout/mod.ts";
import { isRoot } from "../../lib/sys/mod.ts";
import type { Directories } from "../../model/mod.ts";
import { JsonFile, pathsOf, StateFiles, StoreLevel } from "../files/mod.ts";
import { InstalledService } from "./installed_service.ts";
import { OtherServices } from "./other_services.ts";
import { isSameFile, type ProgramFiles, versionOfProgram } from "./program_files.ts";
import { Service } from "./service.ts";
import { UNIT } from "./service_unit.ts";
import { PREINSTALLED_PATH, systemd, UNIT_PATH } from "./systemd.ts";

/** The format of `node.json` that this program reads. */
const NODE_FORMAT = 1;

/** A program that is about to replace the one at `target`. */
export interface Replacement {
  readonly source: string;
  readonly version: string;
  readonly target: string;
}

/** What {@linkcode installInto} needs. */
export interface InstallOptions {
  /** Path of the program to install. */
  readonly source: string;
  /** Its version. */
  readonly version: string;
  /** The highest format level that it reads. */
  readonly level: number;
  /** The state directory of all later commands; undefined: no change. */
  readonly stateDir: string | undefined;
  /** Whether to install the service before the host joins. */
  readonly service: boolean;
  /** Called before the installed program is replaced. Resolves with a warning, or null. */
  readonly prepare: (
    directories: Directories,
    replacement: Replacement,
    say: InstallOptions["say"],
  ) => Promise<string | null>;
  /** Prints a warning. */
  readonly say: (line: string) => void;
}

/** Writes the files, and refreshes the unit that runs them. Resolves with their paths. @throws as {@linkcode checkDowngrade} */
export async function installInto(
  files: ProgramFiles,
  options: InstallOptions,
): Promise<readonly string[]> {
  const { source, say } = options;
  const [location, installed] = [new StateLocation(), InstalledService.find(systemd)];
  const chosen = options.stateDir && resolve(options.stateDir);
  const directories = installed?.directories ??
    { ...DEFAULT_DIRECTORIES, stateDir: chosen ?? location.find() };
  if ((chosen !== undefined || options.service) && !isRoot()) {
    throw new Error("Only root may use --state-dir or --service. Run this command with sudo");
  }
  if (chosen !== undefined) {
    location.check(chosen);
    if (chosen !== directories.stateDir) {
      throw new Error(`${UNIT} already uses ${directories.stateDir}. Run \`agent leave\` first`);
    }
  }
  const service = options.service ? new Service(systemd, directories) : null;
  service?.checkPreinstall();
  const warning = checkDowngrade(files.program, options, directories);
  if (warning !== null) say(warning);
  const rejection = await options.prepare(directories, { ...options, target: files.program }, say);
  if (rejection !== null) say(rejection);
  const paths = [...files.write(source), ...chosen ? location.select(chosen, "installation") : []];
  if (service !== null) {
    await service.preinstall([files.program]);
    new OtherServices(say).excludeLinks();
    return [...paths, UNIT_PATH, PREINSTALLED_PATH];
  }
  return installed && await refreshUnit(installed, files.program, say)
    ? [...paths, UNIT_PATH]
    : paths;
}

/** Resolves with whether the unit has changed. */
async function refreshUnit(
  service: InstalledService,
  program: string,
  say: InstallOptions["say"],
): Promise<boolean> {
  if (!isSameFile(service.program, program)) {
    say(`${UNIT} is unchanged, because it runs a different file: ${service.program}`);
  } else if (systemd.isReadOnly()) say(`${UNIT} is unchanged, because it is read-only`);
  else return await service.refresh(service.program);
  return false;
}

/** The version of the program at `path`, if it is newer than `version`; otherwise null. */
export function newerVersionAt(path: string, version: string): string | null {
  const installed = versionOfProgram(path);
  return installed !== null && compareVersions(installed, version) > 0 ? installed : null;
}

/** The warning before a program replaces the one at `path`; null: it is no downgrade. @throws if it could not read this host's state */
export function checkDowngrade(
  path: string,
  { version, level }: Pick<InstallOptions, "version" | "level">,
  directories: Directories,
): string | null {
  const installed = newerVersionAt(path, version);
  if (installed === null) return null;
  const obstacle = stateObstacle(directories, level);
  if (obstacle !== null) {
    throw new Error(
      `Version ${version} cannot read this host's state: ${obstacle}. Nothing was changed, and ${path} is still ${installed}`,
    );
  }
  return `Warning: downgrading ${path} from ${installed} to ${version}. A rollout may upgrade it again`;
}

function stateObstacle(directories: Directories, level: number): string | null {
  const record = new JsonFile<{ v: number }>(new StateFiles(directories.stateDir), "node.json");
  const format = record.tryRead(({ v }) => v);
  // This host is no member, or a user without privileges is installing a private copy.
  if (format === null) return null;
  if (format > NODE_FORMAT) return "node.json has a newer format";
  const stored = new StoreLevel(pathsOf(directories).store).read();
  return stored > level
    ? `the manager's store has format level ${stored}, and this program reads up to ${level}`
    : null;
}
