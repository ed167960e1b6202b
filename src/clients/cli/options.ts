import { type LogLevel, quote } from "../../base/mod.ts";
import { DEFAULT_DIRECTORIES, StateLocation } from "../../lib/layout/mod.ts";
import {
  flag,
  map,
  option,
  optionWithDefault,
  type Parameter,
  repeatedOption,
  type Value,
} from "./command.ts";
import { parseDurationMs } from "./duration.ts";

/** How a result is printed. */
export type Format = "json" | "text";

/** Where the program is installed by default. */
export const DEFAULT_PREFIX = "/usr/local";

/** Any text, which the agent validates. */
export function text(metavar: string): Value<string> {
  return { metavar, read: (text) => text };
}

/** One of a few texts. */
export function choice<const T extends string>(metavar: string, choices: readonly T[]): Value<T> {
  const read = (text: string) => {
    const chosen = choices.find((one) => one === text);
    if (chosen !== undefined) return chosen;
    throw new SyntaxError(`"${text}" is not one of ${choices.join(", ")}`);
  };
  return { metavar, choices, read };
}

/** A whole number. */
export function integer(metavar: string, min: number, max = Infinity): Value<number> {
  const read = (text: string) => {
    const value = /^[0-9]{1,15}$/.test(text) ? Number(text) : NaN;
    if (value >= min && value <= max) return value;
    const range = max === Infinity ? `of at least ${min}` : `from ${min} to ${max}`;
    throw new SyntaxError(`"${text}" is not a whole number ${range}`);
  };
  return { metavar, read };
}

/** Id or name of an existing object. It becomes a part of a URL path, so `.` and `..` are refused. */
export function reference(
  metavar: "NETWORK" | "NODE" | "ENDPOINT" | "TOKEN" | "OPERATOR",
): Value<string> {
  const read = (text: string) => {
    if (!/^\.{0,2}$/.test(text)) return text;
    throw new SyntaxError(`"${text}" is not a valid ID or name`);
  };
  return { metavar, read };
}

/** `30s`, `24h`, `90d`, as milliseconds. */
export const duration: Value<number> = {
  metavar: "DURATION",
  read: (text) => {
    const durationMs = parseDurationMs(text);
    if (durationMs !== null) return durationMs;
    throw new SyntaxError(`"${text}" is not a duration such as 30s, 15m, 1h30m or 90d`);
  },
};

/** The path of a directory. */
export const directory: Value<string> = {
  metavar: "DIR",
  read: (text) => {
    if (text !== "") return text;
    throw new SyntaxError("the directory name is empty");
  },
};

/** `KEY=VALUE`. */
export const label: Value<readonly [key: string, value: string]> = {
  metavar: "KEY=VALUE",
  read: (text) => {
    const [, key, value] = /^([^=]+)=(.*)$/s.exec(text) ?? [];
    if (key !== undefined && value !== undefined) return [key, value];
    throw new SyntaxError(`"${text}" is not KEY=VALUE`);
  },
  doubt: (text) =>
    /=.*,\s*[^\s,=]+=/s.test(text)
      ? `${quote(text)} would be one label with a comma in its value. ` +
        "To set several labels, repeat the option"
      : undefined,
};

/** `--label key=value`, any number of them. */
export function labelOptions(
  name: `--${string}`,
  brief: string,
): Parameter<Readonly<Record<string, string>>> {
  return map(repeatedOption(name, label, brief), (labels) => Object.fromEntries(labels));
}

/** `--json`. */
export const format: Parameter<Format> = map(
  flag("--json", "Print the output as JSON."),
  (given) => given ? "json" : "text",
);

/** `--run-dir`. */
export const runDir: Parameter<string> = optionWithDefault(
  "--run-dir",
  directory,
  "Directory containing the agent's socket.",
  DEFAULT_DIRECTORIES.runDir,
);

/** `--state-dir`. */
export const stateDir: Parameter<string> = map(
  option(
    "--state-dir",
    directory,
    "Directory for the agent's persistent state (default: the one given to install, init or " +
      `join, or ${DEFAULT_DIRECTORIES.stateDir}).`,
  ),
  (given) => given ?? new StateLocation().find(),
);

/** `--log-level`. */
export const logLevel: Parameter<LogLevel> = optionWithDefault(
  "--log-level",
  choice<LogLevel>("LEVEL", ["error", "warn", "info", "debug"]),
  "Minimum severity to log.",
  "info",
);

/** Options of all commands that use the agent's socket. */
export const client = { runDir, format };
