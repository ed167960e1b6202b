/**
 * Merges the patches of a command into an object, as in RFC 7396. The state does that when it applies the command, so
 * commands that were made at the same time keep each other's changes. Below `Level.edge`, the leader does it before it writes.
 *
 * Each function returns the command without patches. It checks no limits.
 */
import type { CommandBodies, Labels, LabelsPatch, Network, Node } from "../../model/mod.ts";

type NetworkUpdate = CommandBodies["network.update"];
type NodeUpdate = CommandBodies["node.update"];

/** The same update of this network, with whole values. */
export function mergeNetworkUpdate(
  network: Pick<Network, "labels" | "allowedNodes" | "multicast">,
  { labelsPatch, allowedNodesPatch: patch, keepsMulticast, ...body }: NetworkUpdate,
): NetworkUpdate {
  const { labels = network.labels, allowedNodes = network.allowedNodes } = body;
  const allowed = allowedNodes === "any" ? { ids: [], labels: {} } : allowedNodes;
  return {
    ...body,
    ...(labelsPatch !== undefined && { labels: mergeLabels(labels, labelsPatch) }),
    ...(patch !== undefined && {
      allowedNodes: {
        ids: patch.ids ?? allowed.ids,
        labels: mergeLabels(allowed.labels, patch.labels),
      },
    }),
    ...(keepsMulticast && network.multicast && { multicast: network.multicast }),
  };
}

/** The same update of this node, with whole values. A label that a patch sets or removes is no longer a claim. */
export function mergeNodeUpdate(
  node: Pick<Node, "labels" | "claimedLabels">,
  { labelsPatch: patch, ...body }: NodeUpdate,
): NodeUpdate {
  if (patch === undefined) return body;
  const { labels = node.labels, claimedLabels: before = node.claimedLabels } = body;
  const claimedLabels = before?.filter((key) => patch !== null && !Object.hasOwn(patch, key));
  return { ...body, labels: mergeLabels(labels, patch), ...(claimedLabels && { claimedLabels }) };
}

function mergeLabels(labels: Labels, patch: LabelsPatch = {}): Labels {
  if (patch === null) return {};
  return Object.fromEntries(
    Object.entries({ ...labels, ...patch })
      .flatMap(([key, value]) => value === null ? [] : [[key, value]]),
  );
}
