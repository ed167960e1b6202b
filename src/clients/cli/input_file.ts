import { messageOf } from "../../base/mod.ts";
import { CommandError } from "./errors.ts";
import { EXIT_CODES } from "./exit.ts";
import type { Ports } from "./ports.ts";

/**
 * The text of a file that the command line names; `-` is standard input.
 *
 * @param what completes the words "Cannot read"
 * @throws {CommandError} with the file's name, also when it has only white space
 */
export function readInputFile({ process }: Ports, what: string, path: string): string {
  try {
    const text = process.readText(path);
    if (text.trim() === "") throw new Error("it is empty");
    return text;
  } catch (cause) {
    const message = `Cannot read ${what} from ${path === "-" ? "standard input" : path}: ${
      messageOf(cause)
    }`;
    throw new CommandError(EXIT_CODES.failed, message, { cause });
  }
}
