import type { RecordView } from "../../../../protocol/schema/mod.ts";
import { formatTable } from "../../table.ts";
import type { Names } from "../network/endpoint_rows.ts";

/** DNS records as a table, ordered by the names of their networks. It has a last column only if a target is missing. */
export function formatRecords(records: readonly RecordView[], names: Names): string {
  const networkOf = ({ networkId }: RecordView): string => names.get(networkId) ?? networkId;
  const hasProblems = records.some(({ missingTarget }) => missingTarget !== undefined);
  const problemOf = ({ missingTarget }: RecordView): string =>
    missingTarget === undefined ? "-" : `${missingTarget} does not exist`;
  return formatTable(
    ["NAME", "NETWORK", "TARGET", ...hasProblems ? ["PROBLEM"] : []],
    records.toSorted((one, other) => networkOf(one).localeCompare(networkOf(other)))
      .map((
        record,
      ) => [
        record.name,
        networkOf(record),
        record.to.join(", "),
        ...hasProblems ? [problemOf(record)] : [],
      ]),
  );
}
