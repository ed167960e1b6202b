/**
 * Commands and their parameters as data. `parse.ts` reads command lines by them; `help.ts` and `completions.ts`
 * explain them.
 *
 * @module
 */
import type { Ports } from "./ports.ts";

/** The form of one value. */
export interface Value<T> {
  /** Its name in help: `NETWORK`. */
  readonly metavar: string;
  /** All accepted texts, if they are few. */
  readonly choices?: readonly string[];
  /** @throws {SyntaxError} when the text is wrong */
  read(text: string): T;
  /** A warning about a text that is valid, but probably meant differently. */
  doubt?(text: string): string | undefined;
}

/** An option or an argument of a command, with a result of type `T`. */
export interface Parameter<T> {
  /** `--mtu`; absent for an argument. */
  readonly option?: `--${string}`;
  /** The letter of its short form: `p` for `-p`. */
  readonly short?: string;
  /** Absent for a switch such as `--json`. */
  readonly value?: Value<unknown>;
  /** How often it can be given; `some` is at least once. */
  readonly times: "optional" | "once" | "any" | "some";
  /** Its line in help; absent for an internal option, which help does not show. */
  readonly brief?: string | undefined;
  /** The text that is parsed when it is not given. Help shows it. */
  readonly defaultText?: string;
  /** The refusal when it is missing, if the usual one does not say enough. */
  readonly missing?: string;
  /** Makes the result of all texts that were given. @throws {SyntaxError} when one is wrong */
  read(texts: readonly string[]): T;
}

/** Parameters by the names of their results. */
export type Parameters = Readonly<Record<string, Parameter<unknown>>>;

/** The results of parameters. */
export type Results<P extends Parameters> = {
  readonly [Name in keyof P]: P[Name] extends Parameter<infer T> ? T : never;
};

/** The texts of a command in help. */
export interface Explanation {
  /** One sentence. */
  readonly brief: string;
  /** Further details. A blank line separates paragraphs. */
  readonly description?: string;
  /** Complete command lines. */
  readonly examples: readonly string[];
}

/** A command, or a group of them such as `agent network`. */
export interface Command extends Explanation {
  /** Its last word: `create`. */
  readonly name: string;
  /** The commands of a group; none for a command. */
  readonly commands: readonly Command[];
  /** The same commands under headings, if they are too many for one list. */
  readonly sections?: readonly Section[];
  /** None for a group. */
  readonly parameters: Parameters;
  /** Resolves with the exit code. */
  run(ports: Ports, results: Readonly<Record<string, unknown>>): Promise<number>;
}

/** Commands that help shows together. */
export interface Section {
  readonly heading: string;
  readonly commands: readonly Command[];
}

/** Declares a command. */
export function command<P extends Parameters>(
  name: string,
  declaration: Explanation & {
    readonly parameters: P;
    run(ports: Ports, results: Results<P>): Promise<number>;
  },
): Command {
  return { name, commands: [], ...declaration };
}

/** Declares a group of commands. */
export function group(
  name: string,
  explanation: Explanation & Pick<Command, "commands" | "sections">,
): Command {
  const run = () => Promise.reject(new TypeError(`${name} is a group of commands`));
  return { name, parameters: {}, run, ...explanation };
}

/** The command of a group that a word names. `add` and `create` stand for each other. */
export function commandIn({ commands }: Command, word: string): Command | undefined {
  const names = ["add", "create"].includes(word) ? ["add", "create"] : [word];
  return commands.find(({ name }) => names.includes(name));
}

/** A switch such as `--json`. */
export function flag(option: `--${string}`, brief: string): Parameter<boolean> {
  return { option, times: "optional", brief, read: (texts) => texts.length > 0 };
}

/** An option such as `--mtu BYTES`; undefined when it is not given. */
export function option<T>(
  option: `--${string}`,
  value: Value<T>,
  brief?: string,
): Parameter<T | undefined> {
  return { ...optionalArgument(value, brief), option };
}

/** An option that parses `defaultText` when it is not given. */
export function optionWithDefault<T>(
  name: `--${string}`,
  value: Value<T>,
  brief: string,
  defaultText: string,
): Parameter<T> {
  const read = ([text = defaultText]: readonly string[]) => value.read(text);
  return { ...option(name, value, brief), defaultText, read };
}

/** An option that can be given several times, such as `--label KEY=VALUE`. */
export function repeatedOption<T>(
  option: `--${string}`,
  value: Value<T>,
  brief: string,
): Parameter<readonly T[]> {
  return { option, value, times: "any", brief, read: (texts) => texts.map(value.read) };
}

/** An argument that must be given. */
export function argument<T>(value: Value<T>, brief: string): Parameter<T> {
  return { value, times: "once", brief, read: ([text = ""]) => value.read(text) };
}

/** An argument that can be left out. */
export function optionalArgument<T>(value: Value<T>, brief?: string): Parameter<T | undefined> {
  const read = ([text]: readonly string[]) => text === undefined ? undefined : value.read(text);
  return { value, times: "optional", brief, read };
}

/** One or more arguments, after all others. */
export function severalArguments<T>(
  value: Value<T>,
  brief: string,
  missing = `Specify at least one ${value.metavar}`,
): Parameter<readonly T[]> {
  return { value, times: "some", brief, missing, read: (texts) => texts.map(value.read) };
}

/** The same parameter with a different result. */
export function map<T, U>(parameter: Parameter<T>, change: (result: T) => U): Parameter<U> {
  return { ...parameter, read: (texts) => change(parameter.read(texts)) };
}
