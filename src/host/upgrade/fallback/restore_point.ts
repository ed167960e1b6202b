/**
 * A **restore point** holds what a worker needs to leave one program. It is the directory `fallback/HASH`, named after that
 * program's file, so the rename that installs the program also puts its restore point into effect.
 * It outlasts a fallback, because the same file may be installed again.
 *
 * `HASH` leads to the last program that survived a boot. If that is not the outgoing one, `HASH.undo` leads there. Failures
 * prefer the first, and a withdrawal prefers the second.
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
import { freeBytes, fsyncDirectory } from "../../../lib/sys/mod.ts";
import {
  FALLBACK_DIRECTORY,
  isThere,
  JsonFile,
  readIfThere,
  removeIfThere,
  StateFiles,
} from "../../files/mod.ts";
import type { TrialProgram } from "../trial.ts";

/** Ends the name of the restore point that undoes exactly one release. */
export const UNDO_SUFFIX = ".undo";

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

  /** All restore points with a readable record. */
  static all(stateDir: string): readonly RestorePoint[] {
    return finishedIn(stateDir).toSorted().flatMap((path) => RestorePoint.#read(path) ?? []);
  }

  /** The restore points for leaving this version. The one that goes back furthest comes first. */
  static allOf(stateDir: string, version: string): readonly RestorePoint[] {
    return RestorePoint.all(stateDir).filter(({ record }) => record.version === version);
  }

  /** The restore point that failures of this version would use. If none has a program, the first. */
  static find(stateDir: string, version: string): RestorePoint | undefined {
    const points = RestorePoint.allOf(stateDir, version);
    return points.find(({ obstacle }) => obstacle === null) ?? points[0];
  }

  /**
   * Like {@linkcode all}, but a restore point with an unreadable record loses its program, because the guard would still
   * restore it.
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

  /** Creates a restore point, completely or not at all. Older ones with the same program then share its file. */
  static async create(stateDir: string, name: string, content: RestoreContent): Promise<void> {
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
      Deno.renameSync(draft, `${home}/${name}`);
      fsyncDirectory(home);
    } finally {
      removeIfThere(draft);
    }
    for (const point of RestorePoint.all(stateDir)) {
      if (point.record.previous.sha256 === record.previous.sha256) {
        point.#linkProgram(`${home}/${name}/program`);
      }
    }
  }

  /**
   * Keeps the restore points of the running version, and others that need no further program. Without any, the guard goes too.
   *
   * @param renewed a version whose restore points are about to be created again
   */
  static prune(stateDir: string, version: string, renewed?: string): void {
    const points = RestorePoint.all(stateDir).filter(({ record }) => record.version !== renewed);
    const own = points.filter(({ record }) => record.version === version);
    const programs = [version, ...own.map(({ record }) => record.previous.version)];
    const others = points.filter(({ record, obstacle }) =>
      obstacle === null && programs.includes(record.previous.version)
    );
    const kept = [...own, ...others].map((point) => point.#directory);
    if (kept.length === 0) return RestorePoint.removeAll(stateDir);
    directoriesIn(stateDir).filter((path) => !kept.includes(path)).forEach(removeIfThere);
  }

  /** Removes the guard, too. */
  static removeAll(stateDir: string): void {
    removeIfThere(`${stateDir}/${FALLBACK_DIRECTORY}`);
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

  /** Replaces a link to the installed program with a copy, if there is room: `cp` over that program would destroy both. */
  async detachFrom(installed: string): Promise<void> {
    if (this.obstacle !== null || !isSameInode(this.program, installed)) return;
    if (freeBytes(this.#directory) < 2 * Deno.statSync(installed).size) return;
    const draft = `${this.program}.new`;
    try {
      removeIfThere(draft);
      await Deno.copyFile(this.program, draft);
      await syncFile(draft);
      Deno.renameSync(draft, this.program);
    } finally {
      removeIfThere(draft);
    }
  }

  /** Saves space. A file system without links keeps the copy. */
  #linkProgram(source: string): void {
    if (this.obstacle !== null || isSameInode(this.program, source)) return;
    const draft = `${this.program}.new`;
    removeIfThere(draft);
    try {
      Deno.linkSync(source, draft);
    } catch {
      return;
    }
    Deno.renameSync(draft, this.program);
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
  await syncFile(target);
}

async function syncFile(path: string): Promise<void> {
  const file = await Deno.open(path);
  await file.sync().finally(() => file.close());
}

function isSameInode(one: string, other: string): boolean {
  const [first, second] = [Deno.statSync(one), Deno.statSync(other)];
  return first.dev === second.dev && first.ino === second.ino;
}
