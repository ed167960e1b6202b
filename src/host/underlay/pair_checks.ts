import { type Id, messageOf } from "../../base/mod.ts";
import {
  checkPairs,
  type CheckPorts,
  type NetworkToCheck,
  type PeerToCheck,
} from "../../kernel/mod.ts";
import type {
  CheckOrder,
  CheckReport,
  ProjectedNetwork,
  Projection,
  ReportedRefusal,
} from "../../model/mod.ts";
import { underlayMtuBytesFor } from "../../protocol/mod.ts";
import { refusalOf } from "../counters/mod.ts";

/** Ports of a check of this host's peers. */
export interface PairCheckPorts extends CheckPorts {
  /** Counts a network's packets that the guard has dropped so far. */
  readonly countGuarded: (network: ProjectedNetwork) => Promise<readonly ReportedRefusal[]>;
}

/** Probes the peers that an order names. If it cannot, the report says why. */
export async function checkAsOrdered(
  ports: PairCheckPorts,
  order: CheckOrder,
  projection: Projection | null,
): Promise<CheckReport> {
  const { networkId, checkId } = order;
  const report = { v: 1, networkId, checkId, problem: null, neededMtuBytes: 0 } as const;
  const nothing = { refused: [], peers: [] };
  const network = projection?.networks.find(({ id }) => id === networkId);
  if (projection === null || network === undefined) {
    return { ...report, ...nothing, problem: "this host is not on the network" };
  }
  const wanted = networkToCheck(order, projection, network);
  const encapsulation = {
    vtepAddress: wanted.self.vtepAddress,
    encrypted: wanted.encryption !== null,
  };
  const neededMtuBytes = underlayMtuBytesFor(wanted.mtuBytes, encapsulation);
  try {
    // With an older count, a fault that is over would be named as the cause of a new one.
    const before = wanted.encryption === null ? null : await ports.countGuarded(network);
    const { peers, refused } = await checkPairs(ports, wanted, checkId);
    const isWell = peers.every(({ answered }) => answered.small === "all");
    const guard = isWell || before === null
      ? []
      : guardDrops(before, await ports.countGuarded(network));
    const counted = [...refused].map(([name, packets]) => refusalOf(name, packets));
    return { ...report, neededMtuBytes, peers, refused: [...counted, ...guard] };
  } catch (error) {
    const problem = messageOf(error);
    return { ...report, neededMtuBytes, ...nothing, problem: problem.slice(0, 1024) };
  }
}

/** A network's packets that the guard has dropped between two counts. */
function guardDrops(
  before: readonly ReportedRefusal[],
  after: readonly ReportedRefusal[],
): readonly ReportedRefusal[] {
  const was = new Map(before.map(({ name, packets }) => [name, packets]));
  return after
    .map((one) => ({ ...one, packets: one.packets - (was.get(one.name) ?? 0) }))
    .filter(({ packets }) => packets > 0);
}

/** The peers that an order names, and what is needed to reach them. */
export function networkToCheck(
  { nodeIds }: CheckOrder,
  { node }: Projection,
  { id, name, mtuBytes, encryption, endpoints }: ProjectedNetwork,
): NetworkToCheck {
  const isMeant = (peer: Id) =>
    peer !== node.id &&
    (nodeIds === null || nodeIds.includes(node.id) || nodeIds.includes(peer));
  const peers = new Map<Id, PeerToCheck & { readonly macs: string[] }>();
  for (const { nodeId, vtepAddress, mac } of endpoints) {
    if (!isMeant(nodeId)) continue;
    const peer = peers.get(nodeId) ?? { nodeId, vtepAddress, macs: [] };
    peers.set(nodeId, peer);
    peer.macs.push(mac);
  }
  return {
    id,
    name,
    mtuBytes,
    self: { nodeId: node.id, vtepAddress: node.vtepAddress },
    hosts: new Set(endpoints.map(({ nodeId }) => nodeId)).size,
    peers: [...peers.values()],
    encryption: encryption === null ? null : {
      slot: encryption.slot,
      epochs: encryption.epochs.map(({ epoch }) => epoch),
      indexes: new Map(encryption.holders.map(({ nodeId, index }) => [nodeId, index])),
    },
  };
}
