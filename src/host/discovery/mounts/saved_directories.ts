import * as z from "zod";
import { isEndpointName, isSameJson } from "../../../base/mod.ts";
import { DISCOVERY_FILE, JsonFile } from "../../files/mod.ts";
import type { NodeFiles } from "../../mod.ts";
import type { DirectoryOwner } from "./network_directories.ts";

/** Maximum number of proxies whose directories a boot brings back. */
const MAX_PROXIES = 256;

/** The directories that the agent has created. */
export interface DirectoryList {
  readonly networks: readonly DirectoryOwner[];
  /** Oldest first. */
  readonly proxies: readonly string[];
}

const content = z.object({
  v: z.literal(1),
  networks: z.array(z.object({ id: z.string(), name: z.string().refine(isEndpointName) })),
  proxies: z.array(z.string().regex(/^\w[^/]*$/)),
});

/**
 * Remembers the directories over a boot. Podman, systemd and Docker's `--mount` refuse to start a container whose directory is
 * missing, and do so before the agent hears of that container or from a leader.
 */
export class SavedDirectories {
  readonly #file: JsonFile<DirectoryList & { readonly v: 1 }>;
  #saved: DirectoryList = { networks: [], proxies: [] };

  constructor(files: NodeFiles) {
    this.#file = new JsonFile(files, DISCOVERY_FILE);
  }

  read(): DirectoryList {
    const { networks, proxies } = this.#file.tryRead((json) => content.parse(json)) ?? this.#saved;
    return this.#saved = { networks, proxies };
  }

  /** Writes only if the list has changed. On a full disk, the next call tries again. */
  save({ networks, proxies }: DirectoryList): void {
    const list = { networks, proxies: proxies.slice(-MAX_PROXIES) };
    if (!isSameJson(list, this.#saved) && this.#file.tryWrite({ v: 1, ...list })) {
      this.#saved = list;
    }
  }
}
