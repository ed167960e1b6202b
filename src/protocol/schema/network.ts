import * as z from "zod";
import type { AllowedNodes, JoinableNetwork, NetworkOptions } from "../../model/mod.ts";
import {
  DEFAULT_KUBERNETES_RANGES,
  MAX_RULES,
  MAX_SPARES,
  MULTICAST_PACKETS_PER_SECOND,
  SWITCHOVER_STEPS,
} from "../mod.ts";
import {
  addressText,
  common,
  duration,
  id,
  labels,
  labelsPatch,
  name,
  networkName,
  timestamp,
  wholeNumber,
} from "./parts.ts";
import { modelShape, named, shape } from "./shape.ts";

const ids = z.array(id).max(1000);
const nodes = z.array(
  z.string().regex(/^.{1,253}$/, { error: "Specify a node by its ID or hostname" }),
).max(1000);
const addedSubnets = z.array(addressText).max(15).readonly();
const banned = z.array(addressText).max(MAX_RULES.bans).readonly();
const rotationIntervalMs = duration("rotationInterval");
const mtuBytes = z.int().min(576).max(65535);

const BY_ID = "Nodes with one of these ids may attach.";
const BY_NAME = "These nodes may attach: ids or hostnames.";
const BY_LABELS = "Nodes that have all of these labels may attach, if there are any labels.";
const UNGUARDED = "Nodes on which the network is allowed although their kernels cannot guard it.";

const allowedNodesRequest = z.union([
  z.literal("any"),
  shape({ ids: [nodes.optional(), BY_NAME], labels: [labels.optional(), BY_LABELS] }),
]);
export type AllowedNodesRequest = z.output<typeof allowedNodesRequest>;

export const allowedNodes: z.ZodType<AllowedNodes> = z.union([
  z.literal("any"),
  shape({ ids: [ids, BY_ID], labels: [labels, BY_LABELS] }),
]);

const { usual, least, most } = MULTICAST_PACKETS_PER_SECOND;
const packetsPerSecond = z.int().min(least).max(most);
const spare = z.int().min(0).max(MAX_SPARES);
const defaultAction = z.enum(["allow", "count", "deny"]);

const multicastRequest = shape({
  packetsPerSecond: [
    packetsPerSecond.optional(),
    `Maximum rate of such packets from one workload; ${usual} by default.`,
  ],
});

/** A field for each option. The compiler asks for it. */
type OptionFields = Readonly<Record<keyof NetworkOptions, readonly [z.ZodType, string]>>;

/** The options in a request and in a patch. */
const askedOptions = {
  multicast: [
    multicastRequest.optional(),
    "Enables multicast and broadcast. An empty object is enough.",
  ],
  ipv6: [
    z.boolean().optional(),
    "Adds an IPv6 /64 from the cluster's unique local prefix, alongside IPv4. This cannot " +
    "be undone.",
  ],
  subnet6: [addressText.optional(), "Uses this IPv6 /64 prefix instead."],
  defaultAction: [
    defaultAction.optional(),
    "What happens to a connection within the network that no rule allows; `allow` by " +
    "default. `count` lets it pass, and counts it.",
  ],
  spare: [
    spare.optional(),
    "Number of endpoints that each of its hosts keeps for workloads that start without a " +
    "leader; 0 by default.",
  ],
  egress: [
    defaultAction.optional(),
    "What happens to a connection to the outside that no rule allows; `allow` by default.",
  ],
  ingress: [defaultAction.optional(), "The same for a connection to a published port."],
  ipRange: [
    addressText.nullish(),
    "The part of the subnet from which the cluster allocates addresses. The rest is for " +
    "fixed addresses. Null (the default): the whole subnet.",
  ],
  compose: [
    z.boolean().optional(),
    "Whether Docker Compose, rather than the agent, creates the Docker network on each " +
    "host. False by default.",
  ],
  guardsBridges: [
    z.boolean().optional(),
    "Whether `egress` and `ingress` also apply to a container's ports on Docker's own " +
    "bridges. It becomes true when the network gets its first border.",
  ],
  banned: [
    banned.optional(),
    "External addresses and prefixes that are banned from all published ports, regardless " +
    "of the rules. Replaces the whole list.",
  ],
  addedSubnets: [
    addedSubnets.optional(),
    "Subnets in addition to `subnet`. Existing subnets are kept even if the list omits them.",
  ],
} as const satisfies OptionFields & { readonly ipv6: unknown };

/** The options in an answer. */
const shownOptions = {
  addedSubnets: [
    addedSubnets.optional(),
    "Subnets in addition to `subnet`, oldest first. Absent: none.",
  ],
  subnet6: [
    addressText.optional(),
    "The IPv6 addresses of its workloads, a /64. Absent: it has only IPv4.",
  ],
  multicast: [
    modelShape("Multicast", { packetsPerSecond }).optional(),
    "Absent if multicast and broadcast are disabled.",
  ],
  defaultAction: [
    defaultAction.optional(),
    "What happens to a connection within the network that no rule allows. Absent: `allow`.",
  ],
  spare: [
    spare.optional(),
    "Number of spare endpoints that each of its hosts keeps. Absent: none.",
  ],
  egress: [
    defaultAction.optional(),
    "What happens to a connection to the outside that no rule allows. Absent: `allow`.",
  ],
  ingress: [defaultAction.optional(), "The same for a connection to a published port."],
  ipRange: [
    addressText.optional(),
    "The part of its subnet from which the cluster allocates addresses. Absent: all of it.",
  ],
  compose: [
    z.boolean().optional(),
    "Whether Docker Compose creates its Docker network on each host. Absent: the agent does.",
  ],
  guardsBridges: [
    z.boolean().optional(),
    "Whether `egress` and `ingress` also apply to Docker's own bridges. Absent: no.",
  ],
  banned: [
    banned.optional(),
    "External prefixes that are banned from all published ports. Absent: none.",
  ],
} as const satisfies OptionFields;

const changeable = {
  labels: [labels.optional(), "Chosen by operators; none by default."],
  mtuBytes: [
    mtuBytes.nullish(),
    "MTU of its workloads; by default the largest that every member's underlay supports.",
  ],
  allowedNodes: [allowedNodesRequest.optional(), "Nodes that may attach; `any` by default."],
  unguardedNodes: [nodes.optional(), `${UNGUARDED} Ids or hostnames; none by default.`],
  rotationIntervalMs: [
    rotationIntervalMs.optional(),
    "How often an encrypted network gets a new key; by default the cluster's `keyRotationIntervalMs`.",
  ],
} as const;

const kubernetesRequest = shape({
  podRange: [
    addressText.optional(),
    "Each node gets a prefix from this range for its pods; by default " +
    `\`${DEFAULT_KUBERNETES_RANGES.podRange}\`.`,
  ],
  serviceRange: [
    addressText.optional(),
    `The addresses of Services; by default \`${DEFAULT_KUBERNETES_RANGES.serviceRange}\`.`,
  ],
});

const kubernetesRanges = named(
  "KubernetesRanges",
  modelShape("KubernetesRanges", { podRange: addressText, serviceRange: addressText }),
);

/** What a person says of a new network. */
export const networkFields = {
  name: [networkName, "A DNS label, which may have underscores, and does not look like an id."],
  subnet: [
    addressText.optional(),
    "`10.64.0.0/24`; by default the lowest free subnet of the cluster's pool.",
  ],
  encrypted: [
    z.boolean().optional(),
    "Whether its packets are encrypted between hosts. False by default.",
  ],
  internal: [
    z.boolean().optional(),
    "Whether the network's workloads have no egress. False by default.",
  ],
  kubernetes: [
    kubernetesRequest.optional(),
    "Makes this a Kubernetes pod network. An empty object is enough.",
  ],
  ...askedOptions,
  ...changeable,
} as const;

export const networkRequest = named("NetworkRequest", shape(networkFields));
export type NetworkRequest = z.output<typeof networkRequest>;

const allowedNodesPatch = z.union([
  z.literal("any"),
  shape({ ids: [nodes.nullish(), BY_NAME], labels: [labelsPatch.optional(), BY_LABELS] }),
  z.null(),
]);

/** A JSON Merge Patch (RFC 7396). */
export const networkPatch = named(
  "NetworkPatch",
  shape({
    labels: [
      labelsPatch.optional(),
      "Set a label to null to remove it, or the whole field to null to remove all labels.",
    ],
    mtuBytes: [
      mtuBytes.nullish(),
      "MTU of its workloads. Null: the largest that the underlay supports.",
    ],
    allowedNodes: [allowedNodesPatch.optional(), "Nodes that may attach. Null: any."],
    unguardedNodes: [
      nodes.nullish(),
      `${UNGUARDED} Ids or hostnames. Replaces the whole list; null: none.`,
    ],
    rotationIntervalMs: [
      rotationIntervalMs.nullish(),
      "How often an encrypted network gets a new key. Null: the cluster's `keyRotationIntervalMs`.",
    ],
    encrypted: [
      z.boolean().optional(),
      "True: encrypt it while it runs. Once hosts send encrypted traffic, this cannot be undone.",
    ],
    cancelEncryption: [
      z.boolean().optional(),
      "True: cancel a switchover that has not reached the step `send`.",
    ],
    giveUp: [
      nodes.optional(),
      "Hosts that the switchover skips, by id or hostname. They may be cut off. A running host that fails the path test needs `force=true`.",
    ],
    grow: [
      z.boolean().optional(),
      "True: add a subnet from the pool, at least as large as the existing subnets combined.",
    ],
    ...askedOptions,
    multicast: [
      multicastRequest.nullish(),
      "Enables multicast and broadcast. An empty object is enough. Null disables them.",
    ],
  }),
);
export type NetworkPatch = z.output<typeof networkPatch>;

export const switchoverPreview = shape({
  warnings: [
    z.array(z.string()),
    "Traffic that a switchover may interrupt. Empty unless the network is plain.",
  ],
});

const epochView = shape({
  epoch: [wholeNumber, "The epoch number, starting at 1."],
  since: [timestamp, "When it began, by the leader's clock."],
  installed: [z.array(id), "Nodes that have all its inbound SAs."],
  missing: [
    z.array(id),
    "Nodes with an endpoint that have reported their SAs, and lack those of this epoch.",
  ],
  sending: [z.array(id), "Nodes that still send with this epoch, and with no older one."],
});

/** Encryption of a network, and the progress of its members. It never contains secrets. */
const encryptionView = shape({
  slot: [wholeNumber, "0 … 8191. It determines the UDP port, the reqid and a part of the SPIs."],
  port: [wholeNumber, "UDP port of its packets inside ESP."],
  rotationIntervalMs: [
    rotationIntervalMs.nullable(),
    "How often it gets a new key. Null: the cluster's `keyRotationIntervalMs`.",
  ],
  rotation: [
    z.enum(["by-interval", "due"]),
    "`due`: a node was removed, so the next epoch begins as soon as possible.",
  ],
  epochs: [z.array(epochView), "Current epochs, newest first."],
  silent: [
    z.array(id),
    "Nodes with an endpoint on it that are alive, but have not reported their SAs to this leader yet.",
  ],
  away: [
    z.array(id),
    "Nodes with an endpoint on it that do not report. They get new keys when they are back.",
  ],
});
export type EncryptionView = z.output<typeof encryptionView>;

export const networkView = named(
  "Network",
  shape({
    id: common.id,
    name: [networkName, "Unique among networks."],
    vni: [wholeNumber, "VXLAN network identifier."],
    subnet: [addressText, "The addresses of its workloads: `10.64.0.0/24`."],
    labels: [labels, "Chosen by operators."],
    mtuBytes: [
      mtuBytes.nullable(),
      "The MTU that an operator has chosen; null: the largest that the underlay supports.",
    ],
    effectiveMtuBytes: [
      wholeNumber.optional(),
      "The current MTU of its workloads. Absent if no host has the network, and in " +
      "responses to a `POST`.",
    ],
    allowedNodes: [allowedNodes, "Nodes that may attach."],
    unguardedNodes: [ids, UNGUARDED],
    internal: [
      z.boolean(),
      "Whether the network's workloads have no egress: they reach each other, and nothing else.",
    ],
    encrypted: [z.boolean(), "Whether its packets are encrypted between hosts."],
    encryption: [
      encryptionView.nullable(),
      "Null when it is not encrypted. State at the time of the response; responses to a `POST` list no members.",
    ],
    kubernetes: [kubernetesRanges.optional(), "Absent unless this is a pod network."],
    ...shownOptions,
    set: [
      name.optional(),
      "The `agent apply` set that created the network and may prune it. Absent: none.",
    ],
    switchover: [
      shape({
        step: [z.enum(SWITCHOVER_STEPS), "`encrypted` is false until the step `done`."],
        waitsFor: [z.array(z.string()), "The names of the hosts that hold up the step."],
        givenUp: [
          z.array(z.string()),
          "The names of the hosts that may still send cleartext. The others drop it.",
        ],
        cancelling: [
          z.boolean().optional(),
          "True: the network becomes plain again after this step.",
        ],
      }).optional(),
      "Present while a plain network is being encrypted, and until all skipped hosts are back.",
    ],
    warnings: [
      z.array(z.string()).optional(),
      "Only in the response to a `PATCH`: traffic that the change may interrupt.",
    ],
    addresses: [
      shape({
        used: [wholeNumber, "Addresses used by running endpoints, spares and services."],
        total: [
          wholeNumber,
          "The addresses that the cluster assigns automatically. `ipRange` limits those of the first subnet.",
        ],
      }).optional(),
      "Present only in responses to a `GET`, when at least 80 % of the addresses are in use.",
    ],
    serviceCount: [
      wholeNumber.optional(),
      "Number of services. Present only in responses to a `GET`, and omitted if zero.",
    ],
    routeCount: [
      wholeNumber.optional(),
      "Number of routes. Present only in responses to a `GET`, and omitted if zero.",
    ],
    ruleCount: [
      wholeNumber.optional(),
      "Number of rules. Present only in responses to a `GET`, and omitted if zero.",
    ],
    createdAt: common.createdAt,
    revision: common.revision,
  }),
);
export type NetworkView = z.output<typeof networkView>;

export const joinableNetwork: z.ZodType<JoinableNetwork> = named(
  "JoinableNetwork",
  modelShape("JoinableNetwork", {
    id,
    name: networkName,
    subnet: addressText,
    subnet6: addressText.exactOptional(),
    addedSubnets: addedSubnets.exactOptional(),
    ipRange: addressText.exactOptional(),
    compose: z.boolean().exactOptional(),
    mtuBytes: wholeNumber.exactOptional(),
    internal: z.boolean(),
    encrypted: z.boolean(),
  }),
);

const pairRate = modelShape("PairRate", {
  networkId: id,
  nodeIds: z.tuple([id, id]),
  bytesPerSecond: wholeNumber,
});

const networkRate = modelShape("NetworkRate", {
  networkId: id,
  nodeIds: z.array(id),
  bytesPerSecond: wholeNumber,
});

export const trafficView = named(
  "Traffic",
  shape({
    items: [
      z.array(pairRate),
      "The busiest pairs on encrypted networks first, at most 1,000. The first ones appear about 15 s after the first request.",
    ],
    plainNetworks: [
      z.array(networkRate).optional(),
      "The busiest plain networks first, at most 1,000. An older leader leaves this out.",
    ],
  }),
);
export type TrafficView = z.output<typeof trafficView>;
