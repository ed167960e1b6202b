import { type Bytes, encodeUtf8 } from "../../base/mod.ts";

/**
 * The C library. Results of type `ssize_t` are read as 32 bits: no call here moves more than 2 GiB, and a
 * number is faster than a bigint.
 *
 * Opened once, when the module loads, and kept for the life of the process.
 */
const library = Deno.dlopen("libc.so.6", {
  __errno_location: { parameters: [], result: "pointer" },
  _exit: { parameters: ["i32"], result: "void" },
  bind: { parameters: ["i32", "buffer", "u32"], result: "i32" },
  close: { parameters: ["i32"], result: "i32" },
  connect: { parameters: ["i32", "buffer", "u32"], result: "i32" },
  dup2: { parameters: ["i32", "i32"], result: "i32" },
  eventfd: { parameters: ["u32", "i32"], result: "i32" },
  execvpe: { parameters: ["buffer", "buffer", "buffer"], result: "i32" },
  fchmod: { parameters: ["i32", "u32"], result: "i32" },
  fcntl: { parameters: ["i32", "i32", "i32"], result: "i32" },
  flock: { parameters: ["i32", "i32"], result: "i32" },
  fstatfs: { parameters: ["i32", "buffer"], result: "i32" },
  fsync: { parameters: ["i32"], result: "i32" },
  ftruncate: { parameters: ["i32", "i64"], result: "i32" },
  geteuid: { parameters: [], result: "u32" },
  getrlimit: { parameters: ["i32", "buffer"], result: "i32" },
  getsockname: { parameters: ["i32", "buffer", "buffer"], result: "i32" },
  getsockopt: {
    parameters: ["i32", "i32", "i32", "buffer", "buffer"],
    result: "i32",
  },
  inotify_add_watch: { parameters: ["i32", "buffer", "u32"], result: "i32" },
  inotify_init1: { parameters: ["i32"], result: "i32" },
  ioctl: { parameters: ["i32", "usize"], result: "i32" },
  listen: { parameters: ["i32", "i32"], result: "i32" },
  localtime: { parameters: ["buffer"], result: "pointer" },
  mallocTrimOffThread: {
    name: "malloc_trim",
    parameters: ["usize"],
    result: "i32",
    nonblocking: true,
  },
  mount: { parameters: ["buffer", "buffer", "buffer", "usize", "pointer"], result: "i32" },
  open: { parameters: ["buffer", "i32", "u32"], result: "i32" },
  openat2OffThread: {
    name: "syscall",
    parameters: ["i64", "i64", "buffer", "buffer", "usize"],
    result: "i32",
    nonblocking: true,
  },
  poll: { parameters: ["buffer", "usize", "i32"], result: "i32" },
  pollOffThread: {
    name: "poll",
    parameters: ["buffer", "usize", "i32"],
    result: "i32",
    nonblocking: true,
  },
  prctl: { parameters: ["i32", "usize", "usize", "usize", "usize"], result: "i32" },
  read: { parameters: ["i32", "buffer", "usize"], result: "i32" },
  readlink: { parameters: ["buffer", "buffer", "usize"], result: "i32" },
  recvfrom: { parameters: ["i32", "buffer", "usize", "i32", "buffer", "buffer"], result: "i32" },
  recvmmsg: { parameters: ["i32", "buffer", "u32", "i32", "pointer"], result: "i32" },
  rename: { parameters: ["buffer", "buffer"], result: "i32" },
  sched_getaffinity: { parameters: ["i32", "usize", "buffer"], result: "i32" },
  sched_setaffinity: { parameters: ["i32", "usize", "buffer"], result: "i32" },
  schedYieldOffThread: { name: "sched_yield", parameters: [], result: "i32", nonblocking: true },
  send: { parameters: ["i32", "buffer", "usize", "i32"], result: "i32" },
  sendOffThread: {
    name: "send",
    parameters: ["i32", "buffer", "usize", "i32"],
    result: "i32",
    nonblocking: true,
  },
  sendmmsg: { parameters: ["i32", "buffer", "u32", "i32"], result: "i32" },
  sendto: { parameters: ["i32", "buffer", "usize", "i32", "buffer", "u32"], result: "i32" },
  setns: { parameters: ["i32", "i32"], result: "i32" },
  setrlimit: { parameters: ["i32", "buffer"], result: "i32" },
  setsockopt: { parameters: ["i32", "i32", "i32", "buffer", "u32"], result: "i32" },
  shutdown: { parameters: ["i32", "i32"], result: "i32" },
  signal: { parameters: ["i32", "usize"], result: "usize" },
  socket: { parameters: ["i32", "i32", "i32"], result: "i32" },
  syscall: { parameters: ["i64", "i64", "i64"], result: "i64" },
  umount2: { parameters: ["buffer", "i32"], result: "i32" },
  unlink: { parameters: ["buffer"], result: "i32" },
  unshare: { parameters: ["i32"], result: "i32" },
  write: { parameters: ["i32", "buffer", "usize"], result: "i32" },
});

/** The C library's functions, without error handling: callers turn −1 into an error at once. */
export const libc = library.symbols;

/**
 * The errno of the last call that failed *on this thread*. Calls that ran off the thread do not change
 * it.
 */
export function lastErrno(): number {
  // Each thread has its own address of errno. The module is evaluated on the thread that uses it.
  return errnoView.getInt32();
}

const errnoLocation = libc.__errno_location();
if (errnoLocation === null) throw new TypeError("The C library has no errno");
const errnoView = new Deno.UnsafePointerView(errnoLocation);

/**
 * Bytes of `text` with the terminating zero.
 *
 * @throws {TypeError} when `text` contains a zero: C would silently read only the part before it
 */
export function cString(text: string): Bytes {
  if (text.includes("\0")) {
    throw new TypeError(`Cannot pass ${JSON.stringify(text)} to the kernel: it contains a NUL`);
  }
  return encodeUtf8(text + "\0");
}

/** Zeroed bytes whose address does not change, as calls off the thread and pointers need. */
export function pinnedBytes(length: number): Bytes {
  // An explicit ArrayBuffer, because V8 keeps other small typed arrays in its heap, and moves them.
  return new Uint8Array(new ArrayBuffer(length));
}

/**
 * The address of `bytes`. It does not keep them alive: the caller must hold a reference to them as long as the
 * kernel may use the address.
 */
export function addressOf(bytes: Bytes): bigint {
  return Deno.UnsafePointer.value(Deno.UnsafePointer.of(bytes));
}

/** The same bytes as a view that FFI accepts. Only memory that threads share is copied. */
export function ffiBytes(bytes: Uint8Array): Bytes {
  const { buffer } = bytes;
  if (!(buffer instanceof ArrayBuffer)) return new Uint8Array(bytes);
  return new Uint8Array(buffer, bytes.byteOffset, bytes.length);
}
