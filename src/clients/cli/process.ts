import { visible } from "../../base/mod.ts";
import { isStderrJournal } from "../../lib/journal/mod.ts";
import type { Process, TextOutput } from "./ports.ts";

/** Maximum size of a token, a key, a certificate or a configuration that is read. */
const MAX_TEXT_BYTES = 1_000_000;

/** The real process. */
export const systemProcess: Process = {
  pid: Deno.pid,
  environment: () => Deno.env.toObject(),
  stdout: outputTo(Deno.stdout),
  stderr: outputTo(Deno.stderr),
  readText: (path, maxBytes) => {
    if (path === "-") return readShortText(Deno.stdin, maxBytes);
    using file = Deno.openSync(path);
    return readShortText(file, maxBytes);
  },
  readSecret: (prompt) =>
    Deno.stdin.isTerminal() ? readHiddenLine(prompt) : readShortText(Deno.stdin),
  takeVariable: (name) => {
    const value = Deno.env.get(name);
    Deno.env.delete(name);
    return value;
  },
  hideArgument,
  probeNewFile: (path) => {
    Deno.openSync(path, { write: true, createNew: true, mode: 0o600 }).close();
    Deno.removeSync(path);
  },
  writeNewFile,
  replaceText: (path, text) => {
    const partial = `${path}.${Deno.pid}.partial`;
    Deno.writeTextFileSync(partial, text, { createNew: true });
    Deno.renameSync(partial, path);
  },
  run: async ([program = "", ...args]) => {
    try {
      const { success, stdout, stderr } = await new Deno.Command(program, { args, stdin: "null" })
        .output();
      const decoder = new TextDecoder();
      return { ok: success, stdout: decoder.decode(stdout), stderr: decoder.decode(stderr) };
    } catch (error) {
      if (error instanceof Deno.errors.NotFound) return null;
      throw error;
    }
  },
  inputComes: async () => await Deno.stdin.read(new Uint8Array(64)) !== null,
  writeLast: async (fd, text) => {
    // Loaded only here, because loading it makes every start 10 % slower.
    const { closeSync, writeSync } = await import("node:fs");
    writeSync(fd, text);
    closeSync(fd);
  },
};

/** Assumed width of a terminal that reports none, such as a serial console. */
const DEFAULT_COLUMNS = 80;

function outputTo(stream: typeof Deno.stdout): TextOutput {
  const output = {
    isClosed: false,
    get isJournal(): boolean {
      return stream === Deno.stderr && isStderrJournal();
    },
    get columns(): number | undefined {
      if (!stream.isTerminal()) return undefined;
      try {
        return Deno.consoleSize().columns || DEFAULT_COLUMNS;
      } catch {
        return DEFAULT_COLUMNS;
      }
    },
    write(text: string, style?: "black-on-white") {
      let rest = new TextEncoder().encode(style ? inBlackOnWhite(visible(text)) : visible(text));
      try {
        while (rest.length > 0) rest = rest.subarray(stream.writeSync(rest));
      } catch (error) {
        // The reader needs no more output: `agent node ls | head -1`.
        if (!(error instanceof Deno.errors.BrokenPipe)) throw error;
        output.isClosed = true;
      }
    },
  };
  return output;
}

/** Themes redefine the first 16 colours, so this uses black and white from the 256-colour cube. */
function inBlackOnWhite(text: string): string {
  return text.replaceAll(/.+/g, (line) => `\x1b[38;5;16;48;5;231m${line}\x1b[0m`);
}

/** `ps` reads the arguments from the memory of the process. Field 48 of `stat` says where they are: proc(5). */
function hideArgument(secret: string): void {
  try {
    const offset = Deno.readFileSync("/proc/self/cmdline")
      .reduce((text, byte) => text + String.fromCharCode(byte), "").indexOf(secret);
    if (offset < 0) return;
    const stat = Deno.readTextFileSync("/proc/self/stat");
    const fromThird = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    using memory = Deno.openSync("/proc/self/mem", { write: true });
    memory.seekSync(Number(fromThird[48 - 3]) + offset, Deno.SeekMode.Start);
    memory.writeSync(new TextEncoder().encode("*".repeat(secret.length)));
  } catch {
    // A security module may forbid it. The argument then stays as the user has given it.
  }
}

/** First makes an empty file with the final name, so that the rename cannot replace a file of a different program. */
function writeNewFile(path: string, bytes: Uint8Array): void {
  const options = { write: true, createNew: true, mode: 0o600 };
  const partial = `${path}.partial`;
  Deno.openSync(path, options).close();
  try {
    const file = Deno.openSync(partial, options);
    try {
      for (let rest = bytes; rest.length > 0;) rest = rest.subarray(file.writeSync(rest));
      file.syncSync();
      Deno.renameSync(partial, path);
    } catch (error) {
      Deno.removeSync(partial);
      throw error;
    } finally {
      file.close();
    }
  } catch (error) {
    Deno.removeSync(path);
    throw error;
  }
  const directory = Deno.openSync(/^(.*)\/[^/]*$/.exec(path)?.[1] || (path[0] === "/" ? "/" : "."));
  directory.syncSync();
  directory.close();
}

/** Empty after Ctrl-C or Ctrl-D. */
function readHiddenLine(prompt: string): string {
  Deno.stdin.setRaw(true);
  systemProcess.stderr.write(prompt);
  try {
    const byte = new Uint8Array(1);
    for (let line = ""; Deno.stdin.readSync(byte) !== null;) {
      const key = String.fromCharCode(...byte);
      if ("\r\n".includes(key)) return line;
      if ("\x03\x04".includes(key)) break;
      line = "\b\x7f".includes(key) ? line.slice(0, -1) : line + key;
    }
    return "";
  } finally {
    Deno.stdin.setRaw(false);
    systemProcess.stderr.write("\n");
  }
}

/** Windows saves text as UTF-16, with a mark at its beginning. */
function readShortText(
  from: Pick<Deno.FsFile, "readSync">,
  maxBytes: number = MAX_TEXT_BYTES,
): string {
  const buffer = new Uint8Array(maxBytes + 1);
  let length = 0;
  for (
    let count = from.readSync(buffer);
    count !== null;
    count = from.readSync(buffer.subarray(length))
  ) {
    length += count;
    if (length > maxBytes) {
      throw new RangeError(
        `it is larger than ${maxBytes / 1e6} MB. Check that it is the right file`,
      );
    }
  }
  const encoding = { fffe: "utf-16le", feff: "utf-16be" }[buffer.subarray(0, 2).toHex()] ?? "utf-8";
  return new TextDecoder(encoding).decode(buffer.subarray(0, length));
}
