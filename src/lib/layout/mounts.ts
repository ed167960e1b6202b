const MEMORY_TYPES: readonly string[] = ["tmpfs", "ramfs", "rootfs", "devtmpfs"];
const RAM_DISK = /^\/dev\/z?ram\d/;

/** Where writes end up. `unknown`: in the upper layer of an overlay, which is not visible from here. */
export type Backing = "disk" | "memory" | "unknown";

/** The peer groups of mount_namespaces(7): a mount exchanges events with `shared`, and only receives those of `master`. */
export interface Propagation {
  /** The ID of its own peer group. */
  readonly shared?: string | undefined;
  /** The ID of the group that it follows. */
  readonly master?: string | undefined;
}

/** A line of proc_pid_mountinfo(5). */
interface MountEntry {
  readonly id: string;
  readonly parentId: string;
  readonly device: string;
  readonly propagation: Propagation;
  /** The directory of the file system that is mounted; not `/` for a bind mount of a part. */
  readonly root: string;
  readonly point: string;
  readonly type: string;
  readonly source: string;
  /** The options of the mount and of its file system. */
  readonly options: readonly string[];
}

/** A snapshot of the mount table. Paths need not exist yet. */
export class Mounts {
  readonly #entries: readonly MountEntry[];
  readonly #locate: typeof nearestExisting;

  /** Parses a mount table. `locate` resolves symbolic links. */
  constructor(mountinfo: string, locate: typeof nearestExisting = nearestExisting) {
    this.#entries = mountinfo.split("\n").filter(Boolean).map(parseMount);
    this.#locate = locate;
  }

  /** The mounts of this process. None are known without /proc, as in the chroot of an image builder. */
  static read(): Mounts {
    try {
      return new Mounts(Deno.readTextFileSync("/proc/self/mountinfo"));
    } catch (error) {
      if (error instanceof Deno.errors.NotFound) return new Mounts("");
      throw error;
    }
  }

  /** Whether the path is on a read-only mount. */
  isReadOnly(path: string): boolean {
    return this.#mountOf(path)?.options.includes("ro") ?? false;
  }

  /** Whether the path is on the root mount. In a container, it is then on no volume. */
  isOnRoot(path: string): boolean {
    return this.#mountOf(path)?.point === "/";
  }

  /** Whether both tables have the same directory as their root. */
  hasRootOf(other: Mounts): boolean {
    const [own, theirs] = [this.#mountOf("/"), other.#mountOf("/")];
    return own?.device === theirs?.device && own?.root === theirs?.root;
  }

  /** The `major:minor` of the path's file system, which is the same in all mount namespaces. */
  deviceOf(path: string): string | undefined {
    return this.#mountOf(path)?.device;
  }

  /** Whether another table has a bind mount of this directory, or of something in it. */
  isBoundIn(other: Mounts, directory: string): boolean {
    const mount = this.#mountOf(directory);
    if (mount === undefined) return false;
    const below = this.#locate(directory).path.slice(mount.point.length);
    const source = `${mount.root}/${below}/`.replaceAll(/\/+/g, "/");
    return other.#entries.some(({ device, root }) =>
      device === mount.device && `${root}/`.startsWith(source)
    );
  }

  /** How new mounts below the path propagate. */
  propagationOf(path: string): Propagation {
    return this.#mountOf(path)?.propagation ?? {};
  }

  /** Where writes to the path end up. */
  storageOf(path: string): Backing {
    let mount = this.#mountOf(path);
    if (mount?.type === "overlay") {
      const upper = mount.options.find((one) => one.startsWith("upperdir=/"))?.replace(/.*?=/, "");
      mount = upper !== undefined && this.#locate(upper).exists ? this.#mountOf(upper) : undefined;
      if (mount === undefined || mount.type === "overlay") return "unknown";
    }
    const isMemory = mount && (MEMORY_TYPES.includes(mount.type) || RAM_DISK.test(mount.source));
    return isMemory ? "memory" : "disk";
  }

  /**
   * Why a reboot may erase a state directory, as the rest of "The directory is …"; null: no reason to warn. A tmpfs that was
   * mounted for this directory alone is a deliberate choice for a disposable host.
   */
  volatilityOf(directory: string): string | null {
    const { type, root, point } = this.#mountOf(directory) ?? {};
    const { path, exists } = this.#locate(directory);
    if (type === "tmpfs" && root === "/" && exists && point === path) return null;
    return {
      disk: null,
      memory: "in memory, so a reboot will erase it",
      unknown: "on an overlay file system, which a reboot may reset",
    }[this.storageOf(directory)];
  }

  /** Descends as the kernel does, because the table also lists hidden mounts, in no useful order. */
  #mountOf(given: string): MountEntry | undefined {
    const { path } = this.#locate(given);
    const onPath = this.#entries.filter(({ point }) =>
      point === "/" || `${path}/`.startsWith(`${point}/`)
    )
      .sort((one, other) => one.point.length - other.point.length);
    const topOf = (mount: MountEntry): MountEntry => {
      const child = onPath.find((one) => one !== mount && one.parentId === mount.id);
      return child === undefined ? mount : topOf(child);
    };
    return onPath[0] && topOf(onPath[0]);
  }
}

/** Whether the path is on a read-only mount now. */
export function isReadOnly(path: string): boolean {
  return Mounts.read().isReadOnly(path);
}

function parseMount(line: string): MountEntry {
  const fields = line.split(" ");
  const [id = "", parentId = "", device = "", root = "", point = "", own = ""] = fields;
  const [type = "", source = "", shared = ""] = fields.slice(fields.indexOf("-", 6) + 1);
  const options = `${own},${shared}`.split(",").map(unescaped);
  const tags = fields.slice(6, fields.indexOf("-", 6));
  const group = (kind: string): string | undefined =>
    tags.find((tag) => tag.startsWith(`${kind}:`))?.split(":")[1];
  const propagation = { shared: group("shared"), master: group("master") };
  return {
    id,
    parentId,
    device,
    propagation,
    root,
    point: unescaped(point),
    type,
    source,
    options,
  };
}

function unescaped(field: string): string {
  return field.replace(
    /\\([0-7]{3})/g,
    (_, code: string) => String.fromCharCode(parseInt(code, 8)),
  );
}

/** The real path of a file, or of its nearest ancestor that can be reached. */
function nearestExisting(path: string): { readonly path: string; readonly exists: boolean } {
  try {
    return { path: Deno.realPathSync(path || "."), exists: true };
  } catch (error) {
    const parent = path.replace(/[^/]+\/*$/, "");
    if (parent === path) throw error;
    return { ...nearestExisting(parent), exists: false };
  }
}
