import type { Id } from "../../base/mod.ts";
import type { WireGuardPeer } from "../../lib/wireguard/mod.ts";

/** The last reading of a peer. The kernel forgets it with the peer, just when someone asks whether a lost phone was used. */
export type LastUse = Pick<WireGuardPeer, "publicKey" | "receivedBytes" | "sentBytes"> & {
  readonly lastHandshakeMs: number;
};

/** What to remember of a peer, or undefined if it has never connected. */
export function lastUseOf(peer: WireGuardPeer | undefined): LastUse | undefined {
  if (peer === undefined || peer.lastHandshakeMs === null) return undefined;
  const { publicKey, lastHandshakeMs, receivedBytes, sentBytes } = peer;
  return { publicKey, lastHandshakeMs, receivedBytes, sentBytes };
}

/** The intact records of a file. They decide nothing about access, so a damaged one is dropped. */
export function readLastUses(saved: Readonly<Record<Id, LastUse>> | undefined): [Id, LastUse][] {
  return Object.entries(saved ?? {}).filter(([, use]) =>
    [use?.lastHandshakeMs, use?.receivedBytes, use?.sentBytes].every(Number.isFinite)
  );
}
