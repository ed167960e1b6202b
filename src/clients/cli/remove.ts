import { CommandError } from "./errors.ts";
import { EXIT_CODES } from "./exit.ts";
import type { Format } from "./options.ts";
import type { Ports } from "./ports.ts";
import { note, print } from "./print.ts";

/**
 * Removes each object. Prints refusals on stderr, and the removed objects on stdout. The exit code is that of the
 * first refusal.
 */
export async function removeEach(
  ports: Ports,
  format: Format,
  names: readonly string[],
  remove: (name: string) => Promise<void>,
): Promise<number> {
  const removed: string[] = [];
  let code: number = EXIT_CODES.ok;
  for (const name of names) {
    try {
      await remove(name);
      removed.push(name);
    } catch (error) {
      if (!(error instanceof CommandError)) throw error;
      if (code === EXIT_CODES.ok) code = error.exitCode;
      note(ports, `agent: ${error.message}`);
    }
  }
  print(ports, format, { removed }, () => removed.map((name) => `${name}\n`).join(""));
  return code;
}
