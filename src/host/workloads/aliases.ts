import { Level } from "../../protocol/mod.ts";
import { HostError } from "../host_error.ts";
import type { Reporter } from "../report/reporter.ts";

/**
 * The aliases that the cluster's format level allows: below `Level.names`, none with a dot.
 *
 * @throws {HostError} `unavailable` while no leader has named the level, as after a reboot
 */
export async function possibleAliases(
  aliases: readonly string[],
  reporter: Pick<Reporter, "level" | "knowsLevel" | "send">,
): Promise<readonly string[]> {
  const plain = aliases.filter((alias) => !alias.includes("."));
  if (plain.length === aliases.length) return aliases;
  if (!reporter.knowsLevel) await reporter.send();
  if (!reporter.knowsLevel) {
    throw new HostError("unavailable", "No leader has answered this host yet: see `agent status`");
  }
  return reporter.level >= Level.names ? aliases : plain;
}
