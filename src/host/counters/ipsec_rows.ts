import type { Id } from "../../base/mod.ts";
import type { GuardDrops } from "../../kernel/ipsec/mod.ts";
import { decodeSpi } from "../../lib/esp/mod.ts";
import type { Sa } from "../../lib/netlink/mod.ts";
import type {
  ProjectedEncryption,
  ProjectedHolder,
  ProjectedNetwork,
  Projection,
  ReportedFault,
  ReportedRefusal,
  ReportedTraffic,
} from "../../model/mod.ts";
import { reachIn, type ReachOf, TRANSIT_NAME } from "../../protocol/mod.ts";

/** Maximum number of faulty peers of a network in a report. The host's own status has all peers. */
const MAX_FAULTY = 16;
/** Maximum number of networks in a report: each host sends one every 3 s. */
const MAX_NETWORKS = 256;

const GUARD_MEANINGS = {
  egress:
    "cleartext for an encrypted network was dropped by the guard: the IPsec policies let it " +
    "pass, so a user or another program has changed them",
  ingress: "cleartext for an encrypted network was received and dropped by the guard: it is " +
    "forged, or the other host does not encrypt",
} as const;

/** Traffic between this host and one peer on one network. */
export interface PeerRow {
  readonly networkId: Id;
  readonly networkName: string;
  readonly nodeId: Id;
  sentPackets: number;
  sentBytes: number;
  receivedPackets: number;
  receivedBytes: number;
  /** Packets that were replayed, or too late for the replay window. */
  replays: number;
  /** Packets whose ICV is wrong: changed on the way, or encrypted with a different key. */
  integrityFailures: number;
}

/** The counters of an SA, and what identifies it. */
export type CountedSa = Pick<Sa, "destination" | "spi" | "refused"> & {
  readonly use: Pick<Sa["use"], "packets" | "bytes">;
};

/** What has keys of its own: an encrypted network, or the transit keys. */
export interface Keyed extends Pick<ProjectedNetwork, "id" | "name" | "port"> {
  readonly encryption: ProjectedEncryption;
}

/** All of them that this host is on. Pure. */
export function keyedIn({ networks, transit }: Projection): readonly Keyed[] {
  const encrypted = networks.flatMap(({ id, name, port, encryption }) =>
    encryption === null ? [] : [{ id, name, port, encryption }]
  );
  return transit === undefined ? encrypted : [...encrypted, { ...transit, name: TRANSIT_NAME }];
}

/** Sums the counters of SAs by network and peer. Pure. */
export function peerCounters(projection: Projection, sas: Iterable<CountedSa>): readonly PeerRow[] {
  const rows = new Map<string, PeerRow>();
  const bySlot = new Map<number, Keyed>();
  const reachOf = reachIn(projection);
  for (const network of keyedIn(projection)) {
    const { encryption } = network;
    bySlot.set(encryption.slot, network);
    for (const { nodeId } of encryption.holders) {
      if (nodeId !== projection.node.id) {
        rows.set(`${network.id} ${nodeId}`, newRow(network, nodeId));
      }
    }
  }
  for (const sa of sas) {
    const spi = decodeSpi(sa.spi);
    const network = spi === null ? undefined : bySlot.get(spi.slot);
    if (spi === null || network === undefined) continue;
    const isOut = spi.sender === projection.node.index;
    const peer = isOut
      ? holderAt(network.encryption, sa.destination.toString(), reachOf)
      : network.encryption.holders.find(({ index }) => index === spi.sender);
    const row = rows.get(`${network.id} ${peer?.nodeId}`);
    if (row !== undefined) add(row, sa, isOut ? "sent" : "received");
  }
  return [...rows.values()];
}

/**
 * Sums the rows by network, and lists only peers with faults, so the result is small even with many SAs.
 * Networks with faults come first, then those with the most packets. Pure.
 *
 * @param former at most one row for each network, with the sum of the peers that have left
 */
export function trafficOf(
  rows: Iterable<PeerRow>,
  former: readonly PeerRow[] = [],
): readonly ReportedTraffic[] {
  const totals = new Map<Id, PeerRow & { faulty: ReportedFault[] }>(
    former.map((row) => [row.networkId, { ...row, faulty: [] }]),
  );
  for (const row of rows) {
    const { networkId, nodeId, replays, integrityFailures } = row;
    const total = totals.get(networkId);
    const faulty = total?.faulty ?? [];
    if (replays + integrityFailures > 0) faulty.push({ nodeId, replays, integrityFailures });
    totals.set(networkId, { ...sum(row, total), faulty });
  }
  const worstFirst = (left: ReportedFault, right: ReportedFault) =>
    faultsOf(right) - faultsOf(left);
  return [...totals.values()]
    .sort((left, right) => worstFirst(left, right) || packetsOf(right) - packetsOf(left))
    .slice(0, MAX_NETWORKS)
    .map(({ nodeId: _, faulty, ...total }) => ({
      ...total,
      faulty: faulty.sort(worstFirst).slice(0, MAX_FAULTY),
    }));
}

/** Turns the guard's drops, which are counted by port, into refusals by network. Pure. */
export function guardCounters(
  networks: readonly Pick<ProjectedNetwork, "name" | "port">[],
  dropped: GuardDrops,
): readonly ReportedRefusal[] {
  return networks.flatMap(({ name: networkName, port }) =>
    (["egress", "ingress"] as const).flatMap((side) => {
      const packets = Number(dropped[side].get(port) ?? 0n);
      if (packets === 0) return [];
      return [{ name: `guard-${side}`, networkName, packets, meaning: GUARD_MEANINGS[side] }];
    })
  );
}

function newRow({ id, name }: Keyed, nodeId: Id): PeerRow {
  return {
    networkId: id,
    networkName: name,
    nodeId,
    sentPackets: 0,
    sentBytes: 0,
    receivedPackets: 0,
    receivedBytes: 0,
    replays: 0,
    integrityFailures: 0,
  };
}

function holderAt(
  { holders }: ProjectedEncryption,
  address: string,
  reachOf: ReachOf,
): ProjectedHolder | undefined {
  return holders.find((holder) => reachOf(holder)?.address === address);
}

function add(row: PeerRow, { use, refused }: CountedSa, direction: "sent" | "received"): void {
  row[`${direction}Packets`] += Number(use.packets);
  row[`${direction}Bytes`] += Number(use.bytes);
  row.replays += refused.replayed + refused.late;
  row.integrityFailures += refused.integrity;
}

/** The left row with the counts of both. */
export function sum(left: PeerRow, right: PeerRow | undefined): PeerRow {
  if (right === undefined) return left;
  return {
    ...left,
    sentPackets: left.sentPackets + right.sentPackets,
    sentBytes: left.sentBytes + right.sentBytes,
    receivedPackets: left.receivedPackets + right.receivedPackets,
    receivedBytes: left.receivedBytes + right.receivedBytes,
    replays: left.replays + right.replays,
    integrityFailures: left.integrityFailures + right.integrityFailures,
  };
}

function packetsOf({ sentPackets, receivedPackets }: PeerRow): number {
  return sentPackets + receivedPackets;
}

function faultsOf({ replays, integrityFailures }: ReportedFault): number {
  return replays + integrityFailures;
}
