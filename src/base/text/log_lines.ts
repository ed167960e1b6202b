/** Reads lines of the agent's log, and prepares them for leaving their host. */
import { visible } from "./visible.ts";

/** The colours of the runtime's error messages. */
// deno-lint-ignore no-control-regex
const COLOURS = /\x1b\[[\d;]*m/g;

/** No code logs a secret on purpose, but an uncaught error can quote anything. */
const SECRETS: readonly (readonly [pattern: RegExp, replacement: string])[] = [
  // The user and password in a URL.
  [/(:\/\/)[^\s/"]*@/g, "$1…@"],
  [/(authorization[\\"':= ]{1,8}(?:basic|bearer) )[\w+/=.-]+/gi, "$1…"],
  [/((?:secret|password|passphrase|private_?key)\\?"?[:=] ?\\?")(?:[^"\\]|\\[^"])+/gi, "$1…"],
  [/((?:secret|password|passphrase)=)[^\s"\\&]+/gi, "$1…"],
  // PEM within one line, and a line of its body.
  [/(PRIVATE KEY-----)(?:[\w+/= ]|\\+[nr])+/g, "$1…"],
  [/^[A-Za-z0-9+/]{40,}={0,2}$/g, "…"],
];

/** Removes tokens and keys that a text quotes, for example after the mistake `agent join ADDRESS AGTKN-1-…`. */
export function withoutTokens(text: string): string {
  return text.replace(/(AGTKN|AGTBAK|AGTOP|AGTKEY)-[\w-]+/g, "$1-…");
}

/** Removes secrets and colours from a line, and escapes its other control characters. */
export function safeLogLine(line: string): string {
  return visible(SECRETS.reduce(
    (text, [pattern, replacement]) => text.replace(pattern, replacement),
    withoutTokens(line.replace(COLOURS, "")),
  ));
}

/**
 * Prepares the reason of a failed upgrade for viewers. The fallback script of 0.7.0 appends a line of the log. That line is
 * dropped, because the script cuts it and replaces its quotes, which hides secrets from {@linkcode safeLogLine}.
 */
export function safeReason(reason: string): string {
  return safeLogLine(
    reason.replace(/(after its trial\. The last time, it [^:]*): .*/s, "$1. See `agent node logs`"),
  );
}

/** An entry of the log. */
export interface LogLine {
  /** RFC 3339, by the host's clock. */
  readonly time: string;
  /** `info`, `warn`, … */
  readonly level: string;
  /** The message, followed by the other fields as `name=value`. */
  readonly text: string;
}

/** Null: the line is not from the logger, such as a line of a stack trace. */
export function parseLogLine(line: string): LogLine | null {
  try {
    const { time, level, message, ...fields } = JSON.parse(line);
    if (![time, level, message].every((value) => typeof value === "string")) return null;
    const pairs = Object.entries(fields).map(([name, value]) => `${name}=${JSON.stringify(value)}`);
    return { time, level, text: [message, ...pairs].join(" ") };
  } catch {
    return null;
  }
}
