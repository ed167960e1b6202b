import { CommandError, NotRunningError } from "../errors.ts";
import { EXIT_CODES } from "../exit.ts";
import type { Ports, Say } from "../ports.ts";
import { note } from "../print.ts";
import { HttpTextError } from "./http_text.ts";

/** How often {@linkcode poll} looks. */
const POLL_MS = 250;

/** Waits between two requests of a command. */
export function pause(delayMs: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, delayMs));
}

/**
 * Follows work that the cluster has committed to: calls `look` until it returns something. What `look` says is
 * printed on stderr after `subject`, whenever it changes.
 */
export async function poll<Result>(
  ports: Ports,
  subject: string,
  look: (say: Say) => Promise<Result | null>,
): Promise<Result> {
  let said = "";
  const say = (text: string) => {
    if (text !== said) note(ports, `${subject}: ${text}`);
    said = text;
  };
  for (;;) {
    try {
      const result = await look(say);
      if (result !== null) return result;
    } catch (error) {
      // The managers may be electing a leader, which then goes on with the work.
      if (!(error instanceof CommandError) || error.exitCode !== EXIT_CODES.unavailable) {
        throw error;
      }
      say(`still waiting; no manager is reachable: ${error.message}`);
    }
    await pause(POLL_MS);
  }
}

/** Whether a request has failed only because the agent or the leader is away, or locked. */
export function isAway(error: unknown): error is CommandError {
  if (error instanceof CommandError && error.exitCode === EXIT_CODES.unavailable) return true;
  return error instanceof NotRunningError || error instanceof HttpTextError;
}
