import type { NetworkRecord } from "../../../../model/mod.ts";
import { formatTable } from "../../table.ts";
import type { Names } from "../network/endpoint_rows.ts";

/** DNS records as a table, ordered by the names of their networks. */
export function formatRecords(records: readonly NetworkRecord[], names: Names): string {
  const networkOf = ({ networkId }: NetworkRecord): string => names.get(networkId) ?? networkId;
  return formatTable(
    ["NAME", "NETWORK", "TARGET"],
    records.toSorted((one, other) => networkOf(one).localeCompare(networkOf(other)))
      .map((record) => [record.name, networkOf(record), record.to.join(", ")]),
  );
}
