import type { CommandBodies, Network } from "../../../model/mod.ts";
import { recordOf } from "../records/records.ts";
import type { Tables } from "../tables.ts";
import type { Shown } from "./event_rules.ts";

/** A record has no id of its own, so it is shown with that of its network. */
export function showRecord(
  tables: Tables,
  { networkId, name }: CommandBodies["record.delete"],
): Shown | undefined {
  const network = tables.networks.get(networkId);
  const record = recordOf(network, name);
  const fields = { network: network?.name, target: record?.to.join() };
  return record && { kind: "record", id: networkId, name, fields };
}

/** The records of a network as fields of that network. */
export function recordFieldsOf({ records = [] }: Network): Readonly<Record<string, string>> {
  return Object.fromEntries(records.map(({ name, to }) => [`records.${name}`, to.join()]));
}
