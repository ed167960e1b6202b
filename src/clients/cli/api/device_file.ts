import { quote } from "../../../base/mod.ts";
import { findUnexpectedLine } from "../../../protocol/mod.ts";
import type { DeviceView } from "../../../protocol/schema/mod.ts";
import { CommandError } from "../errors.ts";
import { EXIT_CODES } from "../exit.ts";

/** Returns a manager's answer about a device, unless its file is unsafe to hand to `wg-quick`. @throws {CommandError} */
export function withSafeFile(device: DeviceView): DeviceView {
  const { config } = device;
  if (typeof config !== "string") {
    throw new CommandError(EXIT_CODES.failed, "The manager's response has no WireGuard file");
  }
  const line = findUnexpectedLine(config);
  if (line === undefined) return device;
  throw new CommandError(
    EXIT_CODES.failed,
    `Refusing the manager's WireGuard file, because it has an unexpected line: ${quote(line)}.\n` +
      "If the manager runs a newer release, upgrade this program, and issue a new file. " +
      "Otherwise, the manager may be compromised",
  );
}
