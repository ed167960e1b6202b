/** From the fields of a client's request for a network to those of a command. */
import { isObject } from "../../../base/mod.ts";
import type { AllowedNodes, CommandBodies } from "../../../model/mod.ts";
import { ApiProblem } from "../../../protocol/http/mod.ts";
import {
  DEFAULT_KUBERNETES_RANGES,
  MULTICAST_PACKETS_PER_SECOND,
  optionChangesOf,
  optionsOf,
} from "../../../protocol/mod.ts";
import type {
  AllowedNodesRequest,
  NetworkPatch,
  NetworkRequest,
} from "../../../protocol/schema/mod.ts";
import type { Found } from "../cluster_context.ts";

/** The same request with ids in the place of hostnames. */
export function withNodeIds<Request extends Pick<NetworkPatch, "allowedNodes" | "unguardedNodes">>(
  request: Request,
  found: Found,
): Request {
  const { allowedNodes: allowed, unguardedNodes } = request;
  const idsOf = (nodes: readonly string[], field: string) =>
    nodes.map((node) => found.node(node, { field }).id);
  return {
    ...request,
    ...(allowed !== "any" && allowed?.ids &&
      { allowedNodes: { ...allowed, ids: idsOf(allowed.ids, "/allowedNodes/ids") } }),
    ...(unguardedNodes && { unguardedNodes: idsOf(unguardedNodes, "/unguardedNodes") }),
  };
}

/** An answer that is written back has the interval of its keys in `encryption`. */
export function intervalIn(body: object): Pick<NetworkPatch, "rotationIntervalMs"> {
  if (!("encryption" in body) || !isObject(body.encryption)) return {};
  const { rotationIntervalMs } = body.encryption;
  return typeof rotationIntervalMs === "number" || rotationIntervalMs === null
    ? { rotationIntervalMs }
    : {};
}

export function encryptionOf({ encrypted, rotationIntervalMs }: NetworkRequest) {
  if (encrypted !== true) {
    if (rotationIntervalMs === undefined) return {};
    throw new ApiProblem(
      "invalid-value",
      '"rotationIntervalMs" applies only to encrypted networks. Add "encrypted": true, or omit the field',
      { field: "/rotationIntervalMs" },
    );
  }
  return { encryption: rotationIntervalMs === undefined ? {} : { rotationIntervalMs } };
}

export function kubernetesOf({ kubernetes }: NetworkRequest) {
  if (kubernetes === undefined) return {};
  const defaults = DEFAULT_KUBERNETES_RANGES;
  const { podRange = defaults.podRange, serviceRange = defaults.serviceRange } = kubernetes;
  return { kubernetes: { podRange, serviceRange } };
}

/** What only repeats a default is left out, so that it needs no format level. */
export function newOptionsOf(request: NetworkRequest) {
  const { ipv6, subnet6, multicast } = request;
  return {
    ...(ipv6 !== undefined && (ipv6 || subnet6 !== undefined) && { ipv6 }),
    ...optionsOf({ ...request, multicast: multicast && multicastOf(multicast) }),
  };
}

export function multicastOf({ packetsPerSecond }: NonNullable<NetworkPatch["multicast"]>) {
  return { packetsPerSecond: packetsPerSecond ?? MULTICAST_PACKETS_PER_SECOND.usual };
}

/** A client's patch in the fields of the command. */
export function changesOf(patch: NetworkPatch): Omit<CommandBodies["network.update"], "id"> {
  const { labels, mtuBytes, allowedNodes, unguardedNodes, rotationIntervalMs, ipv6, multicast } =
    patch;
  return {
    ...(labels !== undefined && { labelsPatch: labels }),
    ...(mtuBytes !== undefined && { mtuBytes }),
    ...(allowedNodes !== undefined && allowedChangeOf(allowedNodes ?? "any")),
    ...(unguardedNodes !== undefined && { unguardedNodes: unguardedNodes ?? [] }),
    ...(rotationIntervalMs !== undefined && { rotationIntervalMs }),
    ...(patch.grow && { grow: true }),
    ...(ipv6 !== undefined && { ipv6 }),
    ...optionChangesOf({ ...patch, multicast: multicast && multicastOf(multicast) }),
    ...(multicast && multicast.packetsPerSecond === undefined && { keepsMulticast: true }),
  };
}

function allowedChangeOf(patch: NonNullable<NetworkPatch["allowedNodes"]>) {
  if (patch === "any") return { allowedNodes: patch };
  const { ids, labels } = patch;
  return {
    allowedNodesPatch: {
      ...(ids !== undefined && { ids: ids ?? [] }),
      ...(labels !== undefined && { labels }),
    },
  };
}

export function allowedNodesOf(asked: AllowedNodesRequest | undefined): AllowedNodes {
  if (asked === undefined || asked === "any") return "any";
  return { ids: asked.ids ?? [], labels: asked.labels ?? {} };
}
