/** The DNS records that a host gets. They are sent in pieces, so that a change of an endpoint or of one record does not resend all. */
import { cutList, IpAddress, type Piece } from "../../../base/mod.ts";
import type { DnsRecord, Network } from "../../../model/mod.ts";
import { ipv4AddressOf, isAddressTarget, RecordIndex, type Spoke } from "../../../protocol/mod.ts";
import { spokeOfEnd } from "../projection/spoke_of_end.ts";
import { shortDigest } from "../rules/rules.ts";
import { ipv4Number, type Tables } from "../tables.ts";
import { spokeNamedBy } from "./spoke_targets.ts";

/** The records of a network by the one spoke that may know them. Undefined: any host may. Null: only the hubs may. */
export type RecordsOfSpokes = ReadonlyMap<Spoke | null, readonly DnsRecord[]>;

/** A list of records is never modified, so it is cut only once. */
const cuts = new WeakMap<readonly DnsRecord[], readonly Piece[]>();
/** The last grouping of each list. */
const groupings = new WeakMap<readonly DnsRecord[], RecordsOfSpokes>();

/** The pieces of some records of a network. */
export function projectRecords(records: readonly DnsRecord[]): readonly Piece[] {
  if (records.length === 0) return [];
  // Cuts go by a place that only longer ids have.
  const pieces = cuts.get(records) ??
    cutList(records, ({ name }) => shortDigest({ name }).repeat(2));
  cuts.set(records, pieces);
  return pieces;
}

/** Groups records by the spoke that they lead into. A group that has not changed stays the same list, and so keeps its pieces. */
export function groupRecords(tables: Tables, network: Network): RecordsOfSpokes {
  const { records } = network;
  if (records === undefined) return new Map();
  const before = groupings.get(records);
  const groups: Map<Spoke | null, readonly DnsRecord[]> = Map.groupBy(
    records,
    (record) => spokeOfRecord(tables, network, record),
  );
  for (const [spoke, group] of groups) {
    const known = before?.get(spoke);
    if (known?.length === group.length && known.every((one, at) => one === group[at])) {
      groups.set(spoke, known);
    }
  }
  groupings.set(records, groups);
  return groups;
}

function spokeOfRecord(tables: Tables, network: Network, record: DnsRecord): Spoke | null {
  const end = RecordIndex.of(network).endOf(record) ?? record;
  const spokes = new Set(
    end.to.map((target) =>
      isAddressTarget(target)
        ? spokeOfAddress(tables, network, target)
        : spokeNamedBy(tables, network, end)
    ),
  );
  spokes.delete(undefined);
  return spokes.size > 1 ? null : [...spokes][0];
}

/** The spoke that has an endpoint with this address, or that routes it. */
function spokeOfAddress(tables: Tables, network: Network, address: string): Spoke {
  const ip = address.includes(":") ? ipv4AddressOf(network, IpAddress.parse(address)) : address;
  if (!ip) return undefined;
  return tables.networkIndex(network.id).byIp.get(ipv4Number(`${ip}`))?.spoke ??
    spokeOfEnd(tables, { kind: "subnet", prefix: `${ip}/32` });
}
