/**
 * Makes `docs/reference/cli.md` from the table of commands.
 *
 * @module
 */
import type { Command } from "../../src/clients/cli/command.ts";
import { commands } from "../../src/clients/cli/commands.ts";
import { EXIT_CODE_TEXTS } from "../../src/clients/cli/exit.ts";
import { format, runDir, stateDir } from "../../src/clients/cli/options.ts";
import { paragraphsOf, rowOf, shownParameters, usageOf } from "../../src/clients/cli/usage/help.ts";
import { code, codeBlock, linkTo, page, prose, table } from "./markdown.ts";

/** A command or a group with all of its words: `agent network create`. */
interface Named {
  readonly words: string;
  readonly command: Command;
}

type Parameter = Command["parameters"][number];

/** Options that the page explains once. A command that gives one of them its own text keeps its row. */
const COMMON: readonly Parameter[] = [format, runDir, stateDir];

/** The text of the page. */
export function cliPage(): string {
  const top = below({ words: commands.name, command: commands });
  return page([
    "# Command line reference",
    "`agent COMMAND --help` and `man agent` have the same texts. `agent --version` shows the version.\n" +
    "[Networks](../start/networks.md) introduces the most common commands.",
    ...(commands.sections ?? []).flatMap(({ heading, commands: some }) => [
      `**${heading}**`,
      overview(top.filter(({ command }) => some.includes(command))),
    ]),
    "## Common options",
    "Each command below lists which of these options it accepts.",
    parameterTable(COMMON),
    "## Exit codes",
    table(["code", "meaning"], Object.entries(EXIT_CODE_TEXTS)),
    ...top.flatMap((one) => section(one, "##")),
  ]);
}

function below({ words, command }: Named): readonly Named[] {
  return command.commands.map((one) => ({ words: `${words} ${one.name}`, command: one }));
}

function overview(all: readonly Named[]): string {
  const rows = all.map(({ words, command }) => [linkTo(words), prose(command.brief)]);
  return table(["command", "what it does"], rows);
}

function parameterTable(parameters: readonly Parameter[]): string {
  const rows = parameters.map(rowOf).map(([label, text]) => [code(label), prose(text)]);
  return table(["option or argument", "meaning"], rows);
}

function section(named: Named, level: string): readonly string[] {
  const { words, command } = named;
  const head = [`${level} ${words}`, prose(command.brief), ...paragraphsOf(command).map(prose)];
  const inner = below(named);
  if (inner.length > 0) {
    return [...head, overview(inner), ...inner.flatMap((one) => section(one, `${level}#`))];
  }
  const parameters = shownParameters(command);
  const isCommon = (one: Parameter) => COMMON.some(({ brief }) => brief === one.brief);
  const common = parameters.filter(isCommon).map(({ option = "" }) => code(option));
  return [
    ...head,
    `Usage: ${code([words, ...usageOf(command)].join(" "))}`,
    parameterTable(parameters.filter((one) => !isCommon(one))),
    common.length === 0 ? "" : `Common options: ${common.join(", ")}.`,
    codeBlock(command.examples),
  ];
}
