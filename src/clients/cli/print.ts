import { EXIT_CODES } from "./exit.ts";
import type { Format } from "./options.ts";
import type { Ports } from "./ports.ts";

/** Prints a result, as JSON or as text. `text` gets the width of the terminal, if there is one. */
export function print(
  ports: Ports,
  format: Format,
  value: unknown,
  text: (columns?: number) => string,
): void {
  const { stdout } = ports.process;
  stdout.write(format === "json" ? `${JSON.stringify(value, null, 2)}\n` : text(stdout.columns));
}

/** Prints a line for the user on stderr. */
export function note(ports: Ports, text: string): void {
  ports.process.stderr.write(`${text}\n`);
}

/** Prints which files a command has written or removed. Returns its exit code. */
export function reportFiles(
  ports: Ports,
  format: Format,
  verb: string,
  files: readonly string[],
): number {
  print(
    ports,
    format,
    { files },
    () => files.map((file) => `${verb} ${file}\n`).join("") || `${verb} nothing\n`,
  );
  return EXIT_CODES.ok;
}
