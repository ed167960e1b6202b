import { isObject } from "../../base/mod.ts";
import type { ReplayFloors } from "../../lib/paths/mod.ts";
import { JsonFile, PATHS_FILE } from "../files/mod.ts";
import type { RunFiles } from "../mod.ts";

/** The counters of datagrams that this host has accepted. Like the keys that they belong to, they last until a reboot. */
export class FloorsFile {
  readonly #file: JsonFile<{ readonly v: number; readonly floors: ReplayFloors }>;
  #written = "";

  constructor(files: Pick<RunFiles, "read" | "replace" | "remove">) {
    this.#file = new JsonFile(files, PATHS_FILE);
  }

  /** None if the file is missing or damaged. Then a recording can get one answer, but still moves no path. */
  read(): ReplayFloors {
    const floors = this.#file.tryRead(({ v, floors }) => v === 1 ? floors : null);
    const entries = Object.entries(isObject(floors) ? floors : {});
    return Object.fromEntries(entries.filter(([, floor]) => typeof floor === "number"));
  }

  /** Paths go on without the file, and a full directory has a fault of its own. So this never throws. */
  write(floors: ReplayFloors): void {
    const text = JSON.stringify(floors);
    if (text !== this.#written && this.#file.tryWrite({ v: 1, floors })) this.#written = text;
  }
}
