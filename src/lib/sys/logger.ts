import {
  type Bytes,
  encodeUtf8,
  type LogFields,
  type Logger,
  type LogLevel,
  visible,
} from "../../base/mod.ts";
import { isStderrJournal, withPriority } from "../journal/mod.ts";
import { type LogFiles, LogRotation } from "./log_rotation.ts";

const LEVELS: readonly LogLevel[] = ["error", "warn", "info", "debug"];

/** Level and destination of a log. */
export interface LoggerOptions {
  /** The least important level that is written. */
  readonly level: LogLevel;
  /** Writes one line, or throws when it cannot; by default to stderr. */
  readonly write?: (line: Bytes) => void;
  /** Absent: nothing is rotated. */
  readonly files?: LogFiles;
}

/**
 * A log of JSON lines: `{"time":…,"level":…,"message":…}` and the fields. A line that cannot be written (disk
 * full, reader gone) is dropped, because a failing log must not stop the program. The next line that can be
 * written has the number of dropped ones. In the journal, each line has the priority of its level.
 *
 * ```ts
 * createLogger({ level: "info" }).with({ network: "shop" }).info("Sandbox made");
 * ```
 */
export function createLogger({ level, write = writeToStderr, files }: LoggerOptions): Logger {
  const isJournal = write === writeToStderr && isStderrJournal();
  const rotation = files && new LogRotation(files);
  const sink = new LineSink((level, text) => {
    const line = encodeUtf8(isJournal ? withPriority(level, text) : text);
    rotation?.willWrite(line.length);
    write(line);
  });
  return new JsonLogger(sink, level, {});
}

class JsonLogger implements Logger {
  readonly #sink: LineSink;
  readonly #level: LogLevel;
  readonly #fields: LogFields;

  constructor(sink: LineSink, level: LogLevel, fields: LogFields) {
    this.#sink = sink;
    this.#level = level;
    this.#fields = fields;
  }

  error(message: string, fields?: LogFields): void {
    this.#log("error", message, fields);
  }

  warn(message: string, fields?: LogFields): void {
    this.#log("warn", message, fields);
  }

  info(message: string, fields?: LogFields): void {
    this.#log("info", message, fields);
  }

  debug(message: string, fields?: LogFields): void {
    this.#log("debug", message, fields);
  }

  with(fields: LogFields): Logger {
    return new JsonLogger(this.#sink, this.#level, { ...this.#fields, ...fields });
  }

  #log(level: LogLevel, message: string, fields?: LogFields): void {
    if (LEVELS.indexOf(level) > LEVELS.indexOf(this.#level)) return;
    // The fixed fields come first, for their order, and again last, so that no other field replaces them.
    const fixed = { time: new Date().toISOString(), level, message };
    this.#sink.write(level, { ...fixed, ...this.#fields, ...fields, ...fixed });
  }
}

/** Writes the lines of a log, and of all loggers made from it with `with`. */
class LineSink {
  readonly #write: (level: LogLevel, text: string) => void;
  #dropped = 0;

  constructor(write: (level: LogLevel, text: string) => void) {
    this.#write = write;
  }

  write(level: LogLevel, line: LogFields): void {
    const droppedLines = this.#dropped === 0 ? undefined : this.#dropped;
    try {
      this.#write(level, visible(JSON.stringify({ ...line, droppedLines })) + "\n");
      this.#dropped = 0;
    } catch {
      this.#dropped++;
    }
  }
}

/** Writes all of the bytes, or throws. */
export function writeToStderr(line: Bytes): void {
  let rest = line;
  while (rest.length > 0) rest = rest.subarray(Deno.stderr.writeSync(rest));
}
