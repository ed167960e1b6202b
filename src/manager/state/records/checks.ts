/** The checks of DNS records that need only the records themselves. */
import type { DnsRecord } from "../../../model/mod.ts";
import {
  MAX_RECORDS,
  parseRecordName,
  parseRecordTarget,
  RecordIndex,
  type WithRecords,
} from "../../../protocol/mod.ts";
import { array, type Check, object, text } from "../check.ts";
import { reject, rejectValue } from "../rejected.ts";
import { id } from "../validate.ts";

const anyText = text(1, 320);

function parsed<Input, Output>(
  check: Check<Input>,
  parse: (input: Input) => Output,
): Check<Output> {
  return (value, at) => {
    const input = check(value, at);
    try {
      return parse(input);
    } catch (error) {
      if (error instanceof SyntaxError) rejectValue(at, error.message);
      throw error;
    }
  };
}

const name = parsed(anyText, parseRecordName);
const to = parsed(array(anyText, 1, MAX_RECORDS.addresses), parseRecordTarget);

/** The body of `record.set`. */
export const newRecord = object({ networkId: id, name, to }, {});
/** The body of `record.delete`. */
export const namedRecord = object({ networkId: id, name }, {});

const anyRecords = array(object({ name, to }, {}), 0, MAX_RECORDS.network);

/** All records of a network, in their stored form and order. */
export const recordList: Check<readonly DnsRecord[]> = (value, at) => {
  const records = anyRecords(value, at);
  const seen = new Set<string>();
  for (const [index, { name }] of records.entries()) {
    if (seen.has(name)) {
      rejectValue(
        `${at}/${index}/name`,
        `${name} is listed twice. Put all its addresses into one record`,
      );
    }
    seen.add(name);
  }
  return inOrder(records);
};

/** Orders records by name. */
export function inOrder(records: readonly DnsRecord[]): readonly DnsRecord[] {
  return records.map(({ name, to }) => ({ name, to }))
    .sort((one, other) => one.name < other.name ? -1 : 1);
}

/** Checks that a network can have these records. @throws {Rejected} */
export function requireUsableRecords(network: WithRecords, field: string): void {
  const { name, records = [] } = network;
  const excess = records.length > MAX_RECORDS.network
    ? `${MAX_RECORDS.network} DNS records`
    // Names and addresses are ASCII.
    : JSON.stringify(records).length > MAX_RECORDS.bytes
    ? `${MAX_RECORDS.bytes / 1024} KiB of DNS records`
    : null;
  if (excess !== null) {
    reject(
      "quota-exceeded",
      `${name} can have at most ${excess}. Remove some, or replace them with a wildcard`,
      { field },
    );
  }
  const endless = findEndlessChain(network);
  if (endless !== null) rejectValue(field, endless);
}

/** Describes a chain of records that loops or is too long. Null: there is none. */
export function findEndlessChain(network: WithRecords): string | null {
  const index = RecordIndex.of(network);
  const first = network.records?.find((record) => index.endOf(record) === undefined);
  if (first === undefined) return null;
  const names = index.chainFrom(first).map(({ name }) => name);
  const again = names.findIndex((name, at) => names.indexOf(name) < at);
  return again < 0
    ? `${first.name} would lead through more than ${MAX_RECORDS.chain} records. ` +
      "Point it directly to its final target"
    : `The records would form a loop: ${
      names.slice(names.indexOf(names[again] ?? ""), again + 1).join(" → ")
    }. ` +
      `If a target is a workload or service, write it as NAME.${network.name}`;
}
