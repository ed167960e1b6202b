import { type Bytes, encodeUtf8 } from "../../../base/mod.ts";
import { F_SETFD, SIG_DFL, SIG_IGN, SIGPIPE } from "../constants.ts";
import { check, SyscallError } from "../errors.ts";
import { addressOf, lastErrno, libc, pinnedBytes } from "../libc.ts";
import { inNewNamespace } from "../namespaces/namespace.ts";
import { bytesOfArguments, readInheritance } from "./inheritance.ts";
import { setOpenFileLimit } from "./resources.ts";
import { withInheritedSigusr1 } from "./signals.ts";

/** The command to become. */
export interface CommandOptions {
  /** The program, looked up in this process's `PATH` unless it has a slash, and its arguments. */
  readonly argv: readonly string[];
  /** Descriptors of this program that it inherits, although they were opened with `FD_CLOEXEC`. */
  readonly keepFds: readonly number[];
  /** Runs in the new namespace, before the command; as with `inNamespace`, synchronous. */
  prepare(): void;
}

/**
 * Makes a network namespace, prepares it, and becomes the command in it, with the same process and terminal.
 * Signals and exit status are then the command's own. It gets the environment, the descriptors and the limits that
 * this process was started with. It does not return.
 *
 * @throws what `prepare` throws, or {@linkcode SyscallError}: call `execvpe` with `ENOENT` when
 *   there is no such program and `EACCES` when it may not be run. This process is then back in its former
 *   namespace, and unchanged, except that `keepFds` stay inheritable.
 */
export function becomeCommand(options: CommandOptions): never {
  return inNewNamespace(() => {
    options.prepare();
    return withInheritedSigusr1(() => execute(options));
  });
}

/** Becomes a program with exactly these variables. It does not return. @throws {SyscallError} */
export function becomeProgram(
  argv: readonly [string, ...string[]],
  variables: Readonly<Record<string, string>>,
): never {
  const pairs = Object.entries(variables).map(([name, value]) => `${name}=${value}`);
  libc.execvpe(
    encodeUtf8(`${argv[0]}\0`),
    pointerArray(argv.map(encodeUtf8)),
    pointerArray(pairs.map(encodeUtf8)),
  );
  throw new SyscallError("execvpe", lastErrno(), argv[0]);
}

function execute({ argv, keepFds }: CommandOptions): never {
  const [program] = argv;
  if (program === undefined) throw new TypeError("Cannot become a command: argv is empty");
  const { variables, maxOpenFiles, ignoresSigpipe } = readInheritance();
  const words = bytesOfArguments(argv);
  const file = new Uint8Array([...words[0] ?? [], 0]);
  const [args, environment] = [pointerArray(words), pointerArray(variables)];
  // The runtime opens all its own descriptors with FD_CLOEXEC, so the others are the caller's.
  for (const fd of keepFds) check(libc.fcntl(fd, F_SETFD, 0), "fcntl", `descriptor ${fd}`);
  // The runtime has raised the limit, and select(2) fails with descriptors above 1,023.
  const formerLimit = maxOpenFiles === null ? null : setOpenFileLimit(maxOpenFiles);
  // The runtime ignores SIGPIPE, and an exec keeps ignored signals ignored: `yes | head` would not end.
  const formerAction = libc.signal(SIGPIPE, ignoresSigpipe ? SIG_IGN : SIG_DFL);
  libc.execvpe(file, args, environment);
  const errno = lastErrno();
  libc.signal(SIGPIPE, formerAction);
  if (formerLimit !== null) setOpenFileLimit(formerLimit);
  throw new SyscallError("execvpe", errno, program);
}

/**
 * A zero-terminated array of pointers to C strings, followed by the strings. They share one buffer, because
 * memory that only a raw address refers to would be garbage collected.
 */
function pointerArray(strings: readonly Bytes[]): Bytes {
  let offset = 8 * (strings.length + 1);
  const array = pinnedBytes(strings.reduce((sum, { length }) => sum + length + 1, offset));
  const [view, address] = [new DataView(array.buffer), addressOf(array)];
  for (const [index, string] of strings.entries()) {
    view.setBigUint64(8 * index, address + BigInt(offset), true);
    array.set(string, offset);
    offset += string.length + 1;
  }
  return array;
}
