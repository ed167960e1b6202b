import { RecordIndex, unqualifiedName } from "../../../../protocol/mod.ts";
import type { AgentClient } from "../../api/client.ts";
import { CommandError } from "../../errors.ts";
import type { Ports } from "../../ports.ts";
import { note } from "../../print.ts";

/** Warns about the records that lead nowhere because these services or records were removed. */
export async function noteOrphanedRecords(
  ports: Ports,
  agent: AgentClient,
  network: string,
  removed: readonly string[],
): Promise<void> {
  const records = await agent.records(network).catch((error: unknown) => {
    // The removal has succeeded, and leaders before 0.8.0 have no records.
    if (error instanceof CommandError) return [];
    throw error;
  });
  const names = removed.map((name) => ({ name: name.toLowerCase().replace(/\.$/, ""), to: [] }));
  const gone = RecordIndex.of({ name: network, records: names });
  for (const { name, missingTarget: target } of records) {
    if (target === undefined) continue;
    if (!(gone.exact(unqualifiedName(target, network)) ?? gone.wildcardFor(target))) continue;
    note(ports, `Warning: the record ${name} no longer resolves, because it points to ${target}.`);
  }
}
