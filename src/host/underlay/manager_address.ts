import { isNamedAddress } from "../../base/mod.ts";
import { systemClock } from "../../lib/sys/mod.ts";
import { DEFAULT_SETTINGS } from "../../protocol/mod.ts";
import { parseTokenText, resolveManager } from "../mod.ts";
import { parseGivenAddress } from "./addresses.ts";

/** The manager that `agent join` names. `host` is null if only a proxy knows its IP address. */
export async function managerAddressOf(
  { address: given, token }: { readonly address: string; readonly token: string },
): Promise<{ readonly address: string; readonly host: string | null }> {
  const address = await resolveManager(given, systemClock, {
    pin: isNamedAddress(given) ? parseTokenText(token).pin : undefined,
  });
  if (isNamedAddress(address)) return { address, host: null };
  return parseGivenAddress(address, DEFAULT_SETTINGS.controlPort);
}
