import { isNamedAddress } from "../../base/mod.ts";
import { systemClock } from "../../lib/sys/mod.ts";
import { DEFAULT_SETTINGS } from "../../protocol/mod.ts";
import { resolveManager } from "../mod.ts";
import { parseGivenAddress } from "./addresses.ts";

/** The manager that `agent join` names. `host` is null if only a proxy knows its IP address. */
export async function managerAddressOf(
  given: string,
): Promise<{ readonly address: string; readonly host: string | null }> {
  const address = await resolveManager(given, systemClock);
  if (isNamedAddress(address)) return { address, host: null };
  return parseGivenAddress(address, DEFAULT_SETTINGS.controlPort);
}
