import { parseArgs } from "@pkgjs/parseargs";
import type { Command, Parameter } from "../command.ts";
import { commands } from "../commands.ts";
import { CommandError } from "../errors.ts";
import { EXIT_CODES } from "../exit.ts";
import type { Ports } from "../ports.ts";
import { formatHelp } from "./help.ts";

/** Executes a parsed command line; resolves with the exit code. */
export type Action = (ports: Ports) => Promise<number>;

/** Reads a command line. @throws {CommandError} when it is wrong */
export function parseCommandLine(args: readonly string[]): Action {
  const path = pathOf(args);
  const command = path.at(-1) ?? commands;
  const words = path.map(({ name }) => name).join(" ");
  const ownArgs = args.includes("--") ? args.slice(0, args.indexOf("--")) : args;
  if (ownArgs.includes("--help") || ownArgs.includes("-h")) {
    return show(({ process }) => formatHelp(command, words, process.columns()));
  }
  if (ownArgs.includes("--version")) return show(({ version }) => `agent ${version}\n`);
  try {
    const results = resultsOf(command, args.slice(path.length - 1));
    return (ports) => command.run(ports, results);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw new CommandError(EXIT_CODES.usage, `${error.message} (see \`${words} --help\`)`);
  }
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
    const next = path.at(-1)?.commands.find(({ name }) => name === word);
    if (next === undefined) break;
    path.push(next);
  }
  return path;
}

function resultsOf(command: Command, args: readonly string[]): Readonly<Record<string, unknown>> {
  if (command.commands.length > 0) throw notACommand(command, args[0]);
  const { values, words } = readOptions(command, args);
  const results = Object.entries(command.parameters).map(([name, parameter]) => {
    const { option, times } = parameter;
    const isLast = times === "any" || times === "some";
    const texts = option === undefined
      ? words.splice(0, isLast ? words.length : 1)
      : values[option.slice(2)]?.map(String) ?? [];
    return [name, resultOf(parameter, texts)];
  });
  const [unexpected] = words;
  if (unexpected !== undefined) throw new SyntaxError(`Unexpected argument: \`${unexpected}\``);
  return Object.fromEntries(results);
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

interface Given {
  /** By option, without its hyphens. */
  readonly values: Readonly<Record<string, readonly (string | boolean)[]>>;
  readonly positionals: string[];
}

/** Separates options, with their values, from the other words. */
function readOptions(command: Command, args: readonly string[]) {
  const options = Object.values(command.parameters).flatMap(({ option, short, value }) =>
    option === undefined ? [] : [[option.slice(2), {
      type: value === undefined ? "boolean" : "string",
      multiple: true,
      ...(short === undefined ? {} : { short }),
    }]]
  );
  try {
    const { values, positionals }: Given = parseArgs({
      args,
      options: Object.fromEntries(options),
      allowPositionals: true,
    });
    return { values, words: positionals };
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    // The library also explains how an argument can begin with a hyphen, but only `exec` takes such arguments.
    const reason = error.message.replace(/\.?\sTo specify .*/s, "").replaceAll("'", "`");
    const isForExec = command.name === "exec" && !args.includes("--");
    throw new SyntaxError(
      isForExec ? `${reason}. Put -- before the command that is to be run` : reason,
    );
  }
}

function notACommand({ commands }: Command, word: string | undefined): SyntaxError {
  if (word === undefined) return new SyntaxError("Say what to do");
  const [closest] = commands.map(({ name }) => ({ name, distance: editDistance(name, word) }))
    .filter(({ distance }) => distance <= 2).sort((one, other) => one.distance - other.distance);
  const hint = closest === undefined ? "" : `. Did you mean \`${closest.name}\`?`;
  return new SyntaxError(`\`${word}\` is not a command${hint}`);
}

/** Number of letters to insert, delete or replace to make one word of the other (Levenshtein). */
function editDistance(from: string, to: string): number {
  let before = Array.from({ length: to.length + 1 }, (_, index) => index);
  for (const [row, letter] of [...from].entries()) {
    const now = [row + 1];
    for (const [column, other] of [...to].entries()) {
      const replaced = (before[column] ?? 0) + (letter === other ? 0 : 1);
      now.push(Math.min(replaced, (before[column + 1] ?? 0) + 1, (now[column] ?? 0) + 1));
    }
    before = now;
  }
  return before.at(-1) ?? 0;
}
