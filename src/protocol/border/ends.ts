/** The ends of rules that lie outside of a network: `outside:any`, `outside:192.0.2.0/24`, `outside:*.example.com`. */
import { quote } from "../../base/mod.ts";
import type { BorderDirection, RuleTerms } from "../../model/mod.ts";

/** What the text of such an end begins with. */
export const OUTSIDE = "outside:";

/**
 * The name of the end that stands for the internet. No name of DNS is spelled like it, so a host before 0.6.0 allows nothing by such a rule.
 */
export const PUBLIC = "public";

/** In counts, stands for an address that the host does not know. */
export const UNKNOWN_ADDRESS = "0.0.0.0";

/** Maximum length of a name in DNS, as text. */
const NAME_LENGTH = 253;
const LABEL = /^[a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9_])?$/;

/** Which way a rule leads across the border; null: it stays inside. */
export function directionOf({ from, to }: Pick<RuleTerms, "from" | "to">): BorderDirection | null {
  return to.kind === "outside" ? "egress" : from.kind === "outside" ? "ingress" : null;
}

/** Whether a rule can have this name as it is: in lower case, and with a last dot only after a single label. */
export function isOutsideName(name: string): boolean {
  const labels = isSingleLabel(name) ? [name.slice(0, -1)] : name.split(".");
  return name.length <= NAME_LENGTH && name.includes(".") &&
    labels.every((label) => LABEL.test(label)) && /[a-z]/.test(labels.at(-1) ?? "");
}

/** Whether a text is an outside name, such a name with `*` as its first label, or {@linkcode PUBLIC}. */
export function isNamePattern(pattern: string): boolean {
  return pattern === PUBLIC || isOutsideName(pattern.replace(/^\*\.(?=.)/, "x."));
}

/** A name of DNS as rules have it. The dot of `nas.` keeps a slip such as `outside:all` from passing for a name. */
export function spellOutsideName(name: string): string {
  return name.includes(".") ? name : `${name}.`;
}

/** Whether this is a name such as `nas.`. Programs before 0.5.0 know none. */
export function isSingleLabel(name: string): boolean {
  return /^[^.]+\.$/.test(name);
}

/** `*.example.com` covers names of any depth, but not `example.com` itself. */
export function coversName(pattern: string, name: string): boolean {
  return pattern.startsWith("*") ? name.endsWith(pattern.slice(1)) : name === pattern;
}

/** Reads a name in lower case that follows `outside:`. @throws {SyntaxError} with what to type */
export function parseNamePattern(text: string): string {
  const pattern = text.replace(/\.$/, "");
  if (isOutsideName(text)) return text;
  if (isNamePattern(pattern)) return pattern;
  throw new SyntaxError(`${quote(OUTSIDE + text)} ${mistakeIn(pattern)}`);
}

function mistakeIn(text: string): string {
  if (text.includes(",")) return "is a list. Use a separate rule for each name";
  const url = URL.parse(text.includes("://") ? text : `ws://${text}`);
  const host = url?.hostname.replace(/^\[(.*)\]$/, "$1") ?? "";
  if (/[:/]/.test(text) && host !== "") {
    const port = /:([0-9]+)(\/|$)/.exec(text)?.[1] ??
      { "https:": 443, "http:": 80 }[url?.protocol ?? ""];
    return `is a URL, but a rule takes only a name and ports: write ${OUTSIDE}${host}` +
      (port === undefined ? "" : ` --port ${port}`);
  }
  if (text.includes("*") || text.startsWith(".")) {
    const meant = `*.${text.replace(/^.*\*/, "").replace(/^(-[^.]*)?\./, "")}`;
    return "is not a valid pattern, because * can match only whole leading labels: write " +
      (isNamePattern(meant) ? OUTSIDE + meant : `${OUTSIDE}*.example.com, or ${OUTSIDE}any`);
  }
  if (isOutsideName(host)) return `is spelled differently in DNS: write ${OUTSIDE}${host}`;
  return `is not an address, a prefix, any, public, or a name with its domain such as ${OUTSIDE}api.example.com` +
    (isOutsideName(`${text}.`) ? `. For a name without a domain, write ${OUTSIDE}${text}.` : "");
}
