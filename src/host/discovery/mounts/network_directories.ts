import type { Id } from "../../../base/mod.ts";
import { Mounts } from "../../../lib/layout/mod.ts";
import { readIfThere, removeIfThere } from "../../files/mod.ts";
import { SocketDirectories } from "./socket_directories.ts";

/** A network, as far as its directory needs it. */
export interface DirectoryOwner {
  readonly id: Id;
  readonly name: string;
}

/**
 * The directories of networks, one for each name. A directory is deleted before its name passes to a different network, which its
 * containers must not see. The hidden file beside each directory has the ID of its network.
 */
export class NetworkDirectories extends SocketDirectories {
  /** The network that each name was last seen to belong to. */
  readonly #owners = new Map<string, Id>();
  /** The names whose directories have a hidden file. */
  readonly #provided = new Set<string>();
  /** For each directory that could not be deleted, a process that had it mounted. */
  readonly #holders = new Map<string, string>();

  /** The networks whose directories an agent has created. */
  get provided(): readonly DirectoryOwner[] {
    return [...this.#provided].sort().map((name) => ({ id: this.#owners.get(name) ?? "", name }));
  }

  /** Whether a directory waits only for a process to unmount it. */
  get isWaiting(): boolean {
    return this.#holders.size > 0;
  }

  /** Takes over the directories of an earlier agent, and creates those of these that a boot has removed. */
  restore(networks: readonly DirectoryOwner[]): void {
    for (const entry of this.entries()) {
      const [, name] = /^\.(.+)\.id$/.exec(entry.name) ?? [];
      const id = name && readIfThere(this.#ownerFile(name));
      if (name && id) this.provide({ id, name });
    }
    for (const network of networks) if (!this.#provided.has(network.name)) this.provide(network);
  }

  /** Notes that a name belongs to this network. Docker also creates directories, when a container mounts a missing one. */
  assign({ id, name }: DirectoryOwner): void {
    const owner = this.#owners.get(name) ?? readIfThere(this.#ownerFile(name)) ?? id;
    if (owner !== id) this.#remove(name);
    this.#owners.set(name, id);
  }

  /** Creates the directory of a network, unless it has one. */
  provide(network: DirectoryOwner): void {
    this.assign(network);
    this.#holders.delete(network.name);
    if (this.#provided.has(network.name)) return;
    this.create(network.name);
    const file = this.#ownerFile(network.name);
    if (readIfThere(file) !== network.id) {
      // An empty file would stand for a different network.
      Deno.writeTextFileSync(`${file}.new`, network.id, { mode: 0o600 });
      Deno.renameSync(`${file}.new`, file);
    }
    this.#provided.add(network.name);
  }

  /** Deletes a directory, unless a process has it mounted. That network may yet come back, as after a restore. */
  removeUnlessMounted(name: string): void {
    const [own, holder] = [Mounts.read(), this.#holders.get(name)];
    const isHolder = (pid: string): boolean => own.isBoundIn(readMountsOf(pid), this.pathOf(name));
    const found = holder !== undefined && isHolder(holder)
      ? holder
      : oneProcessPerNamespace().find(isHolder);
    if (found === undefined) this.#remove(name);
    else this.#holders.set(name, found);
  }

  #remove(name: string): void {
    removeIfThere(this.pathOf(name));
    removeIfThere(this.#ownerFile(name));
    this.#provided.delete(name);
    this.#holders.delete(name);
  }

  #ownerFile(name: string): string {
    return `${this.root}/.${name}.id`;
  }
}

/** The ID of one process in each mount namespace. */
function* oneProcessPerNamespace(): Generator<string> {
  const seen = new Set<string>();
  for (const { name: pid } of Deno.readDirSync("/proc")) {
    const namespace = /^\d+$/.test(pid)
      ? orEmpty(() => Deno.readLinkSync(`/proc/${pid}/ns/mnt`))
      : "";
    if (namespace === "" || seen.has(namespace)) continue;
    seen.add(namespace);
    yield pid;
  }
}

function readMountsOf(pid: string): Mounts {
  return new Mounts(orEmpty(() => Deno.readTextFileSync(`/proc/${pid}/mountinfo`)));
}

/** A process may end at any moment. */
function orEmpty(read: () => string): string {
  try {
    return read();
  } catch {
    return "";
  }
}
