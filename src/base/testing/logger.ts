// A logger for tests.
import type { LogFields, Logger } from "../ports.ts";

/** A line as it was logged. */
export interface LogLine {
  readonly level: string;
  readonly message: string;
  readonly fields: LogFields;
}

/** A logger that adds its lines to a list, each with `common` fields. */
export function keepingLogger(lines: LogLine[] = [], common: LogFields = {}): Logger {
  const at = (level: string) => (message: string, fields: LogFields = {}) =>
    void lines.push({ level, message, fields: { ...common, ...fields } });
  return {
    error: at("error"),
    warn: at("warn"),
    info: at("info"),
    debug: at("debug"),
    with: (fields) => keepingLogger(lines, { ...common, ...fields }),
  };
}
