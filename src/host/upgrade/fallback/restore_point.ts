/**
 * A **restore point** holds what a worker needs to leave one program. It is the directory `fallback/HASH`, named after that
 * program's file, so the rename that installs the program also puts its restore point into effect.
 *
 * | file         | content                                                          |
 * | ------------ | ---------------------------------------------------------------- |
 * | `point.json` | {@linkcode RestoreRecord}                                        |
 * | `program`    | the previous program; missing once it must not return            |
 * | `obstacle`   | why it is missing                                                |
 * | `sha256`     | its hash                                                         |
 * | `unit`       | its systemd unit, if the agent wrote that                        |
 * | `trials`     | its trial log after a fallback, with `{reason}` to be filled in  |
 * | `probation`  | the hours that the new program has run; missing after probation  |
 * | `tunnels`    | paths of the namespaces that the guard deletes, one per line     |
 * | `reason`     | written by the guard when a fallback begins                      |
 *
 * One release writes these files and a later one reads them, so their meaning never changes.
 */
import { readdirSync } from "node:fs";
import { encodeUtf8 } from "../../../base/mod.ts";
import { fsyncDirectory } from "../../../lib/sys/mod.ts";
import {
  FALLBACK_DIRECTORY,
  isThere,
  JsonFile,
  readIfThere,
  removeIfThere,
  StateFiles,
} from "../../files/mod.ts";
import type { TrialProgram } from "../trial.ts";

/** The two programs of a restore point. */
export interface RestoreRecord {
  /** The new program's version. */
  readonly version: string;
  /** The boot in which it was installed. */
  readonly bootId: string;
  readonly previous: TrialProgram & { readonly level: number };
}

/** What {@linkcode RestorePoint.create} stores. */
export interface RestoreContent extends RestoreRecord {
  /** Path of the previous program. */
  readonly program: string;
  readonly unit: string | null;
  readonly trials: string;
}

/** The directory of one restore point. */
export class RestorePoint {
  readonly record: RestoreRecord;
  readonly program: string;
  readonly probationHours: JsonFile<number>;
  readonly #directory: string;
  readonly #files: StateFiles;

  private constructor(directory: string, record: RestoreRecord) {
    this.record = record;
    this.program = `${directory}/program`;
    this.#directory = directory;
    this.#files = new StateFiles(directory);
    this.probationHours = new JsonFile(this.#files, "probation");
  }

  /** The restore point for leaving this version. */
  static find(stateDir: string, version: string): RestorePoint | undefined {
    return finishedIn(stateDir).flatMap((path) => RestorePoint.#read(path) ?? [])
      .find(({ record }) => record.version === version);
  }

  /**
   * The restore points of the installed program and of a candidate. One with an unreadable record loses its program, because the guard
   * would still restore it.
   */
  static sweep(stateDir: string): readonly RestorePoint[] {
    return finishedIn(stateDir).flatMap((path) => {
      const point = RestorePoint.#read(path);
      if (point === null) new StateFiles(path).remove("program");
      return point ?? [];
    });
  }

  static #read(path: string): RestorePoint | null {
    return recordFile(path).tryRead((record) =>
      typeof record.previous.level === "number" ? new RestorePoint(path, record) : null
    );
  }

  /** Creates the restore point for the program with this hash, completely or not at all. */
  static async create(stateDir: string, sha256: string, content: RestoreContent): Promise<void> {
    const { program, unit, trials, ...record } = content;
    const home = `${stateDir}/${FALLBACK_DIRECTORY}`;
    const draft = `${home}/new`;
    Deno.mkdirSync(draft, { mode: 0o700 });
    try {
      await linkOrCopy(program, `${draft}/program`);
      const texts = { sha256: record.previous.sha256, unit, trials, probation: "0" };
      for (const [name, text] of Object.entries(texts)) {
        if (text !== null) new StateFiles(draft).write(name, encodeUtf8(text));
      }
      recordFile(draft).write(record);
      Deno.renameSync(draft, `${home}/${sha256}`);
      fsyncDirectory(home);
    } finally {
      removeIfThere(draft);
    }
  }

  /** Removes all but `kept`. Without one, the guard goes too. */
  static prune(stateDir: string, kept: RestorePoint | undefined): void {
    if (kept === undefined) return removeIfThere(`${stateDir}/${FALLBACK_DIRECTORY}`);
    directoriesIn(stateDir).filter((path) => path !== kept.#directory).forEach(removeIfThere);
  }

  get unit(): string | null {
    return readIfThere(`${this.#directory}/unit`);
  }

  /** Why the previous program cannot return, or null. */
  get obstacle(): string | null {
    if (isThere(this.program)) return null;
    return new JsonFile<string>(this.#files, "obstacle").tryRead(String) ??
      "The previous program was removed";
  }

  /** Has a fallback delete these namespaces. An unchanged list needs no disk space. */
  listTunnels(paths: readonly string[]): void {
    const text = paths.map((path) => `${path}\n`).join("");
    if (readIfThere(`${this.#directory}/tunnels`) !== text) {
      this.#files.write("tunnels", encodeUtf8(text));
    }
  }

  /** Rules the previous program out for good. This also works on a full disk. */
  discard(obstacle: string): void {
    this.#files.remove("program");
    this.probationHours.write(null);
    new JsonFile(this.#files, "obstacle").tryWrite(obstacle);
  }
}

function recordFile(directory: string): JsonFile<RestoreRecord> {
  return new JsonFile(new StateFiles(directory), "point.json");
}

function finishedIn(stateDir: string): readonly string[] {
  return directoriesIn(stateDir).filter((path) => !path.endsWith("/new"));
}

function directoriesIn(stateDir: string): readonly string[] {
  const home = `${stateDir}/${FALLBACK_DIRECTORY}`;
  if (!isThere(home)) return [];
  return readdirSync(home, { withFileTypes: true }).filter((entry) => entry.isDirectory())
    .map(({ name }) => `${home}/${name}`);
}

/** A link takes no space, but works only within one file system. */
async function linkOrCopy(source: string, target: string): Promise<void> {
  await Deno.link(source, target).catch(() => Deno.copyFile(source, target));
  const file = await Deno.open(target);
  await file.sync().finally(() => file.close());
}
