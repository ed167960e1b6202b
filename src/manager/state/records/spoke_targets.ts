/** The DNS records that point to a workload of a spoke, which they name as `NAME.SITE.NETWORK`. */
import type { DnsRecord, Network } from "../../../model/mod.ts";
import { MAX_RECORD_NAME_LENGTH } from "../../../protocol/mod.ts";
import { siteNamed } from "../sites/site_table.ts";
import type { Tables } from "../tables.ts";
import { putRecords } from "./records.ts";

/** A record with its network. */
export interface PlacedRecord {
  readonly network: Network;
  readonly record: DnsRecord;
}

/** The spoke that a record's own target names, if any. */
export function spokeNamedBy(
  tables: Tables,
  network: Network,
  { to: [target = ""] }: DnsRecord,
): string | undefined {
  if (!target.endsWith(`.${network.name}`)) return undefined;
  const labels = target.split(".");
  // `tasks.web.shop` stands for the replicas of `web`, even if a spoke has that name, too.
  const site = labels.length < 3 || labels[0] === "tasks" ? undefined : labels.at(-2);
  return site !== undefined && siteNamed(tables, site)?.isSpoke ? site : undefined;
}

/** The records of all networks that name a spoke, in the same order on every manager. */
export function recordsNaming(tables: Tables, site: string): readonly PlacedRecord[] {
  return [...tables.networks.values().filter(({ records }) => records !== undefined)]
    .sort((one, other) => one.id < other.id ? -1 : 1)
    .flatMap((network) =>
      (network.records ?? []).filter((record) => spokeNamedBy(tables, network, record) === site)
        .map((record) => ({ network, record }))
    );
}

/**
 * Makes records follow their spoke to its new name, or with null, deletes them with it. Otherwise, a later spoke of the old name
 * would get their clients. Call it while the spoke still has its old name.
 */
export function moveRecords(
  tables: Tables,
  site: string,
  newName: string | null,
  revision: number,
): void {
  for (const network of new Set(recordsNaming(tables, site).map(({ network }) => network))) {
    const records = (network.records ?? []).flatMap((record) => {
      if (spokeNamedBy(tables, network, record) !== site) return record;
      if (newName === null) return [];
      const target = record.to.join().split(".").with(-2, newName).join(".");
      // No client could resolve a longer name, and no snapshot may have one.
      return target.length > MAX_RECORD_NAME_LENGTH ? [] : { ...record, to: [target] };
    });
    putRecords(tables, network, records, revision);
  }
}
