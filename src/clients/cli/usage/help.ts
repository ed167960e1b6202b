import type { Command, Parameter } from "../command.ts";
import { EXIT_CODE_TEXTS } from "../exit.ts";
import { hangingIndent, wrap } from "../layout.ts";

/** Maximum width of a line, except for examples, which must stay easy to copy. */
const MAX_COLUMNS = 80;
/** Maximum width of a label beside its description. A longer label gets its own line. */
const MAX_LABEL_COLUMNS = 26;
/** Options that many commands share. They are listed last. */
const COMMON_OPTIONS: readonly string[] = ["--json", "--log-level", "--run-dir", "--state-dir"];

type Row = readonly [label: string, text: string];
type List = readonly [heading: string, rows: readonly Row[]];

const OPTIONS_OF_PROGRAM: readonly Row[] = [
  ["--help, -h", "Show help for any command."],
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
  const { brief, examples, commands, sections = [{ heading: "Commands", commands }] } = command;
  const isProgram = words === command.name;
  const shown = shownParameters(command);
  const lists: readonly List[] = [
    ...sections.map((
      one,
    ): List => [one.heading, one.commands.map(({ name, brief }) => [name, brief])]),
    ["Arguments", shown.filter((one) => !isOption(one)).map(rowOf)],
    ["Options", isProgram ? OPTIONS_OF_PROGRAM : shown.filter(isOption).map(rowOf)],
  ];
  return [
    [...wrap(brief.split(" "), width), ...indented(`Usage: ${words} `, usageOf(command), width)],
    ...paragraphsOf(command).map((text) => wrap(text.split(" "), width)),
    ...formatLists(lists, width),
    ["Examples:", ...examples.map((line) => `  ${line}`)],
    ...(isProgram ? formatLists([["Exit codes", Object.entries(EXIT_CODE_TEXTS)]], width) : []),
  ].map((lines) => lines.map((line) => `${line}\n`).join("")).join("\n");
}

/** The parameters that help shows: arguments, then the command's own options, then common ones. */
export function shownParameters({ parameters }: Command): readonly Parameter<unknown>[] {
  const rankOf = ({ option }: Parameter<unknown>) =>
    option === undefined ? -2 : COMMON_OPTIONS.indexOf(option);
  return Object.values(parameters).filter(({ brief }) => brief !== undefined)
    .sort((a, b) => rankOf(a) - rankOf(b));
}

/** What follows the command's name in its usage line: `[OPTIONS]`, `NETWORK`, `CMD...`. */
export function usageOf(command: Command): readonly string[] {
  if (command.commands.length > 0) return ["COMMAND", "..."];
  const shown = shownParameters(command);
  return [
    ...(shown.some(isOption) ? ["[OPTIONS]"] : []),
    ...shown.filter((one) => !isOption(one)).map(formOf),
  ];
}

/** The paragraphs of a command's description. */
export function paragraphsOf({ description }: Command): readonly string[] {
  return description?.split("\n\n") ?? [];
}

/** A parameter's label and description, with the choices, default and repetition that the parser applies. */
export function rowOf(parameter: Parameter<unknown>): Row {
  const { brief = "", defaultText, times } = parameter;
  const text = defaultText === undefined
    ? brief
    : `${brief.replace(/\.$/, "")} (default: ${defaultText}).`;
  return [
    labelOf(parameter),
    isOption(parameter) && times === "any" ? `${text} Repeatable.` : text,
  ];
}

function isOption({ option }: Parameter<unknown>): boolean {
  return option !== undefined;
}

/** `--mtu BYTES`, `--role worker|manager`, `--json`, `-p, --publish PORT` or `NETWORK`. */
function labelOf({ option, short, value }: Parameter<unknown>): string {
  return [short && `-${short},`, option, value?.choices?.join("|") ?? value?.metavar]
    .filter((part) => part !== undefined).join(" ");
}

/** `NETWORK`, `[NETWORK]`, `NETWORK...` or `[NETWORK]...`. */
function formOf(parameter: Parameter<unknown>): string {
  const label = labelOf(parameter);
  return { optional: `[${label}]`, once: label, any: `[${label}]...`, some: `${label}...` }[
    parameter.times
  ];
}

/** The lines of each list that has rows. All descriptions start in the same column. */
function formatLists(lists: readonly List[], width: number): string[][] {
  const fits = (label: string) => label.length <= MAX_LABEL_COLUMNS;
  const labels = lists.flatMap(([, rows]) => rows.map(([label]) => label));
  const column = Math.max(0, ...labels.filter(fits).map(({ length }) => length)) + 4;
  const formatRow = ([label, text]: Row) =>
    fits(label)
      ? indented(`  ${label}`.padEnd(column), text.split(" "), width)
      : [`  ${label}`, ...indented(" ".repeat(column), text.split(" "), width)];
  return lists.filter(([, rows]) => rows.length > 0)
    .map(([heading, rows]) => [`${heading}:`, ...rows.flatMap(formatRow)]);
}

/** Words after a heading, with all lines below the first word. */
function indented(heading: string, words: readonly string[], width: number): string[] {
  return hangingIndent(heading, wrap(words, width - heading.length));
}
