import type { Id } from "../../../base/mod.ts";
import type { JoinableNetwork } from "../../../model/mod.ts";
import type { DockerScene } from "./scene.ts";

/**
 * What has become of a cluster network. The leader's list omits a deleted network, a forbidden one and one that a restore has lost,
 * so only the leader's explicit answer means deleted. Without an answer, the state is `unconfirmed`.
 */
export interface NetworkState {
  readonly kind: "offered" | "deleted" | "forbidden" | "unknown" | "unconfirmed";
  /** Whether Docker must let go of it: it is deleted, or a different network has its name. */
  readonly isGone: boolean;
  /** The network itself while it is offered. Otherwise the network that has its name now. */
  readonly target: JoinableNetwork | undefined;
}

/** The state of the cluster network with this ID. */
export function stateOf(networkId: Id | undefined, { cluster, record }: DockerScene): NetworkState {
  const offered = cluster.networks.find(({ id }) => id === networkId);
  if (offered && cluster.link !== "unknown") {
    return { kind: "offered", isGone: false, target: offered };
  }
  const existence = cluster.withdrawn.get(networkId ?? "");
  if (existence === undefined || existence === "present") {
    return { kind: existence ? "forbidden" : "unconfirmed", isGone: false, target: undefined };
  }
  const former = record.clusterNetworks.get(networkId ?? "");
  const target = cluster.networks.find(({ name }) => name === former?.name);
  return { kind: existence, isGone: existence === "deleted" || target !== undefined, target };
}
