/** Copies of a lab host's files, kept in memory. A disk maps each path to its entry, parents first. */
import { createHash } from "node:crypto";

/** By digest, so that all disks share one copy of each large file. */
const contents = new Map();
/** The digests of large files, by inode and modification time. */
const digests = new Map();
const LARGE_BYTES = 20_000_000;

/** Copies these directories of a host, except for the paths that match `skipped`. */
export function readDisk(host, directories, skipped = /^$/) {
  const disk = new Map();
  const visit = (path) => {
    if (skipped.test(path)) return;
    const source = host.lab.path(path);
    try {
      const stat = Deno.lstatSync(source);
      disk.set(path, {
        mode: stat.mode & 0o7777,
        mtime: stat.mtime,
        ...stat.isSymlink && { target: Deno.readLinkSync(source) },
        ...stat.isFile && { digest: store(source, stat) },
      });
      if (stat.isDirectory) {
        for (const { name } of Deno.readDirSync(source)) visit(`${path}/${name}`);
      }
    } catch (error) {
      // A running program has removed it since the listing.
      if (!(error instanceof Deno.errors.NotFound)) throw error;
    }
  };
  directories.forEach(visit);
  return disk;
}

/** Writes a disk to a fresh host. */
export async function writeDisk(host, disk) {
  for (const [path, { mode, target, digest }] of disk) {
    const to = host.lab.path(path);
    if (target !== undefined) Deno.symlinkSync(target, to);
    else if (digest !== undefined) await Deno.writeFile(to, contents.get(digest), { mode });
    else Deno.mkdirSync(to, { recursive: true, mode });
  }
  // The stub removes the oldest runtimes.
  for (const [path, { target, mtime }] of disk) {
    if (target === undefined) Deno.utimeSync(host.lab.path(path), mtime, mtime);
  }
}

/** The paths that were added (`+`), changed (`~`) or removed (`-`). */
export function changesBetween(before, after) {
  return [...new Set([...before.keys(), ...after.keys()])].flatMap((path) => {
    if (!before.has(path)) return `+${path}`;
    if (!after.has(path)) return `-${path}`;
    return before.get(path).digest === after.get(path).digest ? [] : `~${path}`;
  });
}

function store(path, { dev, ino, size, mtime }) {
  const read = () => {
    const bytes = Deno.readFileSync(path);
    const digest = createHash("sha256").update(bytes).digest("hex");
    if (!contents.has(digest)) contents.set(digest, bytes);
    return digest;
  };
  return size < LARGE_BYTES
    ? read()
    : digests.getOrInsertComputed(`${dev} ${ino} ${size} ${+mtime}`, read);
}
