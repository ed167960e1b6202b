import type { Command } from "../command.ts";
import { EXIT_CODE_TEXTS } from "../exit.ts";
import { paragraphsOf, rowOf, shownParameters, usageOf } from "./help.ts";

/** The manual page `agent(8)`, in the format of man(7). It has the help of every command. */
export function formatManual(program: Command, version: string): string {
  return [
    `.TH AGENT 8 "" "agent ${version}"`,
    ...[".nh", ".ad l"],
    ...[".SH NAME", `agent \\- ${escaped(program.brief)}`],
    ...[".SH SYNOPSIS", "agent COMMAND ..."],
    ...[".SH EXAMPLES", ...examplesOf(program)],
    ...[".SH COMMANDS", ...sectionsOf(program, program.name)],
    ...[".SH EXIT STATUS", ...Object.entries(EXIT_CODE_TEXTS).flatMap(item)],
    "",
  ].join("\n");
}

function sectionsOf(command: Command, words: string): readonly string[] {
  const { commands, brief } = command;
  if (commands.length > 0) {
    return commands.flatMap((one) => sectionsOf(one, `${words} ${one.name}`));
  }
  const parameters = shownParameters(command);
  const usage = [words, ...usageOf(command)].join(" ");
  return [
    `.SS ${words}`,
    escaped(brief),
    ...[usage, ...paragraphsOf(command)].flatMap((text) => [".PP", escaped(text)]),
    ...parameters.map(rowOf).flatMap(item),
    ".PP",
    ...examplesOf(command),
  ];
}

function examplesOf({ examples }: Command): readonly string[] {
  return [".EX", ...examples.map(escaped), ".EE"];
}

function item([label, text]: readonly [string, string]): readonly string[] {
  return [".TP", `\\fB${escaped(label)}\\fR`, escaped(text)];
}

/** Text that roff prints as it is, so that a reader can copy commands. */
function escaped(text: string): string {
  const names = new Map([["\\", "e"], ["-", "-"], ["'", "(aq"], ["`", "(ga"], ["~", "(ti"]]);
  return `\\&${text.replace(/[\\'`~-]/g, (sign) => `\\${names.get(sign)}`)}`.replaceAll("…", "...");
}
