import { removeIfThere } from "../../files/mod.ts";
import type { Listen } from "../socket/listing_server.ts";

/** The name of the socket in each directory. */
export const SOCKET_NAME = "docker.sock";

/**
 * Directories with one socket each, which containers mount. A mount follows the directory and not its path, so a directory
 * outlasts its socket and the agent. Otherwise its containers would never see another socket.
 */
export class SocketDirectories {
  /** Their parent, which only root can enter. */
  readonly root: string;

  constructor(root: string) {
    this.root = root;
  }

  pathOf(name: string): string {
    return `${this.root}/${name}`;
  }

  /** The name of the directory that a path is in, and whether the path is its socket. Null: it is in none. */
  locate(path: string): { readonly name: string; readonly isSocket: boolean } | null {
    if (!path.startsWith(`${this.root}/`)) return null;
    const [name = "", file] = path.slice(this.root.length + 1).split("/");
    return /^\w/.test(name) ? { name, isSocket: file === SOCKET_NAME } : null;
  }

  /** The entries of the parent. Docker and people create directories there, too. */
  entries(): readonly Deno.DirEntry[] {
    try {
      return [...Deno.readDirSync(this.root)];
    } catch {
      // It is created with the first directory, which reports any other problem.
      return [];
    }
  }

  /** Does no harm if the directory exists. */
  create(name: string): void {
    Deno.mkdirSync(this.pathOf(name), { recursive: true, mode: 0o700 });
    Deno.chmodSync(this.root, 0o700);
    Deno.chmodSync(this.pathOf(name), 0o755);
  }

  /** Makes the function that opens a directory's socket. Anyone who mounts the directory may connect, also without root. */
  listenerFor(name: string): Listen {
    return (handler, signal) => {
      this.create(name);
      // A container may be able to write to the directory, so nothing in there is trusted to stay what it is.
      const staged = `${this.root}/.new.sock`;
      removeIfThere(staged);
      const server = Deno.serve({ path: staged, signal, onListen: () => {} }, handler);
      try {
        Deno.chmodSync(staged, 0o666);
        // If a container mounted the socket while it was missing, Docker has made a directory of that name.
        this.removeSocket(name);
        Deno.renameSync(staged, `${this.pathOf(name)}/${SOCKET_NAME}`);
        return server;
      } catch (error) {
        void server.shutdown();
        throw error;
      }
    };
  }

  /** Removes a socket that this host no longer serves. */
  removeSocket(name: string): void {
    removeIfThere(`${this.pathOf(name)}/${SOCKET_NAME}`);
  }
}
