import { closestTo } from "../../../base/mod.ts";
import { parseArgs } from "@pkgjs/parseargs";
import type { Command } from "../command.ts";
import { adviceOnOption } from "./habits.ts";

/** The options of a command line, and its other words. */
export interface GivenWords {
  /** By option, without its hyphens. A switch has an empty text for each time that it is given. */
  readonly values: ReadonlyMap<string, readonly string[]>;
  readonly words: string[];
}

/** A word as the library has classified it. */
type Token =
  | { readonly kind: "option-terminator" }
  | { readonly kind: "positional"; readonly value: string }
  | OptionToken;

interface OptionToken {
  readonly kind: "option";
  readonly name: string;
  /** As it was typed, with its hyphens. */
  readonly rawName: string;
  readonly value?: string;
  /** Whether the value is in the same word. */
  readonly inlineValue?: boolean;
}

/**
 * Separates options, with their values, from the other words. `path` is the command as it is typed: `agent node ls`.
 *
 * @throws {SyntaxError} when an option is unknown, lacks its value or has one too many
 */
export function readOptions(command: Command, path: string, args: readonly string[]): GivenWords {
  const options = Object.values(command.parameters).flatMap(({ option, short, value }) =>
    option === undefined ? [] : [[option.slice(2), {
      type: value === undefined ? "boolean" : "string",
      ...(short === undefined ? {} : { short }),
    }]]
  );
  const { tokens }: { tokens: readonly Token[] } = parseArgs({
    args,
    options: Object.fromEntries(options),
    strict: false,
    tokens: true,
  });
  const values = new Map<string, string[]>();
  const words: string[] = [];
  let isLiteral = false;
  for (const token of tokens) {
    if (token.kind === "option-terminator") isLiteral = true;
    else if (token.kind === "option") {
      requireValid(command, path, token);
      values.set(token.name, [...values.get(token.name) ?? [], token.value ?? ""]);
    } else if (!isLiteral && /^[\u2010-\u2015\u2212]/.test(token.value)) {
      throw new SyntaxError(
        "An argument starts with a long dash, probably pasted from a word processor. Type two hyphens instead",
      );
    } else words.push(token.value);
  }
  return { values, words };
}

function requireValid(
  { parameters }: Command,
  path: string,
  { name, rawName, value, inlineValue }: OptionToken,
): void {
  const parameter = Object.values(parameters).find(({ option }) => option === `--${name}`);
  if (parameter === undefined) {
    const shown = Object.values(parameters).flatMap(({ option, brief }) =>
      brief === undefined ? [] : option ?? []
    );
    const closest = closestTo(rawName, shown);
    const advice = adviceOnOption(path, rawName) ?? (closest && `Did you mean \`${closest}\`?`);
    throw new SyntaxError(
      `Unknown option \`${rawName}\`${advice === undefined ? "" : `. ${advice}`}`,
    );
  }
  if (parameter.value === undefined) {
    if (value !== undefined) {
      throw new SyntaxError(`\`${rawName}\` takes no value`);
    }
  } else if (value === undefined || (!inlineValue && /^-./.test(value))) {
    throw new SyntaxError(`\`${rawName}\` needs a value: --${name}=${parameter.value.metavar}`);
  }
}
