import { CommandError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";

/** Capacity of the largest QR code at error correction level L. */
const MAX_BYTES = 2953;
/** Width of the quiet zone that the standard requires, in modules. */
const BORDER = 4;
/** A character shows two modules. The index has bit 0 for the upper one, and bit 1 for the lower one. */
const BLOCKS = " ▀▄█";

/**
 * ASCII text as a QR code, to be printed in black on white.
 *
 * @throws {CommandError} if it fits no code, or the code is wider than `columns`
 */
export async function formatQrCode(text: string, columns = Infinity): Promise<string> {
  const advice =
    "Omit --qr to write a file, or merge routes with `agent device enable NETWORK --cover PREFIX`";
  if (text.length > MAX_BYTES) {
    throw new CommandError(
      EXIT_CODES.failed,
      `The configuration has too many prefixes for a QR code.\n${advice}`,
    );
  }
  const { encode } = await import("uqr");
  const { data } = encode(text, { ecc: "L", border: BORDER });
  if (data.length > columns) {
    throw new CommandError(
      EXIT_CODES.failed,
      `The QR code needs ${data.length} columns, but the terminal has ${columns}.\n` +
        "Widen the terminal, or omit --qr to write a file",
    );
  }
  const lineAt = (upper: readonly boolean[], y: number): string =>
    upper.map((isDark, x) => BLOCKS[(isDark ? 1 : 0) + (data[y + 1]?.[x] ? 2 : 0)]).join("");
  return data.flatMap((row, y) => y % 2 === 0 ? `${lineAt(row, y)}\n` : []).join("");
}
