/**
 * Finds dockerd's data directory, which `data-root` can move. `docker info` has it, but dockerd answers nothing while
 * it starts the containers that have a restart policy. By then it has opened its database of volumes, so `/proc` shows the directory.
 */
import { PID_FILE } from "./engine.ts";

/** dockerd keeps this file of its data directory open for as long as it runs (moby `daemon/volume/service/store.go`). */
const VOLUMES_DATABASE = "/volumes/metadata.db";

/** The data directory of the running dockerd. */
export class DataRoot {
  /** The link in `/proc` that led to the database last time. */
  #link: string | null = null;

  /** A path through dockerd's own mount namespace. Null: dockerd has not opened the database. Rejects if dockerd is not running. */
  async find(): Promise<string | null> {
    const process = `/proc/${Number.parseInt(await Deno.readTextFile(PID_FILE))}`;
    const known = this.#link?.startsWith(`${process}/`) ? await rootAt(this.#link) : null;
    if (known !== null) return `${process}/root${known}`;
    for await (const { name } of Deno.readDir(`${process}/fd`)) {
      const link = `${process}/fd/${name}`;
      const root = await rootAt(link);
      if (root === null) continue;
      this.#link = link;
      return `${process}/root${root}`;
    }
    return null;
  }
}

async function rootAt(link: string): Promise<string | null> {
  const target = await Deno.readLink(link).catch(() => "");
  return target.endsWith(VOLUMES_DATABASE) ? target.slice(0, -VOLUMES_DATABASE.length) : null;
}
