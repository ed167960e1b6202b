/** The IPsec half of the desired state: each peer belongs to the host's own IPsec, to that of its far side, or to neither. */
import { decodeBase64url, findOrdered, type Id, SecretBytes } from "../../base/mod.ts";
import { cipherOfPair } from "../../lib/esp/mod.ts";
import type {
  InstalledEpochs,
  ProjectedEncryption,
  ProjectedHolder,
  Projection,
} from "../../model/mod.ts";
import {
  carrierMtuBytes,
  farAddressOf,
  hostsOf,
  ingressPeersOf,
  needsSealedTunnel,
  type Reach,
  type ReachOf,
  receivedFrom,
  siteHostsById,
  TRANSIT_NAME,
  usesTransit,
} from "../../protocol/mod.ts";
import type {
  DesiredEncryption,
  DesiredEpoch,
  DesiredHost,
  DesiredPeer,
  DesiredRetained,
  IpsecNetwork,
} from "../ipsec/mod.ts";
import type { Desired, DesiredFar } from "../round/mod.ts";

/** What {@linkcode buildIpsec} contributes. */
export interface BuiltIpsec
  extends Pick<Desired, "host" | "retained" | "transit" | "heldTransit" | "far"> {
  /** By encrypted network, with the peers of this site. */
  readonly encryptions: ReadonlyMap<Id, DesiredEncryption>;
}

type Sides<Value> = Readonly<Record<Reach["side"], Value>>;

/** Divides the holders of all keys between the two sides. Pure. */
export function buildIpsec(projection: Projection, reachOf: ReachOf): BuiltIpsec {
  const { node, clusterId, incarnation, transit, ingress } = projection;
  const installed = new Map(projection.installed.map((one) => [one.networkId, one.members]));
  const divide = (id: Id, encryption: ProjectedEncryption): Sides<DesiredEncryption> =>
    divideEncryption(node.id, encryption, installed.get(id) ?? [], reachOf);
  const host: DesiredHost = {
    clusterId,
    incarnation,
    nodeId: node.id,
    index: node.index,
    vtepAddress: node.vtepAddress,
    bootPublicKey: node.bootKey === null ? null : decodeBase64url(node.bootKey),
  };
  const encryptions = new Map<Id, DesiredEncryption>();
  const farNetworks: IpsecNetwork[] = [];
  for (const { id, name, port, encryption } of projection.networks) {
    if (encryption === null) continue;
    const { near, far } = divide(id, encryption);
    encryptions.set(id, near);
    if (far.peers.length > 0) farNetworks.push(guarded({ id, name, port }, far));
  }
  let ofTransit: Pick<Desired, "transit" | "heldTransit"> = {};
  if (transit !== undefined) {
    const { near, far } = divide(transit.id, transit.encryption);
    const named = { id: transit.id, name: TRANSIT_NAME, port: transit.port };
    const tunnelPeers = ingressPeersOf(projection);
    const users = new Set([...tunnelPeers, ...plainPeersOf(projection)]);
    farNetworks.push(guarded(named, withUsers(far, users)));
    ofTransit = {
      heldTransit: guarded(named, { ...near, peers: [] }),
      ...(ingress.some(needsSealedTunnel) &&
        { transit: guarded(named, withUsers(near, tunnelPeers)) }),
    };
  }
  const retained = projection.retained.map((one) => ({ one, peers: bySide(one.peers, reachOf) }));
  const retainedAt = (side: Reach["side"]): readonly DesiredRetained[] =>
    retained.map(({ one, peers }) => ({ ...one, peers: peers[side] }));
  const far = buildFar(projection, reachOf, {
    host: { ...host, vtepAddress: farAddressOf(node.index), side: "far" },
    networks: farNetworks.sort((a, b) => a.id < b.id ? -1 : 1),
    retained: retainedAt("far").filter(({ peers }) => peers.length > 0),
  });
  return { host, encryptions, retained: retainedAt("near"), ...ofTransit, ...(far && { far }) };
}

/**
 * The far side stays while no network uses it. SAs cannot be installed twice, so each return of a workload would
 * otherwise cost a rotation.
 */
function buildFar(
  { sites, node, copiesDscp }: Projection,
  reachOf: ReachOf,
  ipsec: Omit<DesiredFar, "mtuBytes" | "hasIpv6" | "isRelay">,
): DesiredFar | null {
  const own = sites && siteHostsById(sites).get(node.id);
  if (!sites || !own || !sites.hosts.some((one) => reachOf(one)?.side === "far")) return null;
  return {
    ...ipsec,
    mtuBytes: carrierMtuBytes(sites),
    ...(sites.hasIpv6 === true && { hasIpv6: true }),
    ...(copiesDscp && { copiesDscp }),
    isRelay: own.isRelay,
  };
}

/** The members with which this host has a plain network in common. */
function plainPeersOf({ networks }: Projection): readonly Id[] {
  return networks.filter(usesTransit)
    .flatMap(({ endpoints }) => hostsOf(endpoints).map(({ nodeId }) => nodeId));
}

/** Every member holds the transit keys. The others count as having left: they get no new SAs, and keep those they have. */
function withUsers(encryption: DesiredEncryption, users: ReadonlySet<Id>): DesiredEncryption {
  const peers = encryption.peers.map((peer): DesiredPeer =>
    users.has(peer.nodeId) ? peer : { ...peer, state: "left", receives: null }
  );
  return { ...encryption, peers };
}

/** No operator can allow these without the second guard. */
function guarded(
  named: Pick<IpsecNetwork, "id" | "name" | "port">,
  encryption: DesiredEncryption,
): IpsecNetwork {
  return { ...named, encryption, mayBeUnguarded: false };
}

function divideEncryption(
  here: Id,
  { slot, epochs, holders, upTo, borrowed = [] }: ProjectedEncryption,
  members: readonly InstalledEpochs[],
  reachOf: ReachOf,
): Sides<DesiredEncryption> {
  const reports = new Map<Id, InstalledEpochs>();
  for (const member of members) reports.set(member.nodeId, member);
  const own = findOrdered(holders, ({ nodeId }) => nodeId, here) ?? null;
  const loans = new Map(borrowed.map((one) => [one.nodeId, one]));
  const peers: Sides<DesiredPeer[]> = { near: [], far: [] };
  for (const holder of holders) {
    const reach = holder.nodeId === here ? null : reachOf(holder);
    if (reach === null) continue;
    const [report, loan] = [reports.get(holder.nodeId) ?? null, loans.get(holder.nodeId)];
    // This host's last change may be a new underlay address, which no far SA has in it. So an older report counts as
    // none, and the SA in use stays in use. After any other change there is no such SA.
    const isOutdated = reach.side === "far" && (report?.upTo ?? 0) < (own?.revision ?? 0);
    const peer = buildPeer(holder, reach, isOutdated ? null : report, own);
    if (loan === undefined && holder.chacha === undefined) {
      peers[reach.side].push(peer);
      continue;
    }
    const chachaEpochs = [
      ...loan?.cipher === "chacha20-poly1305" ? [loan.epoch] : [],
      ...epochs.map(({ epoch }) => epoch).filter((epoch) =>
        cipherOfPair(own?.chacha, holder.chacha, epoch) === "chacha20-poly1305"
      ),
    ];
    peers[reach.side].push({
      ...peer,
      ...(loan && { borrowed: buildEpoch(loan) }),
      ...(chachaEpochs.length > 0 && { chachaEpochs }),
    });
  }
  const common = { slot, epochs: epochs.map(buildEpoch), upTo };
  return { near: { ...common, peers: peers.near }, far: { ...common, peers: peers.far } };
}

function buildEpoch({ epoch, secret }: ProjectedEncryption["epochs"][number]): DesiredEpoch {
  return { epoch, secret: new SecretBytes(decodeBase64url(secret)) };
}

/** Far peers get their far addresses. A peer that cannot be reached is on neither side. */
function bySide<Peer extends Pick<DesiredPeer, "nodeId" | "vtepAddress">>(
  peers: readonly Peer[],
  reachOf: ReachOf,
): Sides<readonly Peer[]> {
  const near: Peer[] = [];
  const far: Peer[] = [];
  for (const peer of peers) {
    const reach = reachOf(peer);
    if (reach?.side === "near") near.push(peer);
    else if (reach !== null) far.push({ ...peer, vtepAddress: reach.address });
  }
  return { near, far };
}

function buildPeer(
  { nodeId, index, bootKey, state, revision }: ProjectedHolder,
  { address: vtepAddress }: Reach,
  report: InstalledEpochs | null,
  own: ProjectedHolder | null,
): DesiredPeer {
  const receives = report === null || own === null ? null : receivedFrom(report, own);
  return { nodeId, index, vtepAddress, bootKey, state, receives, revision };
}
