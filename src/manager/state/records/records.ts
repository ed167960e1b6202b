/** The commands for single DNS records. The records are an option of their network, so `network.update` can also replace them all. */
import { isSameJson } from "../../../base/mod.ts";
import type { DnsRecord, Network, NetworkRecord } from "../../../model/mod.ts";
import type { Decide } from "../decision.ts";
import { reject, rejectValue } from "../rejected.ts";
import { findNetwork } from "../routes/routes.ts";
import type { Tables } from "../tables.ts";
import { findEndlessChain, inOrder, requireUsableRecords } from "./checks.ts";

export const setRecord: Decide<"record.set"> = (tables, { networkId, name, to }) => {
  const network = findNetwork(tables, { networkId });
  if (network.kubernetes !== undefined) {
    rejectValue("", `A DNS record is not supported on the pod network ${network.name}`);
  }
  const value = { networkId, name, to };
  if (isSameJson(recordOf(network, name)?.to, to)) return { value };
  const records = inOrder([...without(network, name), value]);
  requireUsableRecords({ name: network.name, records }, "/to");
  return replacing(tables, network, records, value);
};

export const deleteRecord: Decide<"record.delete"> = (tables, { networkId, name }) => {
  const network = findNetwork(tables, { networkId });
  const record = recordOf(network, name);
  if (record === undefined) {
    reject(
      "not-found",
      `The network ${network.name} has no record ${name}. See \`agent record ls ${network.name}\``,
      { field: "/name" },
    );
  }
  const records = without(network, name);
  // A target that had this record now falls to a wildcard, which may lead back to it.
  const endless = findEndlessChain({ name: network.name, records });
  if (endless !== null && findEndlessChain(network) === null) {
    reject("in-use", `Cannot remove ${name}. ${endless}`);
  }
  return replacing(tables, network, records, { networkId, ...record });
};

/** The record that has this name in its stored form. */
export function recordOf(network: Network | undefined, name: string): DnsRecord | undefined {
  return network?.records?.find((one) => one.name === name);
}

/** Replaces the records of a network. */
export function putRecords(
  tables: Tables,
  { records: _, ...network }: Network,
  records: readonly DnsRecord[],
  revision: number,
): void {
  tables.putNetwork({ ...network, ...(records.length > 0 && { records }), revision });
}

function without({ records = [] }: Network, name: string): readonly DnsRecord[] {
  return records.filter((one) => one.name !== name);
}

function replacing(
  tables: Tables,
  network: Network,
  records: readonly DnsRecord[],
  value: NetworkRecord,
): ReturnType<Decide<"record.set">> {
  return {
    commit: (revision) => {
      putRecords(tables, network, records, revision);
      return { value, touched: { nodes: [...tables.networkIndex(network.id).nodes.keys()] } };
    },
  };
}
