/** Reads a file that a workload controls. All that its file system can delay runs off the thread. */
import {
  FUSE_SUPER_MAGIC,
  O_CLOEXEC,
  O_PATH,
  RESOLVE_IN_ROOT,
  RESOLVE_NO_MAGICLINKS,
  SYS_openat2,
} from "./constants.ts";
import { closeDescriptor, openDescriptor } from "./descriptor.ts";
import { cString, libc, pinnedBytes } from "./libc.ts";

/** What {@linkcode readUntrustedFile} has read. */
export interface UntrustedFile {
  /** Bytes that are not UTF-8 are replaced. */
  readonly text: string;
  /** Whether this process has the very same file at that path. */
  readonly isShared: boolean;
  /** Its owner, if others may not read it. */
  readonly onlyForUid?: number;
  /** Its group, if that may read it, too. */
  readonly orForGid?: number;
}

/** Maximum size of a file. */
const MAX_BYTES = 256 * 1024;
/** How long a file system may take. */
const PATIENCE_MS = 1_000;
/** Maximum number of threads that file systems may hold beyond that time. */
const MAX_STUCK = 8;

let stuck = 0;

/**
 * Reads `path` as a process with this root would: no symbolic link and no `..` leads out of it.
 *
 * @param root such as `/proc/4711/root`
 * @returns null if the path leads to nothing, and before Linux 5.6
 * @throws for a pipe, a device, a large file, and a file system that does not answer
 */
export async function readUntrustedFile(root: string, path: string): Promise<UntrustedFile | null> {
  if (stuck >= MAX_STUCK) throw new Error(`cannot read ${path} while earlier reads are hanging`);
  const reading = read(root, path);
  const late = Promise.withResolvers<never>();
  const timer = setTimeout(() => {
    stuck++;
    void reading.catch(() => {}).finally(() => stuck--);
    late.reject(new Error(`the file system of ${path} is not responding`));
  }, PATIENCE_MS);
  return await Promise.race([reading, late.promise]).finally(() => clearTimeout(timer));
}

async function read(root: string, path: string): Promise<UntrustedFile | null> {
  using opened = new DisposableStack();
  const handle = await findBelow(opened.adopt(openDescriptor(root, O_PATH), closeDescriptor), path);
  if (handle === -1) return null;
  const found = `/proc/self/fd/${opened.adopt(handle, closeDescriptor)}`;
  const { isFile, size, dev, ino, mode, uid, gid } = await Deno.stat(found);
  if (!isFile) throw new Error(`${path} is not a regular file`);
  if (size > MAX_BYTES) throw new Error(`${path} is larger than ${MAX_BYTES} bytes`);
  // Closing a file of FUSE waits for its server, on this thread.
  const { type } = await process.getBuiltinModule("node:fs/promises").statfs(found);
  if (type === FUSE_SUPER_MAGIC) throw new Error(`${path} is on a FUSE file system`);
  const own = await Deno.stat(path).catch(() => null);
  const isShared = own?.dev === dev && own.ino === ino;
  const access = uid !== null && ((mode ?? 0) & 0o004) === 0 &&
    { onlyForUid: uid, ...(gid !== null && ((mode ?? 0) & 0o040) !== 0 && { orForGid: gid }) };
  // Files such as /proc/kmsg are regular and have no size. A read of them waits, and takes their content away.
  if (size === 0) return { text: "", isShared };
  const bytes = new Uint8Array(size);
  const count = await opened.use(await Deno.open(found)).read(bytes) ?? 0;
  return { text: new TextDecoder().decode(bytes.subarray(0, count)), isShared, ...access };
}

/** `O_PATH` finds a file without opening it, which could have an effect on a device. */
async function findBelow(root: number, path: string): Promise<number> {
  const text = cString(path);
  const [name, how] = [pinnedBytes(text.length), pinnedBytes(24)];
  name.set(text);
  // `struct open_how`: flags, mode, resolve.
  new BigUint64Array(how.buffer).set(
    [O_PATH | O_CLOEXEC, 0, RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS].map(BigInt),
  );
  const handle = await libc.openat2OffThread(
    BigInt(SYS_openat2),
    BigInt(root),
    name,
    how,
    BigInt(how.length),
  );
  // This use keeps both buffers alive during the call.
  for (const bytes of [name, how]) bytes.fill(0);
  return handle;
}
