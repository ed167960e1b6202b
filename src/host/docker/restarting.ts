import * as z from "zod";
import type { Id } from "../../base/mod.ts";
import { JsonFile } from "../files/mod.ts";
import type { NodeFiles } from "../mod.ts";
import type { KnownContainer } from "./names/identity.ts";

/** Name of the file in the state directory. */
export const RESTARTING_FILE = "docker-restarting";

/** A container with a restart policy, on one network of the cluster. */
export interface RestartingContainer extends KnownContainer {
  readonly networkId: Id;
}

const saved = z.array(z.object({ networkId: z.string(), name: z.string(), isShared: z.boolean() }));

/**
 * The containers that dockerd will start at its own next start, also after a reboot. It answers no question until it has
 * done so. Without the file they only get new addresses, so its failures are ignored.
 */
export class RestartingContainers {
  readonly #file: JsonFile<readonly RestartingContainer[]>;
  #containers: readonly RestartingContainer[];

  constructor(files: NodeFiles) {
    this.#file = new JsonFile(files, RESTARTING_FILE, format);
    this.#containers = this.#file.tryRead((content) => saved.parse(content)) ?? [];
  }

  /** Those of one network. */
  on(networkId: Id): readonly KnownContainer[] {
    return this.#containers.filter((one) => one.networkId === networkId);
  }

  /** Those that share a network with a different one. */
  together(): readonly RestartingContainer[] {
    return this.#containers.filter(({ networkId }) => this.on(networkId).length > 1);
  }

  /** Whether exactly these are on record. */
  has(containers: readonly RestartingContainer[]): boolean {
    return format(containers) === format(this.#containers);
  }

  /** Puts exactly these on record. */
  replace(containers: readonly RestartingContainer[]): void {
    this.#containers = containers;
    this.#file.tryWrite(containers);
  }
}

function format(containers: readonly RestartingContainer[]): string {
  const lines = containers.map(({ networkId, name, isShared }) =>
    JSON.stringify({ networkId, name, isShared })
  );
  return `[${lines.sort().join(",\n")}]\n`;
}
