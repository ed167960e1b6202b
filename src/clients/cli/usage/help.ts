import type { Command, Parameter } from "../command.ts";
import { EXIT_CODE_TEXTS } from "../exit.ts";

/** Maximum width of a line. Longer ones are hard to read. */
const MAX_COLUMNS = 100;

type Row = readonly [label: string, text: string];

const OPTIONS_OF_PROGRAM: readonly Row[] = [
  ["--help, -h", "Show help; every command has its own."],
  ["--version", "Show the version."],
];

/**
 * The help of a command.
 *
 * @param words all of its words: `agent network create`
 * @param columns width of the terminal
 */
export function formatHelp(command: Command, words: string, columns: number): string {
  const width = Math.min(columns, MAX_COLUMNS);
  const { brief, description, examples, commands, sections } = command;
  const isProgram = words === command.name;
  const shown = shownParameters(command);
  const rowsOf = (some: readonly Command[]) => some.map((one): Row => [one.name, one.brief]);
  const options = [
    ...shown.map((parameter): Row => [labelOf(parameter), parameter.brief ?? ""]),
    ...(isProgram ? OPTIONS_OF_PROGRAM : []),
  ];
  const rows = [...rowsOf(commands), ...options];
  const column = Math.max(...rows.map(([label]) => label.length)) + 4;
  const formatRows = (some: readonly Row[]) =>
    some.flatMap(([label, text]) => indented(`  ${label}`.padEnd(column), text.split(" "), width));
  const lists = sections === undefined ? [formatRows(rows)] : [
    ...sections.map((one) => [`${one.heading}:`, ...formatRows(rowsOf(one.commands))]),
    ["Options:", ...formatRows(options)],
  ];
  const codes = Object.entries(EXIT_CODE_TEXTS).map(([code, text]) => `${code.padEnd(5)}${text}`);
  return [
    [
      ...wrap(brief.split(" "), width),
      ...indented(
        `Usage: ${words} `,
        commands.length > 0 ? ["COMMAND", "..."] : shown.map(formOf),
        width,
      ),
    ],
    ...(description === undefined ? [] : [wrap(description.split(" "), width)]),
    ...lists,
    ["Examples:", ...examples.map((line) => `  ${line}`)],
    ...(isProgram ? [["Exit codes:", ...codes.map((line) => `  ${line}`)]] : []),
  ].map((lines) => lines.map((line) => `${line}\n`).join("")).join("\n");
}

/** The parameters that help shows: options first, then arguments. */
export function shownParameters({ parameters }: Command): readonly Parameter<unknown>[] {
  const all = Object.values(parameters).filter((parameter) => parameter.brief !== undefined);
  return [
    ...all.filter(({ option }) => option !== undefined),
    ...all.filter(({ option }) => option === undefined),
  ];
}

/** `--mtu BYTES`, `--json`, `-p, --publish PORT` or `NETWORK`. */
export function labelOf({ option, short, value }: Parameter<unknown>): string {
  return [short && `-${short},`, option, value?.metavar].filter((part) => part !== undefined).join(
    " ",
  );
}

/** `[--mtu BYTES]`, `[--label KEY=VALUE]...`, `NETWORK` or `NETWORK...`. */
export function formOf(parameter: Parameter<unknown>): string {
  const label = labelOf(parameter);
  return { optional: `[${label}]`, once: label, any: `[${label}]...`, some: `${label}...` }[
    parameter.times
  ];
}

/** Words after a heading, with all lines below the first word. */
function indented(heading: string, words: readonly string[], width: number): string[] {
  return wrap(words, width - heading.length)
    .map((line, index) => `${index === 0 ? heading : " ".repeat(heading.length)}${line}`);
}

/** Lines of words, none longer than `width` unless it is a single word. */
function wrap(words: readonly string[], width: number): string[] {
  const lines: string[] = [];
  for (const word of words) {
    const line = lines.at(-1);
    if (line === undefined || line.length + 1 + word.length > width) lines.push(word);
    else lines[lines.length - 1] = `${line} ${word}`;
  }
  return lines.length === 0 ? [""] : lines;
}
