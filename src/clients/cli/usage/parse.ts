import { closestTo } from "../../../base/mod.ts";
import { explainMismatch } from "../api/version_mismatch.ts";
import { type Command, commandIn, type Parameter } from "../command.ts";
import { commands } from "../commands.ts";
import { CommandError } from "../errors.ts";
import { EXIT_CODES } from "../exit.ts";
import type { Ports } from "../ports.ts";
import { note } from "../print.ts";
import { withCommandSeparated } from "./command_words.ts";
import { adviceOnCommand, commandsLike } from "./habits.ts";
import { formatHelp } from "./help.ts";
import { readOptions } from "./read_options.ts";

/** Executes a parsed command line; resolves with the exit code. */
export type Action = (ports: Ports) => Promise<number>;

/** Reads a command line. @throws {CommandError} when it is wrong */
export function parseCommandLine(typed: readonly string[]): Action {
  const args = inOwnSpelling(typed);
  const path = pathOf(args);
  const command = path.at(-1) ?? commands;
  const words = path.map(({ name }) => name).join(" ");
  const given = args.slice(path.length - 1);
  const rest = command.name === "exec" ? withCommandSeparated(command, given) : given;
  const ownArgs = rest.includes("--") ? rest.slice(0, rest.indexOf("--")) : rest;
  if (ownArgs.includes("--help") || ownArgs.includes("-h")) {
    return show(({ process }) => formatHelp(command, words, process.stdout.columns ?? Infinity));
  }
  if (ownArgs.includes("--version")) return show(versionLine);
  try {
    const { results, doubts } = resultsOf(command, words, rest);
    return (ports) => {
      for (const doubt of doubts) note(ports, `agent: ${doubt}.`);
      return runCommand(command, ports, results);
    };
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw new CommandError(EXIT_CODES.usage, `${error.message} (see \`${words} --help\`)`);
  }
}

async function runCommand(
  command: Command,
  ports: Ports,
  results: Readonly<Record<string, unknown>>,
): Promise<number> {
  try {
    return await command.run(ports, results);
  } catch (error) {
    const { runDir } = results;
    throw typeof runDir === "string" ? await explainMismatch(error, ports, runDir) : error;
  }
}

/** Scripts read the first two words. */
function versionLine({ version, commit }: Ports): string {
  return `agent ${version}${commit === undefined ? "" : ` (${commit})`}\n`;
}

function show(text: (ports: Ports) => string): Action {
  return (ports) => {
    ports.process.stdout.write(text(ports));
    return Promise.resolve(EXIT_CODES.ok);
  };
}

/** The command that the arguments begin with, after the groups that it is in. */
function pathOf(args: readonly string[]): readonly Command[] {
  const path = [commands];
  for (const word of args) {
    const next = commandIn(path.at(-1) ?? commands, word);
    if (next === undefined) break;
    path.push(next);
  }
  return path;
}

interface Parsed {
  readonly results: Readonly<Record<string, unknown>>;
  /** Warnings about values that are probably meant differently. */
  readonly doubts: readonly string[];
}

function resultsOf(command: Command, path: string, args: readonly string[]): Parsed {
  if (command.commands.length > 0) throw notACommand(command, path, args);
  const { values, words } = readOptions(command, path, args);
  const doubts: string[] = [];
  const results = Object.entries(command.parameters).map(([name, parameter]) => {
    const { option, times } = parameter;
    const isLast = times === "any" || times === "some";
    const texts = option === undefined
      ? words.splice(0, isLast ? words.length : 1)
      : values.get(option.slice(2)) ?? [];
    doubts.push(...texts.flatMap((text) => parameter.value?.doubt?.(text) ?? []));
    return [name, resultOf(parameter, texts)];
  });
  const [unexpected] = words;
  if (unexpected === undefined) return { results: Object.fromEntries(results), doubts };
  const previous = args.slice(0, args.lastIndexOf(unexpected)).at(-1);
  // The word may be a secret, so the message does not repeat it.
  if (previous === "--preshared-key") {
    throw new SyntaxError(
      "`--preshared-key` takes no value, because the command generates the key",
    );
  }
  if (!previous?.includes("AGT")) {
    throw new SyntaxError(`Unexpected argument: \`${unexpected}\``);
  }
  throw new SyntaxError(
    "Unexpected argument after the token. If the token was split across lines, put all of it in quotes",
  );
}

function resultOf(parameter: Parameter<unknown>, texts: readonly string[]): unknown {
  const { option, value, times, missing } = parameter;
  const label = `\`${option ?? value?.metavar}\``;
  if (texts.length === 0 && (times === "once" || times === "some")) {
    throw new SyntaxError(missing ?? `${label} is missing`);
  }
  if (texts.length > 1 && times === "optional") {
    throw new SyntaxError(`${label} is given more than once`);
  }
  try {
    return parameter.read(texts);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw new SyntaxError(`${label}: ${error.message}`);
  }
}

function notACommand({ commands }: Command, path: string, args: readonly string[]): SyntaxError {
  const [word] = args;
  if (word === undefined) return new SyntaxError("A command is required");
  const names = commands.map(({ name }) => name);
  if (word.startsWith("-") && args.some((later) => names.includes(later))) {
    return new SyntaxError(
      `Options must come after the command. Put \`${word.split("=")[0]}\` at the end`,
    );
  }
  const advice = adviceOnCommand(path, word);
  if (advice !== undefined) return new SyntaxError(`\`${word}\` is not a command. ${advice}`);
  const meant = commandsLike(word).find((name) => names.includes(name)) ?? closestTo(word, names);
  return new SyntaxError(
    `\`${word}\` is not a command${meant === undefined ? "" : `. Did you mean \`${meant}\`?`}`,
  );
}

/** Rewrites `help COMMAND`, `version` and `-v`, which other programs have. */
function inOwnSpelling(args: readonly string[]): readonly string[] {
  const path = pathOf(args);
  const [word = "", ...rest] = args.slice(path.length - 1);
  if (path.at(-1)?.commands.length === 0) return args;
  if (word === "help") return [...args.slice(0, path.length - 1), ...rest, "--help"];
  return path.length === 1 && ["version", "-v", "-V"].includes(word) ? ["--version"] : args;
}
