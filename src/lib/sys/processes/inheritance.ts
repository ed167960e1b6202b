import { type Bytes, encodeUtf8 } from "../../../base/mod.ts";
import { SIGPIPE } from "../constants.ts";

/** What the caller has given to this process, as it was before the shell and the runtime changed it. */
export interface Inheritance {
  /** Each is `NAME=value`. They are bytes, because they need not be UTF-8. */
  readonly variables: readonly Bytes[];
  /** The soft limit of open files; null when it is still the caller's. */
  readonly maxOpenFiles: bigint | null;
  /** systemd starts services so. */
  readonly ignoresSigpipe: boolean;
}

/**
 * Reads it from the notes of `scripts/packing/stub.sh`. `AGENT_CALLER` has a count, the limit, an encoder, and the
 * shell's `/proc/self/stat`. That many variables, from `AGENT_CALLER_0` on, have the environment as the encoder prints it.
 *
 * Without the stub, the kernel still has the environment of the start.
 */
export function readInheritance(): Inheritance {
  const note = Deno.build.standalone ? undefined : Deno.env.get("AGENT_CALLER");
  if (note === undefined) {
    const variables = splitAtZeros(Deno.readFileSync("/proc/self/environ"));
    // The runtime has overwritten the action. systemd.exec(5) names the process that systemd has started, since 248.
    const ignoresSigpipe = Deno.env.get("SYSTEMD_EXEC_PID") === `${Deno.pid}`;
    return { variables, maxOpenFiles: null, ignoresSigpipe };
  }
  const [count, limit = "", encoder] = note.split(" ");
  const parts = Array.from({ length: Number(count) }, (_, n) => Deno.env.get(`AGENT_CALLER_${n}`));
  // proc_pid_stat(5): field 33 is the mask of ignored signals; the third follows the program's name.
  const ignored = BigInt(note.slice(note.lastIndexOf(")") + 2).split(" ")[33 - 3] ?? 0);
  return {
    variables: splitAtZeros(
      encoder === "od" ? decodeOctalDump(parts.join("\n")) : Uint8Array.fromBase64(parts.join("")),
    ),
    maxOpenFiles: BigInt(limit),
    ignoresSigpipe: (ignored >> BigInt(SIGPIPE - 1) & 1n) === 1n,
  };
}

/** Decodes the output of `od -vb`. Each line begins with an offset, and each byte follows a space. */
function decodeOctalDump(dump: string): Bytes {
  return Uint8Array.from(dump.match(/ [0-7]{3}/g) ?? [], (octal) => parseInt(octal, 8));
}

/** The bytes of some of this process's arguments. The runtime has replaced those that are not UTF-8. */
export function bytesOfArguments(args: readonly string[]): Bytes[] {
  if (!args.some((text) => text.includes("\ufffd"))) return args.map((text) => encodeUtf8(text));
  const given = splitAtZeros(Deno.readFileSync("/proc/self/cmdline"));
  const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
  // From the end, because different bytes can have the same text.
  return args.toReversed().map((text) => {
    const index = given.findLastIndex((bytes) => decoder.decode(bytes) === text);
    return (index < 0 ? undefined : given.splice(index)[0]) ?? encodeUtf8(text);
  }).reverse();
}

/** The parts that each end with a zero, without it. */
function splitAtZeros(bytes: Bytes): Bytes[] {
  const parts: Bytes[] = [];
  for (let start = 0, end; (end = bytes.indexOf(0, start)) >= 0; start = end + 1) {
    parts.push(bytes.subarray(start, end));
  }
  return parts;
}
