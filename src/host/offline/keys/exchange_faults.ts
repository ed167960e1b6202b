import type { KnownFault, Projection } from "../../../model/mod.ts";
import { hostsOf, reachIn, TRANSIT_NAME } from "../../../protocol/mod.ts";
import type { ClosedPair } from "./key_exchange.ts";

const FAR = "Only a leader can distribute its new key to other sites, unless their hosts are " +
  "reachable on this LAN or at a public address.";

const WORDS: Readonly<Record<ClosedPair["reason"], (peer: ClosedPair["peer"]) => string>> = {
  "silent": ({ address, port }) =>
    `${address} is not responding. Check that its agent is running and that UDP port ` +
    `${port} is open on both hosts.`,
  "no-sas": ({ address }) => `${address} is reachable, but has not set up this network.`,
  "no-common-epoch": ({ address }) =>
    `${address} has no epoch in common with this host, because one of them missed a key ` +
    "rotation. Reboot either host. Both must run version 0.5.0 or later. If one has gone back " +
    "to 0.9.0, upgrade it first, or connect both to a leader.",
  "set-back": ({ address }) =>
    `${address} knows of keys that this host has forgotten. If this machine was rolled ` +
    "back to a snapshot, reboot it.",
};

function unrecognized({ address }: ClosedPair["peer"]): string {
  return `${address} responds with a key that this host does not recognize, probably because it ` +
    "has renewed its certificate several times. Connect this host to a leader, or " +
    "upgrade that host if it runs a version before 0.8.0.";
}

/**
 * A fault for each network on which a host without a leader lacks keys, with the first reason. Pure.
 *
 * @param peers those that take part in the exchange
 * @param isKeyCommitted whether the projection has this host's boot key
 */
export function exchangeFaults(
  projection: Projection,
  closed: readonly ClosedPair[],
  { peers, isKeyCommitted, isUnrecognized }: {
    readonly peers: Pick<ReadonlyMap<string, unknown>, "has">;
    readonly isKeyCommitted: boolean;
    readonly isUnrecognized?: (peer: ClosedPair["peer"]) => boolean;
  },
): readonly KnownFault[] {
  const reasons = new Map<string, string>();
  for (const { network, peer, reason } of closed) {
    if (reasons.has(network) || peer.isFar) continue;
    const isStranger = reason === "silent" && isUnrecognized?.(peer);
    reasons.set(network, isStranger ? unrecognized(peer) : WORDS[reason](peer));
  }
  const closedFar = new Map(closed.map((one) => [`${one.peer.nodeId} ${one.network}`, one]));
  const reachOf = reachIn(projection);
  for (const { name, encryption, endpoints } of isKeyCommitted ? [] : projection.networks) {
    for (const host of hostsOf(endpoints)) {
      if (reasons.has(name) || host.nodeId === projection.node.id) continue;
      if (reachOf(host)?.side === "far") {
        const pair = closedFar.get(
          `${host.nodeId} ${encryption === null ? TRANSIT_NAME : name}`,
        );
        if (pair === undefined && peers.has(host.nodeId)) continue;
        reasons.set(name, pair && pair.reason !== "silent" ? WORDS[pair.reason](pair.peer) : FAR);
      } else if (encryption !== null && !peers.has(host.nodeId)) {
        reasons.set(
          name,
          `Only a leader can send its new key to ${host.vtepAddress}, whose agent is older.`,
        );
      }
    }
  }
  return [...reasons].sort().map(([subject, reason]) => ({
    code: "keys-wait",
    subject,
    arguments: { reason },
  }));
}
