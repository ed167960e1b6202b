import * as z from "zod";
import type {
  AllowedNodes,
  JoinableNetwork,
  NetworkExistence,
  NetworkOptions,
} from "../../model/mod.ts";
import {
  DEFAULT_KUBERNETES_RANGES,
  MAX_CONNECTION_LIMIT,
  MAX_RULES,
  MAX_SPARES,
  MULTICAST_PACKETS_PER_SECOND,
  SWITCHOVER_STEPS,
} from "../mod.ts";
import { labelPrefixes, labelReaders } from "./listing.ts";
import {
  addressText,
  common,
  duration,
  id,
  labels,
  labelsPatch,
  name,
  networkName,
  pageFields,
  timestamp,
  wholeNumber,
} from "./parts.ts";
import { recordList } from "./records/record.ts";
import { modelShape, named, shape } from "./shape.ts";

const ids = z.array(id).max(1000);
const nodes = z.array(
  z.string().regex(/^.{1,253}$/, { error: "Specify a node by its ID or hostname" }),
).max(1000);
const addedSubnets = z.array(addressText).max(15).readonly();
const banned = z.array(addressText).max(MAX_RULES.bans).readonly();
const rotationIntervalMs = duration("rotationInterval");
const mtuBytes = z.int().min(576).max(65535);

const BY_ID = "IDs of the nodes that are allowed to attach.";
const BY_NAME = "IDs or hostnames of the nodes that are allowed to attach.";
const BY_LABELS = "If not empty, nodes that have all of these labels are allowed to attach.";
const UNGUARDED =
  "Nodes that may use the network even if their kernel cannot protect it with nftables.";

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
const connectionLimit = z.int().min(0).max(MAX_CONNECTION_LIMIT);
const defaultAction = z.enum(["allow", "count", "deny"]);

const multicastRequest = shape({
  packetsPerSecond: [
    packetsPerSecond.optional(),
    `Maximum rate of multicast and broadcast packets per workload (default: ${usual}).`,
  ],
});

/** A field for each option. The compiler asks for it. */
type OptionFields = Readonly<Record<keyof NetworkOptions, readonly [z.ZodType, string]>>;

/** The options in a request and in a patch. */
const askedOptions = {
  multicast: [
    multicastRequest.optional(),
    "Enables multicast and broadcast. Pass an empty object to use the defaults.",
  ],
  ipv6: [
    z.boolean().optional(),
    "Adds an IPv6 /64 from the cluster's unique local prefix, alongside IPv4. This cannot " +
    "be undone.",
  ],
  subnet6: [
    addressText.optional(),
    "IPv6 /64 prefix to use instead of an automatically allocated one.",
  ],
  defaultAction: [
    defaultAction.optional(),
    "Action for connections within the network that no rule allows (default: `allow`). " +
    "`count` allows and counts them.",
  ],
  spare: [
    spare.optional(),
    "Number of spare endpoints that each host reserves for workloads that start without a " +
    "leader (default: 0).",
  ],
  egress: [
    defaultAction.optional(),
    "Action for outbound connections that no rule allows (default: `allow`).",
  ],
  ingress: [
    defaultAction.optional(),
    "Action for connections to published ports that no rule allows (default: `allow`).",
  ],
  ipRange: [
    addressText.nullish(),
    "The part of the subnet used for automatic allocation, leaving the rest for fixed " +
    "addresses. If null (the default), the whole subnet is used.",
  ],
  compose: [
    z.boolean().optional(),
    "Whether Docker Compose, rather than the agent, creates the Docker network on each host " +
    "(default: false).",
  ],
  guardsBridges: [
    z.boolean().optional(),
    "Whether `egress` and `ingress` also apply to a container's ports on Docker's own " +
    "bridges. Set to true when the network first gets an egress or ingress policy.",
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
  records: [recordList.optional(), "The network's own DNS records. Replaces the whole list."],
  maxConnections: [
    connectionLimit.optional(),
    "Maximum number of open outbound connections on each host. If 0 (the default), there is " +
    "no limit. A new value counts only connections that are opened afterwards.",
  ],
  maxConnectionRate: [
    connectionLimit.optional(),
    "Maximum number of new outbound connections per second on each host. If 0 (the default), " +
    "there is no limit.",
  ],
  shareLabels: [
    labelPrefixes.optional(),
    "Prefixes of the container labels that hosts share through a read-only Docker API. Replaces " +
    "the whole list. If empty (the default), the network's containers are not listed.",
  ],
  labelReaders: [
    labelReaders.optional(),
    "Node labels, as `KEY=VALUE`, that a host needs to read the shared labels. Replaces the whole " +
    "list. If empty (the default), every hub host on the network reads them.",
  ],
  logConnections: [
    z.boolean().optional(),
    "Whether hosts log who connects to whom. This turns on connection tracking. The default " +
    "is false.",
  ],
} as const satisfies OptionFields & { readonly ipv6: unknown };

/** The options in an answer. */
const shownOptions = {
  addedSubnets: [
    addedSubnets.optional(),
    "Subnets in addition to `subnet`, oldest first. Omitted if empty.",
  ],
  subnet6: [
    addressText.optional(),
    "The network's IPv6 /64 prefix. Omitted on IPv4-only networks.",
  ],
  multicast: [
    modelShape("Multicast", { packetsPerSecond }).optional(),
    "Omitted if multicast and broadcast are disabled.",
  ],
  defaultAction: [
    defaultAction.optional(),
    "Action for connections within the network that no rule allows (`allow` if omitted).",
  ],
  spare: [
    spare.optional(),
    "Number of spare endpoints that each host reserves. Omitted if zero.",
  ],
  egress: [
    defaultAction.optional(),
    "Action for outbound connections that no rule allows (`allow` if omitted).",
  ],
  ingress: [
    defaultAction.optional(),
    "Action for connections to published ports that no rule allows (`allow` if omitted).",
  ],
  ipRange: [
    addressText.optional(),
    "The part of the subnet used for automatic allocation. Omitted if the whole subnet is used.",
  ],
  compose: [
    z.boolean().optional(),
    "Whether Docker Compose creates the Docker network on each host. If omitted, the agent creates it.",
  ],
  guardsBridges: [
    z.boolean().optional(),
    "Whether `egress` and `ingress` also apply to Docker's own bridges (false if omitted).",
  ],
  banned: [
    banned.optional(),
    "External prefixes that are banned from all published ports. Omitted if empty.",
  ],
  records: [
    recordList.optional(),
    "The network's own DNS records, ordered by name. Omitted if empty.",
  ],
  maxConnections: [
    connectionLimit.optional(),
    "Maximum number of open outbound connections on each host. Omitted if unlimited.",
  ],
  maxConnectionRate: [
    connectionLimit.optional(),
    "Maximum number of new outbound connections per second on each host. Omitted if unlimited.",
  ],
  shareLabels: [
    labelPrefixes.optional(),
    "Prefixes of the container labels that hosts share. Omitted if empty.",
  ],
  labelReaders: [
    labelReaders.optional(),
    "Node labels that a host needs to read the shared labels. Omitted if empty.",
  ],
  logConnections: [z.boolean().optional(), "Whether hosts log connections. Omitted if false."],
} as const satisfies OptionFields;

const changeable = {
  labels: [labels.optional(), "User-defined labels (default: none)."],
  mtuBytes: [
    mtuBytes.nullish(),
    "MTU of the network (default: the largest that every member's underlay supports).",
  ],
  allowedNodes: [allowedNodesRequest.optional(), "Nodes that may attach (default: `any`)."],
  unguardedNodes: [nodes.optional(), `${UNGUARDED} Accepts IDs or hostnames (default: none).`],
  rotationIntervalMs: [
    rotationIntervalMs.optional(),
    "How often an encrypted network gets a new key (default: the cluster's `keyRotationIntervalMs`).",
  ],
} as const;

const kubernetesRequest = shape({
  podRange: [
    addressText.optional(),
    "Each node gets a prefix from this range for its pods (default: " +
    `\`${DEFAULT_KUBERNETES_RANGES.podRange}\`).`,
  ],
  serviceRange: [
    addressText.optional(),
    `Address range for Kubernetes Services (default: \`${DEFAULT_KUBERNETES_RANGES.serviceRange}\`).`,
  ],
});

const kubernetesRanges = named(
  "KubernetesRanges",
  modelShape("KubernetesRanges", { podRange: addressText, serviceRange: addressText }),
);

/** What a person says of a new network. */
export const networkFields = {
  name: [
    networkName,
    "Network name. Must be a DNS label (underscores are allowed), and must not look like an ID.",
  ],
  subnet: [
    addressText.optional(),
    "IPv4 subnet, such as `10.64.0.0/24` (default: the lowest free subnet in the cluster's pool).",
  ],
  encrypted: [
    z.boolean().optional(),
    "Whether to encrypt traffic between hosts (default: false).",
  ],
  internal: [
    z.boolean().optional(),
    "Whether to block all egress from the network's workloads (default: false).",
  ],
  kubernetes: [
    kubernetesRequest.optional(),
    "Makes this a Kubernetes pod network. Pass an empty object to use the defaults.",
  ],
  ...askedOptions,
  ...changeable,
} as const;

export const networkRequest = named("NetworkRequest", shape(networkFields));
export type NetworkRequest = z.output<typeof networkRequest>;

export const networkDeletionQuery = shape({
  force: [
    z.enum(["true", "false"]).optional(),
    "If true, delete the network's endpoints in the same step. Their workloads lose their interfaces.",
  ],
});

export const networksQuery = shape({
  ...pageFields,
  label: [
    z.string().regex(/^[^=].{0,512}$/s, { error: "Specify a label as KEY or KEY=VALUE" })
      .optional(),
    "List only networks that have this label: `KEY=VALUE`, or `KEY` for any value.",
  ],
});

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
      "MTU of the network. Set to null to use the largest that the underlay supports.",
    ],
    allowedNodes: [
      allowedNodesPatch.optional(),
      "Nodes that may attach. Set to null to allow all nodes.",
    ],
    unguardedNodes: [
      nodes.nullish(),
      `${UNGUARDED} Accepts IDs or hostnames, and replaces the whole list. Set to null to clear it.`,
    ],
    rotationIntervalMs: [
      rotationIntervalMs.nullish(),
      "Key rotation interval of an encrypted network. " +
      "Set to null to use the cluster's `keyRotationIntervalMs`.",
    ],
    encrypted: [
      z.boolean().optional(),
      "If true, encrypt the running network. Once hosts send encrypted traffic, this cannot be undone.",
    ],
    cancelEncryption: [
      z.boolean().optional(),
      "If true, cancel the switchover to encryption, provided it has not reached the `send` step.",
    ],
    giveUp: [
      nodes.optional(),
      "Hosts that the switchover skips, by ID or hostname. " +
      "They may be cut off. A running host that fails the path test needs `force=true`.",
    ],
    grow: [
      z.boolean().optional(),
      "If true, add a subnet from the pool that is at least as large as the existing subnets combined.",
    ],
    ...askedOptions,
    multicast: [
      multicastRequest.nullish(),
      "Enables multicast and broadcast. Pass an empty object to use the defaults, or null to disable both.",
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
  since: [timestamp, "When the epoch began, according to the leader's clock."],
  installed: [z.array(id), "Nodes that have installed all inbound SAs for this epoch."],
  missing: [
    z.array(id),
    "Nodes with an endpoint on the network whose reports show missing SAs for this epoch.",
  ],
  sending: [z.array(id), "Nodes for which this is the oldest epoch still used for sending."],
});

/** Encryption of a network, and the progress of its members. It never contains secrets. */
const encryptionView = shape({
  slot: [
    wholeNumber,
    "The network's encryption slot, from 0 to 8191. " +
    "It determines the UDP port, the IPsec reqid and part of each SPI.",
  ],
  port: [wholeNumber, "UDP port that the network uses inside ESP."],
  rotationIntervalMs: [
    rotationIntervalMs.nullable(),
    "Key rotation interval, or null if the cluster's `keyRotationIntervalMs` applies.",
  ],
  rotation: [
    z.enum(["by-interval", "due"]),
    "The value `due` means that a node was removed, so the key will be rotated as soon as possible.",
  ],
  epochs: [z.array(epochView), "Current epochs, newest first."],
  silent: [
    z.array(id),
    "Live nodes with an endpoint on the network that have not yet reported their SAs to this leader.",
  ],
  away: [
    z.array(id),
    "Unreachable nodes with an endpoint on the network. They get new keys when they reconnect.",
  ],
});
export type EncryptionView = z.output<typeof encryptionView>;

export const networkView = named(
  "Network",
  shape({
    id: common.id,
    name: [networkName, "Unique among networks."],
    vni: [wholeNumber, "VXLAN network identifier."],
    subnet: [addressText, "The network's IPv4 subnet, such as `10.64.0.0/24`."],
    labels: [labels, "Chosen by operators."],
    mtuBytes: [
      mtuBytes.nullable(),
      "The configured MTU, or null if the network uses the largest that the underlay supports.",
    ],
    effectiveMtuBytes: [
      wholeNumber.optional(),
      "The network's current MTU. Omitted if no host is on the network, and in responses to a `POST`.",
    ],
    mtuReduction: [
      shape({
        formerMtuBytes: [wholeNumber, "The MTU that interfaces keep in the meantime."],
        waitsFor: [z.array(z.string()), "Names of the hosts that have not confirmed the new MTU."],
      }).optional(),
      "Present only in responses to a `GET`, while a lower MTU applies only to routes.",
    ],
    allowedNodes: [allowedNodes, "Nodes that may attach."],
    unguardedNodes: [ids, UNGUARDED],
    internal: [
      z.boolean(),
      "Whether egress is blocked, so that the network's workloads can reach only each other.",
    ],
    encrypted: [z.boolean(), "Whether traffic between hosts is encrypted."],
    encryption: [
      encryptionView.nullable(),
      "Current encryption state, or null if the network is not encrypted. " +
      "Responses to a `POST` list no members.",
    ],
    kubernetes: [kubernetesRanges.optional(), "Present only for pod networks."],
    ...shownOptions,
    operatorConnectionLimits: [
      shape({
        networks: [
          z.array(z.string()).readonly(),
          "The operator's patterns. A workload that is also on any other network is exempt.",
        ],
        maxConnections: shownOptions.maxConnections,
        maxConnectionRate: shownOptions.maxConnectionRate,
      }).optional(),
      "The connection limits that a limited operator has set. Omitted if there are none. " +
      "A limited operator instead gets the tighter values in `maxConnections` and `maxConnectionRate`.",
    ],
    limitsIgnoredBy: [
      z.array(z.string()).optional(),
      "Names of the network's hosts that are too old to enforce its connection limits. Omitted if empty.",
    ],
    unresolvedRecords: [
      z.array(z.string()).optional(),
      "Names of the DNS records whose target does not exist. Omitted if empty, and while the network has no endpoints.",
    ],
    logIgnoredBy: [
      z.array(z.string()).optional(),
      "Names of the network's hosts that are too old to log connections. Omitted if empty.",
    ],
    labelsIgnoredBy: [
      z.array(z.string()).optional(),
      "Names of the network's hosts that are too old to share or read labels. Omitted if empty.",
    ],
    recordsIgnoredBy: [
      z.array(z.string()).optional(),
      "Names of the network's hosts that are too old to serve its DNS records. Omitted if empty.",
    ],
    set: [
      name.optional(),
      "Name of the `agent apply` set that created the network, if any. Only that set can prune it.",
    ],
    exclusiveSet: [
      name.optional(),
      "Name of the exclusive set that owns the network, if any. Other files cannot change it.",
    ],
    switchover: [
      shape({
        step: [
          z.enum(SWITCHOVER_STEPS),
          "Current step of the switchover. `encrypted` stays false until the step is `done`.",
        ],
        waitsFor: [z.array(z.string()), "Names of the hosts that the current step is waiting for."],
        givenUp: [
          z.array(z.string()),
          "Names of the hosts that may still send cleartext, which the other hosts drop.",
        ],
        cancelling: [
          z.boolean().optional(),
          "True if the network will revert to unencrypted after this step.",
        ],
      }).optional(),
      "Present while a plain network is being encrypted, and until all skipped hosts are back.",
    ],
    warnings: [
      z.array(z.string()).optional(),
      "Risks of the change, and hosts that it has moved to a site of their own. Present only in responses to a `POST` or `PATCH`.",
    ],
    addresses: [
      shape({
        used: [
          wholeNumber,
          "Addresses used by running endpoints, spares and services, plus `kept`.",
        ],
        kept: [
          wholeNumber.optional(),
          "Addresses held by kept endpoints. Counted only if the network allows spokes, which cannot take them from other hosts.",
        ],
        total: [
          wholeNumber,
          "Addresses available for automatic allocation. In the first subnet, only those in `ipRange` count.",
        ],
      }).optional(),
      "Present only in responses to a `GET`, when at least 80 % of the addresses are in use.",
    ],
    serviceCount: [
      wholeNumber.optional(),
      "Number of services. Present only in responses to a `GET`, and omitted if zero.",
    ],
    devices: [
      shape({
        nodeId: [id.nullable(), "The device host, or null if that node was removed."],
        range: [addressText, "Addresses of all devices."],
        port: [wholeNumber, "UDP port of the tunnel."],
        count: [wholeNumber, "Number of devices."],
        expiredCount: [wholeNumber, "How many of them have expired."],
        staleCount: [wholeNumber, "How many of them need a new file."],
      }).optional(),
      "Present only in responses to a `GET`, and omitted unless devices are enabled.",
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

export const networkExistence: z.ZodType<{ readonly existence: NetworkExistence }> = named(
  "NetworkExistence",
  shape({
    existence: [
      z.enum(["present", "deleted", "unknown"]),
      "`unknown` if the cluster has no record of the ID, as after a restore from an earlier backup.",
    ],
  }),
);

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
    shareLabels: labelPrefixes.exactOptional(),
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
      "Up to 1,000 host pairs on encrypted networks, busiest first. " +
      "Results start to appear about 15 s after the first request.",
    ],
    plainNetworks: [
      z.array(networkRate).optional(),
      "Up to 1,000 plain networks, busiest first. Omitted by older leaders.",
    ],
  }),
);
export type TrafficView = z.output<typeof trafficView>;
