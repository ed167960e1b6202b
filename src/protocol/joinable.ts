import { jsonDigest } from "../base/mod.ts";
import type { JoinableNetwork, Network } from "../model/mod.ts";
import { isEncryptedNetwork, type WithKeys } from "./switchover/steps.ts";

/** A network as it is in the list of those that a node may join. */
export function joinableOf(
  {
    id,
    name,
    subnet,
    addedSubnets,
    subnet6,
    ipRange,
    compose,
    mtuBytes,
    internal,
    shareLabels,
    keys,
    switchover,
  }:
    & Pick<Network, Exclude<keyof JoinableNetwork, "encrypted">>
    & WithKeys,
): JoinableNetwork {
  return {
    id,
    name,
    subnet,
    ...(addedSubnets && { addedSubnets }),
    ...(subnet6 !== undefined && { subnet6 }),
    ...(ipRange !== undefined && { ipRange }),
    ...(compose !== undefined && { compose }),
    ...(mtuBytes !== null && { mtuBytes }),
    internal,
    encrypted: isEncryptedNetwork({ keys, switchover }),
    ...(shareLabels && { shareLabels }),
  };
}

/** The digest of such a list, in any order. */
export function joinableDigest(networks: readonly JoinableNetwork[]): string {
  const ordered = networks.toSorted((one, other) => one.id < other.id ? -1 : 1);
  return jsonDigest(ordered.map((network) => ({ ...network })));
}
