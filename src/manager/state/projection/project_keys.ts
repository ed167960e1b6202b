import {
  cutList,
  type Id,
  type LiveList,
  makePiece,
  namePieces,
  parseSocketAddress,
  type Piece,
  present,
} from "../../../base/mod.ts";
import type {
  BootKey,
  InstalledEpochs,
  KeyHolder,
  NetworkKeys,
  Node,
  ProjectedEncryption,
  ProjectedHolder,
  RetainedNetwork,
} from "../../../model/mod.ts";
import { DEFAULT_SETTINGS, knowEachOther } from "../../../protocol/mod.ts";
import { exchangesKeys, holderOf } from "../keys/holders.ts";
import type { Tables } from "../tables.ts";
import type { NodeSources } from "./scoped_lists.ts";

/** What only the leader knows: the epochs that nodes have reported. */
export interface InstalledSource {
  /**
   * Reports of the nodes that have an endpoint on the network, in one {@linkcode InstalledForm}. A node that has not
   * reported to this leader is left out: what it can receive is unknown, which is not the same as nothing.
   *
   * @param known for a host of a spoke, which gets only the reports of these holders about each other
   */
  installed(networkId: Id, known?: KnownHolders): Piece | null;
}

/** The holders of a network's keys that a host gets. */
export interface KnownHolders {
  readonly networkId: Id;
  /** In the order in which they are sent. */
  holders(): readonly KeyHolder[];
  /** The highest revision of one of them. */
  readonly upTo: number;
}

/** How reports are sent: with an item for each member, which hosts of all releases read, or by `packInstalled`. */
export type InstalledForm = "listed" | "packed";

/** A source without reports. */
export const NOTHING_INSTALLED: InstalledSource = { installed: () => null };

/** The node's boot key, or null when it is of a different incarnation. */
export function usableBootKey(tables: Tables, { bootKey }: Node): BootKey | null {
  return bootKey?.incarnation === tables.requireCluster().incarnation ? bootKey : null;
}

/** UDP port of an encrypted network. */
export function encryptedPort(tables: Tables, { slot }: NetworkKeys): number {
  return tables.requireCluster().settings.encryptedVxlanPortBase + slot;
}

/** A field of a projection, and the pieces that it names. */
export interface Pieced {
  readonly value: object;
  readonly pieces: readonly Piece[];
}

/** Which secrets a host gets beside those of the epochs. */
export interface SecretOptions {
  /** Whether the newest epoch has its loan secret. Only for a host for which `loanChainFor` has an id. */
  readonly hasLoanSecret?: boolean;
}

/** A {@linkcode ProjectedEncryption}. It has the secrets, so it is only for attached holders. */
export function projectEncryption(
  tables: Tables,
  networkId: Id,
  keys: NetworkKeys,
  parts: readonly LiveList<KeyHolder>[],
  options: SecretOptions,
): Pieced & { readonly known: KnownHolders } {
  const pieces = parts.flatMap((part) => part.pieces);
  const upTo = Math.max(...parts.map((part) => part.highestRank));
  const value = {
    slot: keys.slot,
    epochs: projectEpochs(tables, networkId, keys, options),
    holders: namePieces(pieces),
    upTo,
  };
  const holders = () => parts.flatMap((part) => part.sources);
  return { value, pieces, known: { networkId, holders, upTo } };
}

/** The holders of some keys as their peers see them. The rank of each is its revision. */
export function holderSources(
  tables: Tables,
  keysOf: () => NetworkKeys | null,
): NodeSources<KeyHolder> {
  return {
    ofNode: ({ id }) => {
      const keys = keysOf();
      const holder = keys && holderOf(keys, id);
      return holder === null ? [] : [holder];
    },
    idOf: ({ nodeId }) => nodeId,
    stampOf: (holder) => nodeOf(tables, holder),
    context: () => tables.cluster,
    show: (holder) => projectHolder(tables, holder),
    rankOf: (holder) => revisionOf(tables, holder),
  };
}

/** Revision of a holder's last change that its peers' SAs depend on. */
export function revisionOf(tables: Tables, holder: KeyHolder): number {
  const node = nodeOf(tables, holder);
  return Math.max(holder.since, node.underlayRevision, usableBootKey(tables, node)?.revision ?? 0);
}

function projectEpochs(
  tables: Tables,
  networkId: Id,
  { epochs }: NetworkKeys,
  { hasLoanSecret = false }: SecretOptions,
): ProjectedEncryption["epochs"] {
  const secrets = tables.keys.secretsOf(networkId);
  const value = hasLoanSecret ? tables.keys.loans.values.get(networkId) : undefined;
  return epochs.map(({ epoch }) => ({
    epoch,
    secret: present(secrets.get(epoch), "The secret of an epoch"),
    ...(value?.epoch === epoch && { loanSecret: value.secret }),
  }));
}

/** The networks that a node has left, as it still sees them: ordered by id, without secrets. */
export function projectRetained(tables: Tables, nodeId: Id): RetainedNetwork[] {
  const retained: RetainedNetwork[] = [];
  const spoke = tables.spokeOfNode(nodeId);
  for (const networkId of [...tables.keys.heldBy(nodeId)].sort()) {
    const network = present(tables.networks.get(networkId), "The network of a holder");
    const keys = present(network.keys, "The keys of a network that has holders");
    const leftAtEpoch = holderOf(keys, nodeId)?.leftAtEpoch ?? null;
    if (leftAtEpoch === null) continue;
    const peers = keys.holders.filter((holder) =>
      holder.nodeId !== nodeId && knowEachOther(spoke, tables.spokeOfNode(holder.nodeId))
    );
    retained.push({
      id: networkId,
      slot: keys.slot,
      port: encryptedPort(tables, keys),
      epochs: keys.epochs.map(({ epoch }) => epoch).filter((epoch) => epoch <= leftAtEpoch),
      peers: peers.map((holder) => {
        const { index, facts } = nodeOf(tables, holder);
        return { nodeId: holder.nodeId, index, vtepAddress: facts.vtepAddress };
      }),
    });
  }
  return retained;
}

/** A holder as its peers see it. */
function projectHolder(tables: Tables, holder: KeyHolder): ProjectedHolder {
  const node = nodeOf(tables, holder);
  const bootKey = usableBootKey(tables, node);
  return {
    nodeId: node.id,
    index: node.index,
    vtepAddress: node.facts.vtepAddress,
    bootKey: bootKey?.publicKey ?? null,
    revision: revisionOf(tables, holder),
    state: holder.leftAtEpoch === null ? "attached" : "left",
    ...exchangeOf(tables, node),
    ...(holder.chacha && { chacha: holder.chacha }),
  };
}

/** The key before the newest is left out: it may have been on a disk before autolock. */
export function exchangeOf(
  tables: Tables,
  { facts, certificates: [newest] }: Node,
): Pick<ProjectedHolder, "nodeKey" | "controlPort"> {
  const isOff = tables.requireCluster().settings.workAlone === "off";
  if (isOff || newest === undefined || !exchangesKeys(facts)) return {};
  const { port } = parseSocketAddress(facts.controlAddress);
  return {
    nodeKey: newest.spkiHash,
    ...(port !== DEFAULT_SETTINGS.controlPort && { controlPort: port }),
  };
}

function nodeOf(tables: Tables, { nodeId }: KeyHolder): Node {
  return present(tables.nodes.get(nodeId), "The node of a holder");
}

/** A list with one {@linkcode InstalledNetwork}, whose members have reported this. They are ordered by node. */
export function cutInstalled(networkId: Id, installed: readonly InstalledEpochs[]): Piece {
  const members = cutList(installed, ({ nodeId }) => nodeId);
  return makePiece([{ networkId, members: namePieces(members) }], members);
}
