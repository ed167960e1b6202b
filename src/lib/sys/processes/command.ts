import { type Bytes, concatBytes } from "../../../base/mod.ts";
import { F_SETFD, FD_CLOEXEC, SIG_DFL, SIGPIPE } from "../constants.ts";
import { check, SyscallError } from "../errors.ts";
import { addressOf, cString, lastErrno, libc } from "../libc.ts";
import { inNewNamespace } from "../namespaces/namespace.ts";

/** The command to become, and its environment. */
export interface CommandOptions {
  /** The program, looked up in this process's `PATH` unless it has a slash, and its arguments. */
  readonly argv: readonly string[];
  /** Its whole environment. */
  readonly env: Readonly<Record<string, string>>;
  /** Descriptors above 2 that it inherits; all others are closed. */
  readonly keepFds: readonly number[];
  /** Runs in the new namespace, before the command; as with `inNamespace`, synchronous. */
  prepare(): void;
}

/**
 * Makes a network namespace, prepares it, and becomes the command in it, with the same process and terminal.
 * Signals and exit status are then the command's own. It does not return.
 *
 * @throws what `prepare` throws, or {@linkcode SyscallError}: call `execvpe` with `ENOENT` when
 *   there is no such program and `EACCES` when it may not be run. This process is then back in its former
 *   namespace, and unchanged, except that descriptors which were inheritable by accident no longer are.
 */
export function becomeCommand(options: CommandOptions): never {
  return inNewNamespace(() => {
    options.prepare();
    return execute(options);
  });
}

function execute({ argv, env, keepFds }: CommandOptions): never {
  const [program] = argv;
  if (program === undefined) throw new TypeError("Cannot become a command: argv is empty");
  const file = cString(program);
  const args = pointerArray(argv);
  const variables = pointerArray(
    Object.entries(env).map(([name, value]) => `${name}=${value}`),
  );
  // The exec itself closes them, so that this process keeps them if the program cannot be run.
  closeStrayDescriptorsAtExec(new Set([0, 1, 2, ...keepFds]));
  for (const fd of keepFds) check(libc.fcntl(fd, F_SETFD, 0), "fcntl", `descriptor ${fd}`);
  // Deno ignores SIGPIPE, and an exec keeps ignored signals ignored: `yes | head` would not end.
  const former = libc.signal(SIGPIPE, SIG_DFL);
  libc.execvpe(file, args, variables);
  const errno = lastErrno();
  libc.signal(SIGPIPE, former);
  throw new SyscallError("execvpe", errno, program);
}

/**
 * A zero-terminated array of pointers to C strings, followed by the strings. They share one buffer, because
 * memory that only a raw address refers to would be garbage collected.
 */
function pointerArray(texts: readonly string[]): Bytes {
  const strings = texts.map(cString);
  const pointers = new Uint8Array(8 * (texts.length + 1));
  const array = concatBytes(pointers, ...strings);
  const view = new DataView(array.buffer);
  let offset = pointers.length;
  for (const [index, string] of strings.entries()) {
    view.setBigUint64(8 * index, addressOf(array) + BigInt(offset), true);
    offset += string.length;
  }
  return array;
}

/** Deno opens some of its own descriptors, and inherits others, without `FD_CLOEXEC`. */
function closeStrayDescriptorsAtExec(kept: ReadonlySet<number>): void {
  for (const { name } of Deno.readDirSync("/proc/self/fd")) {
    const fd = Number(name);
    // This fails only for the descriptor of this directory listing, which is closed by now.
    if (!kept.has(fd)) libc.fcntl(fd, F_SETFD, FD_CLOEXEC);
  }
}
