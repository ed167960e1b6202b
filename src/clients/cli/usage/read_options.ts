/**
 * Reads options as getopt_long(3) does, but without abbreviations. `parseArgs` of `node:util` and its npm copy do the same,
 * but loading either takes a noticeable part of a short command's time.
 *
 * @module
 */
import { closestTo } from "../../../base/mod.ts";
import type { Command, Parameter } from "../command.ts";
import { adviceOnOption } from "./habits.ts";

/** The options of a command line, and its other words. */
export interface GivenWords {
  /** By option, without its hyphens. A switch has an empty text for each time that it is given. */
  readonly values: ReadonlyMap<string, readonly string[]>;
  readonly words: string[];
}

/** A word that is an option: `--name`, `--name=VALUE`, `-n` or `-nVALUE`. */
const OPTION = /^(?:(--.[^=]*)(?:=(.*))?|(-[^-])(.+)?)$/s;

/**
 * Separates options, with their values, from the other words. `path` is the command as it is typed: `agent node ls`.
 *
 * @throws {SyntaxError} when an option is unknown, lacks its value or has one too many
 */
export function readOptions(command: Command, path: string, args: readonly string[]): GivenWords {
  const values = new Map<string, string[]>();
  const words: string[] = [];
  const rest = [...args];
  for (let word = rest.shift(); word !== undefined && word !== "--"; word = rest.shift()) {
    const [, long, afterLong, short, afterShort] = OPTION.exec(word) ?? [];
    const typed = long ?? short;
    if (typed === undefined) {
      words.push(requireNoLongDash(word));
      continue;
    }
    const { option = "", value } = parameterOf(command, path, typed);
    let text = afterLong ?? afterShort;
    if (value !== undefined) {
      text ??= /^-./.test(rest[0] ?? "") ? undefined : rest.shift();
      if (text === undefined) {
        throw new SyntaxError(`\`${typed}\` needs a value: ${option}=${value.metavar}`);
      }
    } else if (text !== undefined) {
      if (long !== undefined || /^-./.test(text)) {
        throw new SyntaxError(`\`${typed}\` takes no value`);
      }
      // More letters follow a switch: `-ab` is `-a -b`.
      rest.unshift(`-${text}`);
      text = undefined;
    }
    const name = option.slice(2);
    values.set(name, [...values.get(name) ?? [], text ?? ""]);
  }
  return { values, words: [...words, ...rest] };
}

function requireNoLongDash(word: string): string {
  if (!/^[\u2010-\u2015\u2212]/.test(word)) return word;
  throw new SyntaxError(
    "An argument starts with a long dash, probably pasted from a word processor. Type two hyphens instead",
  );
}

/** @param typed an option with its hyphens */
function parameterOf({ parameters }: Command, path: string, typed: string): Parameter<unknown> {
  const all = Object.values(parameters);
  const parameter = all.find(({ option, short }) => option === typed || short === typed.slice(1));
  if (parameter !== undefined) return parameter;
  const shown = all.flatMap(({ option, brief }) => brief === undefined ? [] : option ?? []);
  const closest = closestTo(typed, shown);
  const advice = adviceOnOption(path, typed) ?? (closest && `Did you mean \`${closest}\`?`);
  throw new SyntaxError(`Unknown option \`${typed}\`${advice === undefined ? "" : `. ${advice}`}`);
}
