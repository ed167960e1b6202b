import { type Id, messageOf } from "../../base/mod.ts";
import { checkPairs, type NetworkToCheck, type PeerToCheck } from "../../kernel/mod.ts";
import type {
  CheckOrder,
  CheckReport,
  ProjectedNetwork,
  Projection,
  ReportedRefusal,
} from "../../model/mod.ts";
import {
  BY_NODE,
  farAddressOf,
  hostsOf,
  isBefore,
  isBlockedInSite,
  type Reach,
  reachIn,
  underlayMtuBytesFor,
} from "../../protocol/mod.ts";
import { refusalOf } from "../counters/mod.ts";
import { checkFarPeers, type FarCheckPorts } from "./far_checks.ts";

/** Ports of a check of this host's peers. */
export interface PairCheckPorts extends FarCheckPorts {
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
  if (isBlockedInSite(network)) {
    return {
      ...report,
      ...nothing,
      problem: "the network must be encrypted again after a restore",
    };
  }
  if (isBefore(network.switchover?.step, "test")) {
    return {
      ...report,
      ...nothing,
      problem: "the network is becoming encrypted, and has no keys yet",
    };
  }
  const { countFrames, sendsBurst, maxWays } = order;
  const near = { ...networkToCheck(order, projection, network), countFrames, sendsBurst, maxWays };
  const far = farNetworkToCheck(order, projection, network);
  const encapsulation = { vtepAddress: near.self.vtepAddress, encrypted: near.encryption !== null };
  const neededMtuBytes = underlayMtuBytesFor(near.mtuBytes, encapsulation);
  const problems: string[] = [];
  const orElse = <T>(fallback: T) => (error: unknown): T => {
    problems.push(messageOf(error).slice(0, 1024));
    return fallback;
  };
  const between = projection.sites ?? { mtuBytes: 0 };
  const checkingFar = far &&
    checkFarPeers(ports, { ...far, countFrames, sendsBurst, maxWays }, { checkId, between }).catch(
      orElse([]),
    );
  const { peers, refused } = far !== null && near.peers.length === 0
    ? nothing
    : await checkNearPeers(ports, network, near, checkId).catch(orElse(nothing));
  const found = { ...report, neededMtuBytes, peers, refused };
  if (checkingFar === null) return { ...found, problem: problems[0] ?? null };
  const nearEndMs = ports.clock.monotonicMs();
  const all = [...peers, ...await checkingFar];
  const farExtraMs = Math.round(ports.clock.monotonicMs() - nearEndMs);
  return { ...found, peers: all, farExtraMs, problem: problems[0] ?? null };
}

async function checkNearPeers(
  ports: PairCheckPorts,
  network: ProjectedNetwork,
  wanted: NetworkToCheck,
  checkId: Id,
): Promise<Pick<CheckReport, "peers" | "refused">> {
  // With an older count, a fault that is over would be named as the cause of a new one.
  const before = wanted.encryption === null ? null : await ports.countGuarded(network);
  const { peers, refused } = await checkPairs(ports, wanted, checkId);
  const isWell = peers.every(({ answered }) => answered.small === "all");
  const guard = isWell || before === null
    ? []
    : guardDrops(before, await ports.countGuarded(network));
  const counted = [...refused].map(([name, packets]) => refusalOf(name, packets));
  return { peers, refused: [...counted, ...guard] };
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

/** The peers of this site that an order names, and what is needed to reach them. */
export function networkToCheck(
  { nodeIds }: CheckOrder,
  projection: Projection,
  network: ProjectedNetwork,
): NetworkToCheck {
  const { node } = projection;
  const isMeant = (peer: Id): boolean =>
    nodeIds === null || nodeIds.includes(node.id) || nodeIds.includes(peer);
  const peers = peersOn("near", projection, network).filter(({ nodeId }) => isMeant(nodeId));
  return toCheck(network, { nodeId: node.id, vtepAddress: node.vtepAddress }, peers);
}

/** The same for the peers of other sites; null when the order names none that this host can reach. */
export function farNetworkToCheck(
  { farPeers }: CheckOrder,
  projection: Projection,
  network: ProjectedNetwork,
): NetworkToCheck | null {
  if (farPeers === undefined) return null;
  const { node, transit } = projection;
  const meant = new Set(farPeers);
  const peers = peersOn("far", projection, network).filter(({ nodeId }) => meant.has(nodeId));
  if (peers.length === 0) return null;
  const encryption = network.encryption ?? transit?.encryption ?? null;
  const self = { nodeId: node.id, vtepAddress: farAddressOf(node.index) };
  return toCheck({ ...network, encryption }, self, peers);
}

function peersOn(
  side: Reach["side"],
  projection: Projection,
  { endpoints }: ProjectedNetwork,
): readonly PeerToCheck[] {
  const reachOf = reachIn(projection);
  return hostsOf(endpoints).flatMap((host): PeerToCheck[] => {
    const [{ nodeId }, reach] = [host, reachOf(host)];
    if (nodeId === projection.node.id || reach?.side !== side) return [];
    const macs = BY_NODE.of(endpoints, nodeId).map(({ mac }) => mac);
    return [{ nodeId, vtepAddress: reach.address, macs }];
  });
}

function toCheck(
  { id, name, mtuBytes, switchover, encryption, endpoints }: ProjectedNetwork,
  self: NetworkToCheck["self"],
  peers: readonly PeerToCheck[],
): NetworkToCheck {
  return {
    id,
    name,
    mtuBytes,
    self,
    ...(isBefore(switchover?.step, "return") && { byDetour: true }),
    hosts: hostsOf(endpoints).length,
    peers,
    encryption: encryption === null ? null : {
      slot: encryption.slot,
      epochs: encryption.epochs.map(({ epoch }) => epoch),
      indexes: new Map(encryption.holders.map(({ nodeId, index }) => [nodeId, index])),
    },
  };
}
