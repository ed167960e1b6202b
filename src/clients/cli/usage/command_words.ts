import type { Command, Parameter } from "../command.ts";

/**
 * The arguments of `exec`, with `--` before the command that it is to run. So the options of `exec` end at that
 * command's first word, and the rest reaches the command as it was given.
 *
 * One exception keeps the calls of version 0.1.0 working. A `--` also belongs to `exec` if only options of `exec`
 * are between the command's first word and it, and if the call needed it:
 * `agent exec shop ls -- -l`, `agent exec shop sleep --name web -- 5`.
 *
 * @param args the words after `exec`
 */
export function withCommandSeparated(exec: Command, args: readonly string[]): readonly string[] {
  const parameters = Object.values(exec.parameters);
  const ownArguments = parameters.filter(({ option }) => option === undefined).length - 1;
  let first = 0;
  for (let seen = 0; first < args.length;) {
    const word = args[first] ?? "";
    if (word === "--") return args;
    // A long dash is a mistyped option, which is refused later.
    if (/^[-\u2010-\u2015\u2212]./.test(word)) first += wordsOfOption(parameters, word) ?? 1;
    else if (seen++ < ownArguments) first++;
    else break;
  }
  if (first >= args.length || hasLateSeparator(parameters, args.slice(first + 1))) return args;
  return [...args.slice(0, first), "--", ...args.slice(first)];
}

/** @param rest the words after the command's first one */
function hasLateSeparator(
  parameters: readonly Parameter<unknown>[],
  rest: readonly string[],
): boolean {
  let index = 0;
  while (rest[index] !== "--") {
    const count = wordsOfOption(parameters, rest[index] ?? "");
    if (count === null) return false;
    index += count;
  }
  return index > 0 || rest.slice(1).some((word) => word.startsWith("-"));
}

/** How many words the option that begins with `word` has; null when `word` is none of the options. */
function wordsOfOption(parameters: readonly Parameter<unknown>[], word: string): number | null {
  for (const { option, short, value } of parameters) {
    if (option === undefined) continue;
    const letter = short === undefined ? option : `-${short}`;
    if (word === option || word === letter) return value === undefined ? 1 : 2;
    if (word.startsWith(`${option}=`) || short !== undefined && word.startsWith(letter)) return 1;
  }
  return null;
}
