/**
 * The rules of a network as a file. A rule is one line, with the options of `agent rule add` as its words:
 *
 * ```text
 * default deny
 * allow from web to db port 5432/tcp   # a comment
 * ```
 */
import { closestTo, quote } from "../../../../base/mod.ts";
import type { DefaultAction } from "../../../../model/mod.ts";
import { formatRule, MAX_RULES } from "../../../../protocol/mod.ts";
import type { RuleReplacement, RuleRequest, RulesView } from "../../../../protocol/schema/mod.ts";
import type { Value } from "../../command.ts";
import { choice, label } from "../../options.ts";
import { requestsOf, ruleEnd, ruleNodes, rulePorts, ruleProtocol } from "./rule_terms.ts";

/** What a file asks for. */
export interface RuleFile extends RuleReplacement {
  /** The line of each rule, counted from 1. */
  readonly lines: readonly number[];
}

/** A line of a file of rules is wrong; null: the file as a whole. */
export class RuleFileError extends Error {
  override name = "RuleFileError";
  readonly line: number | null;

  constructor(line: number | null, message: string) {
    super(message);
    this.line = line;
  }
}

const KEYS = ["from", "to", "port", "protocol", "node", "node-label"];
const EXAMPLE = "allow from web to db port 5432";
const defaultAction = choice<DefaultAction>("ACTION", ["allow", "count", "deny"]);

/** The first word of each line that says what happens without a rule. It is also the option of `agent network update`. */
export const ACTION_WORDS = [["default", "defaultAction"], ["egress", "egress"], [
  "ingress",
  "ingress",
]] as const;

/** The same rules give the same text, and a rule that comes or goes changes one line. */
export function formatRuleFile(view: RulesView): string {
  const actions = ACTION_WORDS.flatMap(([word, name]) =>
    view[name] ? `${word} ${view[name]}\n` : []
  );
  const rules = view.items.map((rule) => `allow ${formatRule(rule)}\n`).sort();
  return [...actions, ...(rules.length > 0 ? ["\n"] : []), ...rules].join("");
}

/** @throws {RuleFileError} at the first fault */
export function parseRuleFile(text: string): RuleFile {
  const rules: RuleRequest[] = [];
  const lines: number[] = [];
  const actions: { [Name in typeof ACTION_WORDS[number][1]]?: DefaultAction } = {};
  if (text.includes("\0")) throw new RuleFileError(null, "The file is not text. Save it as UTF-8");
  for (const [at, line] of text.split(/\r\n|[\r\n]/).entries()) {
    try {
      const [verb, ...words] = wordsOf(line);
      if (verb === undefined) continue;
      const [word, name] = ACTION_WORDS.find(([one]) => one === verb.toLowerCase()) ?? [];
      if (word && name) actions[name] = actionOf(word, words, actions[name]);
      else if (verb.toLowerCase() === "allow") rules.push(...rulesOf(words));
      else throw unknownVerb(verb);
      while (lines.length < rules.length) lines.push(at + 1);
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
      throw new RuleFileError(at + 1, error.message);
    }
  }
  // An export that has failed leaves such a file.
  if (Object.keys(actions).length === 0 && rules.length === 0) {
    throw new RuleFileError(
      null,
      "The file is empty. To remove all rules, apply a file containing only `default deny`",
    );
  }
  if (rules.length > MAX_RULES.network) {
    throw new RuleFileError(
      null,
      `The file has ${rules.length} rules, but a network can have at most ${MAX_RULES.network}`,
    );
  }
  return { rules, lines, ...actions };
}

/** A word with spaces is a string of JSON. A comma joins what stands around it. */
function wordsOf(line: string): string[] {
  const words: string[] = [];
  const token = /"(?:[^"\\]|\\.)*"(?=\s|$)|\S+/g;
  let isJoined = false;
  // Files that were joined have the mark of UTF-8 in their midst, and web pages have spaces without width.
  for (const word of line.replaceAll(/[\u200b\ufeff]/g, "").match(token) ?? []) {
    if (word.startsWith("#")) break;
    if (word.includes("\ufffd")) {
      throw new SyntaxError("The file is not UTF-8. Save it with that encoding");
    }
    if (/["'\u2018-\u201f]/.test(word)) words.push(unquoted(word));
    else if (words.length > 0 && (isJoined || word.startsWith(","))) words.push(words.pop() + word);
    else words.push(word);
    isJoined = word.endsWith(",");
  }
  return words;
}

function unquoted(word: string): string {
  try {
    const value: unknown = JSON.parse(word);
    if (typeof value === "string") return value;
  } catch {
    // It is refused below.
  }
  throw new SyntaxError(
    /^[[{]/.test(word)
      ? `${word} looks like JSON. A rule looks like this: ${EXAMPLE}`
      : `Invalid quoting in ${word}. Put straight double quotes around the whole value`,
  );
}

function actionOf(
  word: string,
  words: readonly string[],
  before: DefaultAction | undefined,
): DefaultAction {
  if (words.length !== 1) {
    throw new SyntaxError(`Write \`${word} allow\`, \`${word} count\` or \`${word} deny\``);
  }
  const action = defaultAction.read(words.join().toLowerCase());
  if (before === undefined || before === action) return action;
  throw new SyntaxError(`An earlier line already sets \`${word} ${before}\``);
}

function rulesOf(words: readonly string[]): RuleRequest[] {
  const given = new Map(KEYS.map((key): [string, string[]] => [key, []]));
  for (let at = 0; at < words.length; at += 2) {
    const [word = "", value] = words.slice(at, at + 2);
    const key = word.toLowerCase().replace(/^--/, "");
    const values = given.get(key);
    if (values === undefined) {
      const meant = closestTo(key, KEYS);
      throw new SyntaxError(
        `${quote(word)} is not one of ${KEYS.join(", ")}. ` +
          (meant === undefined ? `A rule looks like this: ${EXAMPLE}` : `Did you mean ${meant}?`),
      );
    }
    if (value === undefined) throw new SyntaxError(`\`${key}\` needs a value`);
    values.push(value);
  }
  const all = <T>(key: string, value: Value<T>) => (given.get(key) ?? []).map(value.read);
  const one = <T>(key: string, value: Value<T>) => {
    const [first, ...more] = all(key, value);
    if (more.length > 0) {
      throw new SyntaxError(`\`${key}\` is given more than once. Use two separate rules`);
    }
    return first;
  };
  const [from, to] = [one("from", ruleEnd), one("to", ruleEnd)];
  if (from === undefined || to === undefined) {
    throw new SyntaxError(`A rule needs \`from\` and \`to\`, as in: ${EXAMPLE}`);
  }
  requireOneReading(words.filter((_, at) => at % 2 === 0).map((key) => key.toLowerCase()));
  return requestsOf({
    from,
    to,
    protocol: one("protocol", ruleProtocol),
    ports: all("port", rulePorts),
    nodes: all("node", ruleNodes),
    nodeLabels: all("node-label", label),
  });
}

/**
 * In ufw and pf, a word belongs to the end before it. Here ports are the server's, and hosts limit both ends. So a line
 * that those would read differently is refused. Options with dashes have no order.
 */
function requireOneReading(keys: readonly string[]): void {
  const ends: string[] = [];
  for (const key of keys) {
    ends.push(...key.match(/(from|to)$/g) ?? []);
    if (key === "port" && ends.at(-1) === "from") {
      throw new SyntaxError(
        `\`port\` cannot follow \`from\`, because rules match only the destination port. Example: ${EXAMPLE}`,
      );
    }
    if (key.startsWith("node") && ends.length === 1) {
      throw new SyntaxError(
        `\`${key}\` applies to both ends of a rule. Put it after \`from\` and \`to\``,
      );
    }
  }
}

function unknownVerb(verb: string): SyntaxError {
  if (/^(deny|drop|reject|block)$/i.test(verb)) {
    return new SyntaxError(
      "Rules can only allow traffic. Use `default deny` to refuse everything else",
    );
  }
  if (/^(<{7}|={7}|>{7})/.test(verb)) {
    return new SyntaxError("Unresolved merge conflict");
  }
  return new SyntaxError(
    `A line must start with \`allow\`, \`default\` or #, not ${quote(verb)}`,
  );
}
