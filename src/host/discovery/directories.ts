import type { Id } from "../../base/mod.ts";
import { readIfThere, removeIfThere } from "../files/mod.ts";
import type { Listen } from "./listing_server.ts";

/** The name of the socket in a network's directory. */
export const SOCKET_NAME = "docker.sock";

interface NamedNetwork {
  readonly id: Id;
  readonly name: string;
}

/**
 * The directories that containers mount, one for each network name. A mount follows the directory and not its path, so:
 *
 * - a directory outlasts its socket and the agent, or its containers would never see another socket;
 * - it is deleted before its name passes to a different network, which its containers must not see.
 *
 * The hidden file beside each directory has the ID of its network.
 */
export class ListingDirectories {
  readonly #root: string;
  /** The network that each name was last seen to belong to. */
  readonly #owners = new Map<string, Id>();

  constructor(root: string) {
    this.#root = root;
  }

  /** Where the directory of a network is. */
  pathOf(name: string): string {
    return `${this.#root}/${name}`;
  }

  /** Notes that a name belongs to this network. Docker also creates directories, when a container mounts a missing one. */
  assign({ id, name }: NamedNetwork): void {
    const owner = this.#owners.get(name) ?? readIfThere(this.#ownerFile(name)) ?? id;
    if (owner !== id) {
      removeIfThere(this.pathOf(name));
      removeIfThere(this.#ownerFile(name));
    }
    this.#owners.set(name, id);
  }

  /** Makes the function that opens a network's socket. Anyone who mounts the directory may connect, also without root. */
  listenerFor(network: NamedNetwork): Listen {
    return (handler, signal) => {
      const directory = this.#create(network);
      // A container may be able to write to the directory, so nothing in there is trusted to stay what it is.
      const [staged, path] = [`${this.#root}/.new.sock`, `${directory}/${SOCKET_NAME}`];
      removeIfThere(staged);
      const server = Deno.serve({ path: staged, signal, onListen: () => {} }, handler);
      try {
        Deno.chmodSync(staged, 0o666);
        // If a container mounted the socket while it was missing, Docker has made a directory of that name.
        removeIfThere(path);
        Deno.renameSync(staged, path);
        return server;
      } catch (error) {
        void server.shutdown();
        throw error;
      }
    };
  }

  /** Removes the socket of a network that this host no longer serves. */
  removeSocket(name: string): void {
    removeIfThere(`${this.pathOf(name)}/${SOCKET_NAME}`);
  }

  #create(network: NamedNetwork): string {
    const directory = this.pathOf(network.name);
    this.assign(network);
    Deno.mkdirSync(directory, { recursive: true, mode: 0o700 });
    Deno.chmodSync(this.#root, 0o700);
    Deno.chmodSync(directory, 0o755);
    const file = this.#ownerFile(network.name);
    if (readIfThere(file) === network.id) return directory;
    // An empty file would stand for a different network.
    Deno.writeTextFileSync(`${file}.new`, network.id, { mode: 0o600 });
    Deno.renameSync(`${file}.new`, file);
    return directory;
  }

  #ownerFile(name: string): string {
    return `${this.#root}/.${name}.id`;
  }
}
