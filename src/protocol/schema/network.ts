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
  z.string().regex(/^.{1,253}$/, { error: "A node is named by its id or its hostname" }),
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
    `Maximum rate of such packets from one workload; ${usual} at first.`,
  ],
});

/** A field for each option. The compiler asks for it. */
type OptionFields = Readonly<Record<keyof NetworkOptions, readonly [z.ZodType, string]>>;

/** The options in a request and in a patch. */
const askedOptions = {
  multicast: [
    multicastRequest.optional(),
    "Has it carry multicast and broadcast, also if it is empty.",
  ],
  ipv6: [
    z.boolean().optional(),
    "Gives it a /64 of the cluster's unique local prefix, beside IPv4. That cannot be undone.",
  ],
  subnet6: [addressText.optional(), "Gives it this IPv6 prefix, a /64, instead."],
  defaultAction: [
    defaultAction.optional(),
    "What happens to a connection within it that no rule allows; `allow` at first. `count` lets it pass, and counts it.",
  ],
  spare: [
    spare.optional(),
    "Number of endpoints that each of its hosts keeps for workloads that start without a leader; 0 at first.",
  ],
  egress: [
    defaultAction.optional(),
    "What happens to a connection to the outside that no rule allows; `allow` at first.",
  ],
  ingress: [defaultAction.optional(), "The same for a connection to a published port."],
  ipRange: [
    addressText.nullish(),
    "The part of its subnet from which the cluster chooses addresses. The rest is for fixed ones. Null, as at first: all of it.",
  ],
  compose: [
    z.boolean().optional(),
    "Whether Docker Compose makes its Docker network on each host, in place of the agent. False at first.",
  ],
  guardsBridges: [
    z.boolean().optional(),
    "Whether `egress` and `ingress` also hold for a container's ports on Docker's own bridges. It becomes true when the network gets its first border.",
  ],
  banned: [
    banned.optional(),
    "The addresses and prefixes of outside clients that no published port lets in, whatever the rules say. It replaces the list.",
  ],
  addedSubnets: [
    addedSubnets.optional(),
    "Subnets beside `subnet`. The network keeps those that it has, also if the list leaves them out.",
  ],
} as const satisfies OptionFields & { readonly ipv6: unknown };

/** The options in an answer. */
const shownOptions = {
  addedSubnets: [
    addedSubnets.optional(),
    "The subnets that it has beside `subnet`, oldest first. Absent: none.",
  ],
  subnet6: [
    addressText.optional(),
    "The IPv6 addresses of its workloads, a /64. Absent: it has only IPv4.",
  ],
  multicast: [
    modelShape("Multicast", { packetsPerSecond }).optional(),
    "Absent: it carries no multicast and no broadcast.",
  ],
  defaultAction: [
    defaultAction.optional(),
    "What happens to a connection within it that no rule allows. Absent: `allow`.",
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
    "The part of its subnet from which the cluster chooses addresses. Absent: all of it.",
  ],
  compose: [
    z.boolean().optional(),
    "Whether Docker Compose makes its Docker network on each host. Absent: the agent does.",
  ],
  guardsBridges: [
    z.boolean().optional(),
    "Whether `egress` and `ingress` also hold on Docker's own bridges. Absent: no.",
  ],
  banned: [
    banned.optional(),
    "The prefixes of outside clients that no published port lets in. Absent: none.",
  ],
} as const satisfies OptionFields;

const changeable = {
  labels: [labels.optional(), "Chosen by operators; none by default."],
  mtuBytes: [
    mtuBytes.nullish(),
    "MTU of its workloads; by default the largest that the underlay of every member carries.",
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
    `Each node gets a prefix of it for its pods; by default \`${DEFAULT_KUBERNETES_RANGES.podRange}\`.`,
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
    "Makes it a pod network of Kubernetes, also if it is empty.",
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
      "A label that is null is removed; null for all of them removes all.",
    ],
    mtuBytes: [
      mtuBytes.nullish(),
      "MTU of its workloads. Null: the largest that the underlay carries.",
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
      "True: add a subnet from the pool, at least as large as all that it has.",
    ],
    ...askedOptions,
    multicast: [
      multicastRequest.nullish(),
      "Has it carry multicast and broadcast, also if it is empty. Null: no longer.",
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
  epoch: [wholeNumber, "Its number, 1 and above."],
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
      "The MTU that an operator has chosen; null: the largest that the underlay carries.",
    ],
    effectiveMtuBytes: [
      wholeNumber.optional(),
      "The MTU that its workloads have now. Absent: it is on no host, or this is an answer to a `POST`.",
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
      "Null when it is not encrypted. State at the time of the answer; answers to a `POST` list no members.",
    ],
    kubernetes: [kubernetesRanges.optional(), "Absent: it is no pod network."],
    ...shownOptions,
    set: [
      name.optional(),
      "The set of `agent apply` that has made it, and may prune it. Absent: none.",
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
      "Present while a plain network becomes encrypted, and until all hosts that it has given up are back.",
    ],
    warnings: [
      z.array(z.string()).optional(),
      "Only in the response to a `PATCH`: traffic that the change may interrupt.",
    ],
    addresses: [
      shape({
        used: [wholeNumber, "Those of running endpoints, spares and services."],
        total: [
          wholeNumber,
          "The addresses that the cluster assigns automatically. `ipRange` limits those of the first subnet.",
        ],
      }).optional(),
      "Absent: less than 80 % are in use, or this is no answer to a `GET`.",
    ],
    serviceCount: [
      wholeNumber.optional(),
      "Number of its services. Absent: none, or this is no answer to a `GET`.",
    ],
    routeCount: [
      wholeNumber.optional(),
      "Number of its routes. Absent: none, or this is no answer to a `GET`.",
    ],
    ruleCount: [
      wholeNumber.optional(),
      "Number of its rules. Absent: none, or this is no answer to a `GET`.",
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
