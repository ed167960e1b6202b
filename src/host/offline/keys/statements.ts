/** What peers have said of their keys, and how that changes a projection. All pure. */
import { type Id, isObject } from "../../../base/mod.ts";
import { EPOCH_TAGS } from "../../../lib/esp/mod.ts";
import type {
  BorrowedEpoch,
  InstalledEpochs,
  InstalledNetwork,
  ProjectedEncryption,
  Projection,
} from "../../../model/mod.ts";
import {
  type EpochByNetwork,
  type EpochsByNetwork,
  isBootKey,
  isEpochByNetwork,
  isEpochsByNetwork,
  isSecretByNetwork,
  type KeyMessage,
  type SecretByNetwork,
} from "./message.ts";
import {
  encryptionIn,
  type ExchangePeer,
  exchangePeersOf,
  holderIn,
  type SharedNetwork,
} from "./peers.ts";

/** What a peer has said in answer to a challenge. It overrides the projection until that says the same. */
export interface Statement {
  /** The peer's boot key. */
  readonly bootKey: string;
  /** Its key in the projection when this host drew the challenge. So that one is not the newer of the two. */
  readonly projectedKey: string | null;
  /** The boot key of this host for which `receives` holds. */
  readonly ownKey: string;
  /** All epochs that the peer has said to receive under these two keys. They only grow, so a late message undoes nothing. */
  readonly receives: EpochsByNetwork;
  /** True until the peer has sent a message for `ownKey`. Before that, it is not known whether the peer needs a loan. */
  readonly isOneSided?: boolean;
  /** The peer's newest epochs when these two keys met, where this host had newer ones. Absent: none. */
  readonly behind?: EpochByNetwork;
  /**
   * The static loan secrets that the peer named in its last request for a loan; null if it named none. It accompanies `behind`, except
   * in a statement that a program before 0.9.0 has stored.
   */
  readonly seedId?: Id | null;
  /** The same for its loan chains, which no program before 0.10.0 has stored. */
  readonly chainId?: Id | null;
  /** What the peer has lent for these two keys. Absent: nothing. */
  readonly borrowed?: SecretByNetwork;
}

/** By peer. */
export type Statements = ReadonlyMap<Id, Statement>;

/** The boot key of this host: the present one, and the one in the projection. */
export interface OwnKeys {
  readonly present: string;
  readonly projected: string | null;
}

/** Whether a value from a file is one. */
export function isStatement(value: unknown): value is Statement {
  return isObject(value) && isBootKey(value.bootKey) && isBootKey(value.ownKey) &&
    (value.projectedKey === null || typeof value.projectedKey === "string") &&
    isEpochsByNetwork(value.receives) &&
    (value.behind === undefined || isEpochByNetwork(value.behind)) &&
    [value.seedId, value.chainId].every((id) => typeof (id ?? "") === "string") &&
    (value.borrowed === undefined || isSecretByNetwork(value.borrowed));
}

/** The statement of a peer after a fresh message. */
export function withMessage(
  before: Statement | undefined,
  { bootKey, peerKey, receives: said }: KeyMessage,
  { projectedKey, shared }: ExchangePeer,
  ownKey: string,
): Statement {
  const same = before?.bootKey === bootKey && before.ownKey === ownKey ? before : undefined;
  const known = same?.receives ?? {};
  const added = peerKey === ownKey ? said : {};
  const receives = shared.map(({ id }) => [id, union(known[id], added[id])] as const);
  const { isOneSided = same === undefined, ...kept } = same ?? {};
  return {
    ...kept,
    ...(isOneSided && peerKey !== ownKey && { isOneSided }),
    bootKey,
    projectedKey,
    ownKey,
    receives: Object.fromEntries(receives),
  };
}

/** Whether the leader has named a third key since the statement. Only the peer knows which of the two is the newer. */
export function isInDoubt(statement: Statement, projectedKey: string | null): boolean {
  return ![null, statement.projectedKey, statement.bootKey].includes(projectedKey);
}

/** The epochs that a peer is known to receive from this host, by its own word or by the leader's. */
export function knownEpochs(
  peer: ExchangePeer,
  { id, reported }: SharedNetwork,
  statement: Statement | undefined,
  own: OwnKeys,
): readonly number[] {
  const said = statement?.ownKey === own.present ? statement.receives[id] : [];
  return union(said, hasBothKeys(peer.projectedKey, statement, own) ? reported : []);
}

/** The epoch that a peer has lent, until the leader names it or a later one. */
export function borrowedOn(
  { id, epochs: [newest = 0] }: SharedNetwork,
  statement: Statement | undefined,
  ownKey: string,
): SecretByNetwork[Id] | undefined {
  const loan = statement?.ownKey === ownKey ? statement.borrowed?.[id] : undefined;
  return loan !== undefined && loan.epoch > newest ? loan : undefined;
}

/** Whether the leader has reports of the peer for this host's present key, on all networks of the two. */
export function isReported({ shared }: ExchangePeer, own: OwnKeys): boolean {
  return own.projected === own.present && shared.every(({ reported }) => reported.length > 0);
}

/**
 * The projection with the keys and epochs that the peers have named: what the kernel should have. Its digest stays. Without
 * statements it is the same object.
 */
export function withStatements(
  projection: Projection,
  all: Statements,
  ownKey: string,
): Projection {
  if (all.size === 0) return projection;
  const peers = exchangePeersOf(projection);
  const statements = new Map([...all].filter(([id]) => peers.has(id)));
  if (statements.size === 0) return projection;
  const { node, networks, transit, sites } = projection;
  const own = { present: ownKey, projected: node.bootKey };
  const withKey = <Host extends { readonly nodeId: Id }>(host: Host): Host => {
    const statement = statements.get(host.nodeId);
    return statement === undefined ? host : { ...host, bootKey: statement.bootKey };
  };
  const loans = loansOf(peers, statements, ownKey);
  const amend = (id: Id, encryption: ProjectedEncryption): ProjectedEncryption => {
    const borrowed = loans.get(id);
    return {
      ...encryption,
      holders: encryption.holders.map(withKey),
      ...(borrowed && { borrowed }),
    };
  };
  return {
    ...projection,
    node: { ...node, bootKey: ownKey },
    networks: networks.map((one) => ({
      ...one,
      encryption: one.encryption && amend(one.id, one.encryption),
    })),
    ...(transit && { transit: { ...transit, encryption: amend(transit.id, transit.encryption) } }),
    ...(sites && { sites: { ...sites, hosts: sites.hosts.map(withKey) } }),
    installed: amendReports(projection, peers, statements, own),
  };
}

/** By network. */
function loansOf(
  peers: ReadonlyMap<Id, ExchangePeer>,
  statements: Statements,
  ownKey: string,
): ReadonlyMap<Id, readonly BorrowedEpoch[]> {
  const loans = new Map<Id, BorrowedEpoch[]>();
  for (const [nodeId, statement] of statements) {
    for (const network of peers.get(nodeId)?.shared ?? []) {
      const loan = borrowedOn(network, statement, ownKey);
      if (loan === undefined) continue;
      const all = loans.get(network.id) ?? [];
      all.push({ ...loan, nodeId });
      loans.set(network.id, all);
    }
  }
  return loans;
}

/** A peer of which nothing is known gets no entry: then the epoch that is in use stays in use. */
function amendReports(
  projection: Projection,
  peers: ReadonlyMap<Id, ExchangePeer>,
  statements: Statements,
  own: OwnKeys,
): readonly InstalledNetwork[] {
  const byNetwork = new Map<Id, InstalledEpochs[]>();
  // Reports to the leader are about the committed key.
  for (const { networkId, members } of own.projected === own.present ? projection.installed : []) {
    byNetwork.set(networkId, members.filter(({ nodeId }) => !statements.has(nodeId)));
  }
  for (const [nodeId, statement] of statements) {
    const peer = peers.get(nodeId);
    if (peer === undefined) continue;
    for (const network of peer.shared) {
      const epochs = knownEpochs(peer, network, statement, own);
      if (epochs.length === 0) continue;
      const encryption = encryptionIn(projection, network.id);
      const upTo = (encryption && holderIn(encryption, projection.node.id))?.revision ?? 0;
      const members = byNetwork.get(network.id) ?? [];
      members.push({ nodeId, epochs, upTo });
      byNetwork.set(network.id, members);
    }
  }
  return [...byNetwork].sort(([one], [other]) => one < other ? -1 : 1).map((
    [networkId, members],
  ) => ({ networkId, members: members.sort((one, other) => one.nodeId < other.nodeId ? -1 : 1) }));
}

function hasBothKeys(
  projectedKey: string | null,
  statement: Statement | undefined,
  own: OwnKeys,
): boolean {
  return own.projected === own.present && (statement?.bootKey ?? projectedKey) === projectedKey;
}

/** Ascending. More than the newest few cannot be live. */
function union(one: readonly number[] = [], other: readonly number[] = []): readonly number[] {
  return [...new Set([...one, ...other])].sort((a, b) => a - b).slice(-EPOCH_TAGS);
}
