/** The hosts with which this one may exchange keys, as a projection has them. All pure. */
import { findOrdered, type Id } from "../../../base/mod.ts";
import type {
  InstalledEpochs,
  ProjectedEncryption,
  ProjectedHolder,
  Projection,
} from "../../../model/mod.ts";
import {
  DEFAULT_SETTINGS,
  ingressPeersOf,
  needsSealedTunnel,
  reachIn,
  receivedFrom,
  TRANSIT_NAME,
  usesTransit,
} from "../../../protocol/mod.ts";
import type { SigningPeer } from "../signed_datagram.ts";
import { signersOf } from "../statement/peers.ts";

/** An encrypted network, or the transit keys. */
export interface ExchangedKeys {
  readonly id: Id;
  readonly name: string;
  readonly encryption: ProjectedEncryption;
  /** The other holders with which this host has SAs of it. */
  readonly peers: readonly ProjectedHolder[];
}

/** A network that this host has in common with a peer. */
export interface SharedNetwork extends Pick<ExchangedKeys, "id" | "name"> {
  /** The live ones, as far as this host knows. */
  readonly epochs: readonly number[];
  /** Those that the peer has reported to the leader, for the two boot keys of the projection. */
  readonly reported: readonly number[];
}

/** A host that takes part in the exchange. */
export interface ExchangePeer extends SigningPeer {
  /** Its boot key in the projection. */
  readonly projectedKey: string | null;
  readonly shared: readonly SharedNetwork[];
}

/** A projection never changes, and a hub's has thousands of peers. */
const exchanged = new WeakMap<Projection, readonly ExchangedKeys[]>();

/** The keys that this host shares with peers that take part in the exchange. Those of other sites are found by their statements. */
export function exchangedKeysOf(projection: Projection): readonly ExchangedKeys[] {
  const keys = exchanged.get(projection) ?? findExchangedKeys(projection);
  exchanged.set(projection, keys);
  return keys;
}

function findExchangedKeys(projection: Projection): readonly ExchangedKeys[] {
  const { networks, transit, ingress, node, sites } = projection;
  const keyed = networks.flatMap(({ id, name, encryption }): ExchangedKeys[] =>
    encryption === null ? [] : [{ id, name, encryption, peers: encryption.holders }]
  );
  if (keyed.length === 0 && transit === undefined) return [];
  const reachOf = reachIn(projection);
  if (transit !== undefined) {
    const { id, encryption } = transit;
    const byTunnel = ingressPeersOf(projection);
    const isSealed = ingress.some(needsSealedTunnel);
    const plain = signersOf({ node, networks: networks.filter(usesTransit) });
    const peers = byTunnel.size + plain.size === 0
      ? []
      : encryption.holders.filter((one) =>
        reachOf(one)?.side === "far"
          ? byTunnel.has(one.nodeId) || plain.has(one.nodeId)
          : byTunnel.has(one.nodeId) && isSealed
      );
    keyed.push({ id, name: TRANSIT_NAME, encryption, peers });
  }
  const signers = sites && signersOf(projection);
  const takesPart = (holder: ProjectedHolder): boolean => {
    const side = reachOf(holder)?.side;
    return holder.nodeId !== node.id && holder.state === "attached" &&
      holder.nodeKey !== undefined &&
      (side === "near" || (side === "far" && signers?.has(holder.nodeId) === true));
  };
  return keyed.map((one) => ({ ...one, peers: one.peers.filter(takesPart) }))
    .filter(({ peers }) => peers.length > 0);
}

/** The peers by node. */
export function exchangePeersOf(projection: Projection): ReadonlyMap<Id, ExchangePeer> {
  const found = new Map<Id, ExchangePeer & { readonly shared: SharedNetwork[] }>();
  const reachOf = reachIn(projection);
  for (const { id, name, encryption, peers } of exchangedKeysOf(projection)) {
    const own = holderIn(encryption, projection.node.id);
    const { members = [] } = projection.installed.find(({ networkId }) => networkId === id) ?? {};
    const reports = new Map<Id, InstalledEpochs>();
    for (const member of members) reports.set(member.nodeId, member);
    const epochs = encryption.epochs.map(({ epoch }) => epoch);
    for (const { nodeId, vtepAddress, controlPort, nodeKey = "", bootKey } of peers) {
      const port = controlPort ?? DEFAULT_SETTINGS.controlPort;
      const isFar = reachOf({ nodeId, vtepAddress })?.side === "far";
      const report = reports.get(nodeId);
      const network = {
        id,
        name,
        epochs,
        reported: report && own ? receivedFrom(report, own) : [],
      };
      const known = found.get(nodeId);
      const shared = [network];
      if (known !== undefined) known.shared.push(network);
      else {found.set(nodeId, {
          nodeId,
          address: vtepAddress,
          port,
          nodeKey,
          isFar,
          projectedKey: bootKey,
          shared,
        });}
    }
  }
  return found;
}

/** The keys of a network, or the transit keys; null: the projection has none with this id. */
export function encryptionIn(
  { networks, transit }: Projection,
  id: Id,
): ProjectedEncryption | null {
  const keyed = transit?.id === id ? transit : findOrdered(networks, (one) => one.id, id);
  return keyed?.encryption ?? null;
}

/** The entry of a node among the holders, or null. */
export function holderIn({ holders }: ProjectedEncryption, id: Id): ProjectedHolder | null {
  return findOrdered(holders, ({ nodeId }) => nodeId, id);
}
