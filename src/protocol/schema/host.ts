import * as z from "zod";
import type {
  AddressChoice,
  AdvertisedAddresses,
  Attachment,
  AttachmentRequest,
  DockerFault,
  DockerStatus,
  HostStatus,
  ManagerAddress,
  OfflineOutlook,
} from "../../model/mod.ts";
import { SWITCHOVER_STEPS } from "../mod.ts";
import { incarnation } from "./cluster.ts";
import {
  aliases,
  MAX_ENDPOINTS,
  port,
  protocol,
  publishedPorts,
  publishRequests,
} from "./endpoint.ts";
import { hostFaults } from "./fault.ts";
import { hostInterface } from "./host_interface.ts";
import { ipsecView, peerFaults, refusedSas, unguardedNetworks } from "./node.ts";
import {
  addressText,
  bytesText,
  endpointName,
  id,
  jsonObject,
  networkName,
  reference,
  role,
  timestamp,
  wholeNumber,
  workloadId,
} from "./parts.ts";
import { namedPath } from "./path.ts";
import { modelShape, named, shape } from "./shape.ts";

/** The rule of the kernel's `dev_valid_name`: IFNAMSIZ − 1 bytes, no slash, colon or white space. */
const interfaceName = z.string().regex(/^(?!\.{1,2}$)[^/:\s]{1,15}$/, {
  error: "An interface name must be 1 to 15 characters, without slashes, colons or whitespace",
});
const path = z.string().max(4096).regex(/^\/[^\0]*$/, { error: "The path must be absolute" });
/** Pids in Linux are at most 2²². */
const pid = z.int().min(1).max(4_194_304);
const container = z.string().min(1).max(512);

export const attachmentRequest: z.ZodType<AttachmentRequest> = named(
  "AttachmentRequest",
  modelShape("AttachmentRequest", {
    netns: path.optional(),
    pid: pid.optional(),
    handover: z.literal(true).optional(),
    container: container.optional(),
    sandboxed: z.boolean().optional(),
    networks: z.array(modelShape("AttachmentNetworkRequest", {
      network: reference,
      ip: addressText.optional(),
      mac: addressText.optional(),
      interface: interfaceName.optional(),
    })).min(1).max(MAX_ENDPOINTS),
    name: endpointName.optional(),
    aliases: aliases.optional(),
    publish: publishRequests.optional(),
    lease: z.boolean().optional(),
  }).superRefine((request, context) => {
    if (request.handover === true) {
      for (const field of ["netns", "pid", "publish", "lease"] as const) {
        if (request[field] === undefined) continue;
        const message =
          `${field} cannot be combined with handover, because the agent does not know where the ` +
          "interface will be moved";
        context.addIssue({ code: "custom", path: [field], message });
      }
      return;
    }
    if ((request.netns === undefined) !== (request.pid === undefined)) return;
    context.addIssue({
      code: "custom",
      path: [request.netns === undefined ? "netns" : "pid"],
      message: "Specify either netns (a namespace path) or pid (a process ID)",
    });
  }),
);

export const attachment: z.ZodType<Attachment> = named(
  "Attachment",
  modelShape("Attachment", {
    id,
    netns: path.nullable(),
    pid: pid.nullable(),
    container: container.nullable(),
    workloadId: workloadId.optional(),
    name: endpointName.nullable(),
    aliases,
    ports: publishedPorts,
    dns: modelShape("WorkloadDns", {
      nameservers: z.array(addressText),
      search: z.array(z.string()).optional(),
      options: z.array(z.string()),
    }),
    lease: z.boolean(),
    interfaces: z.array(modelShape("AttachmentInterface", {
      endpointId: id,
      networkId: id,
      networkName,
      interface: interfaceName.nullable(),
      ip: addressText,
      ip6: addressText.exactOptional(),
      prefixLength: wholeNumber,
      mac: addressText,
      mtuBytes: wholeNumber,
    })),
    joinsNetworks: z.boolean(),
    createdAt: timestamp,
  }),
);

export const attachments = shape({ items: [z.array(attachment), "All attachments on this host."] });

export const planView = shape({
  operations: [
    z.array(z.string()),
    "One human-readable line per operation. Empty when the kernel is up to date.",
  ],
});
export type PlanView = z.output<typeof planView>;

export const dockerRequest = named(
  "DockerRequest",
  shape({
    networks: [
      z.array(networkName).max(1000).optional(),
      "Names of the networks to make available in Docker. If empty, all current and " +
      "future networks that this host may join.",
    ],
  }),
);

const dockerFault: z.ZodType<DockerFault> = named(
  "DockerFault",
  modelShape("DockerFault", {
    code: z.string(),
    containers: z.array(z.string()),
    problem: z.string(),
  }),
);

export const dockerStatus: z.ZodType<DockerStatus> = named(
  "DockerStatus",
  modelShape("DockerStatus", {
    networks: z.array(networkName),
    problems: z.array(z.string()),
    warnings: z.array(z.string()).exactOptional(),
    faults: z.array(dockerFault).exactOptional(),
  }),
);

export const offlineOutlook: z.ZodType<OfflineOutlook> = named(
  "OfflineOutlook",
  shape({
    workloads: [
      z.array(z.string()),
      "Running and stopped workloads that have an endpoint on this host.",
    ],
    risks: [
      z.array(shape({
        code: [z.string(), "Problem code, such as `no-spares`. Later versions may add codes."],
        items: [
          z.array(z.string()),
          "The affected workloads, networks, ports, names or addresses.",
        ],
      })),
      "What would fail without the managers.",
    ],
  }),
);

export const hostStatus: z.ZodType<HostStatus> = named(
  "HostStatus",
  modelShape("HostStatus", {
    nodeId: id,
    clusterId: id,
    incarnation: incarnation.nullable(),
    role,
    hostname: z.string(),
    agentVersion: z.string(),
    controlAddress: z.string(),
    vtepAddress: z.string(),
    site: z.string().optional(),
    encryption: z.string(),
    gateway: z.string(),
    connected: z.boolean(),
    leaderAddress: z.string().nullable(),
    clockAheadMs: z.number().exactOptional(),
    proxy: modelShape("ProxyStatus", {
      address: z.string(),
      user: z.string().nullable(),
      problem: z.string().nullable(),
      passwordRefused: z.boolean(),
    }).optional(),
    datesRefused: z.literal(true).exactOptional(),
    leaderConfirmed: z.boolean().optional(),
    aloneSince: timestamp.optional(),
    spares: z.array(
      modelShape("SpareCount", { network: z.string(), free: wholeNumber, wanted: wholeNumber }),
    ).optional(),
    certificateNotAfter: timestamp,
    applied: z.string().nullable(),
    ready: z.boolean(),
    hostFaults: hostFaults.optional(),
    lastError: z.string().nullable(),
    addressFault: z.string().optional(),
    manager: modelShape("OwnManager", {
      role: z.enum(["leader", "follower", "candidate"]),
      term: wholeNumber,
      leaderId: id.nullable(),
      lastIndex: wholeNumber,
      commitIndex: wholeNumber,
      appliedIndex: wholeNumber,
      voters: z.array(id),
      learners: z.array(id),
    }).nullable(),
    faults: peerFaults,
    uncheckedNetworks: z.array(z.string()).optional(),
    paths: z.array(namedPath).optional(),
    ipsec: ipsecView.nullable(),
    unguarded: unguardedNetworks,
    interfaces: z.array(hostInterface).optional(),
    docker: dockerStatus.optional(),
    managerFault: z.string().optional(),
    metricsFault: z.string().optional(),
    resources: modelShape("HostResources", {
      directories: z.array(modelShape("HostResources.directories", {
        purpose: z.enum(["state", "run"]),
        path: z.string(),
        freeBytes: z.number(),
      })),
      openFiles: wholeNumber,
      maxOpenFiles: wholeNumber,
    }).optional(),
    counters: jsonObject,
  }),
);

const peer = { nodeId: id, index: wholeNumber, vtepAddress: addressText };

/** How a network is encrypted, without its secrets. */
const encryption = modelShape("ProjectedEncryption", {
  slot: wholeNumber,
  epochs: [z.array(wholeNumber), "Live epochs, newest first."],
  holders: z.array(modelShape("ProjectedHolder", {
    ...peer,
    bootKey: bytesText(43).nullable(),
    revision: wholeNumber,
    state: z.enum(["attached", "left"]),
  })),
  upTo: wholeNumber,
});

/** This host's projection, without the secrets. */
export const projection = named(
  "Projection",
  modelShape("Projection", {
    v: z.literal(2),
    clusterId: id,
    incarnation: id,
    generation: wholeNumber,
    addressPool: addressText,
    subnets: z.array(addressText).exactOptional(),
    subnets6: z.array(addressText).exactOptional(),
    membersInSubnets: z.array(addressText).exactOptional(),
    plainVxlanPort: wholeNumber,
    workAlone: z.literal("off").exactOptional(),
    podLinkLocal: z.array(addressText).exactOptional(),
    openMetadata: z.array(addressText).exactOptional(),
    cipher: z.literal("auto").exactOptional(),
    copiesDscp: z.literal(true).exactOptional(),
    node: modelShape("Projection.node", {
      id,
      index: wholeNumber,
      vtepAddress: addressText,
      site: z.string().optional(),
      isSpoke: z.literal(true).exactOptional(),
      bootKey: bytesText(43).nullable(),
    }),
    networks: z.array(modelShape("ProjectedNetwork", {
      id,
      name: networkName,
      vni: wholeNumber,
      subnet: addressText,
      addedSubnets: z.array(addressText).exactOptional(),
      subnet6: addressText.exactOptional(),
      mtuBytes: wholeNumber,
      port: wholeNumber,
      unguardedNodes: z.array(id),
      internal: z.boolean(),
      encryption: encryption.nullable(),
      acceptedMtuBytes: wholeNumber.exactOptional(),
      switchover: modelShape("Switchover", { step: z.enum(SWITCHOVER_STEPS), vni: wholeNumber })
        .exactOptional(),
      isReverted: z.literal(true).exactOptional(),
      endpoints: z.array(modelShape("ProjectedEndpoint", {
        id,
        name: endpointName.nullable(),
        aliases,
        spoke: z.string().exactOptional(),
        ports: publishedPorts,
        ip: addressText,
        mac: addressText,
        nodeId: id,
        vtepAddress: addressText,
      })),
      routes: z.array(modelShape("ProjectedRoute", {
        prefix: addressText,
        endpointId: id.nullable(),
        source: addressText.exactOptional(),
        routers: z.array(modelShape("ProjectedRouter", {
          nodeId: id,
          endpointId: id.nullable(),
          source: addressText.exactOptional(),
        })).exactOptional(),
      })).exactOptional(),
    })),
    ingress: z.array(modelShape("IngressPort", {
      protocol,
      hostPort: port,
      vtepAddresses: z.array(addressText),
      standby: z.array(addressText),
      nodeIds: shape({
        serving: [z.array(id), "The node of each serving endpoint."],
        standby: [z.array(id), "The node of each remaining endpoint."],
      }).optional(),
      isEncrypted: z.boolean().optional(),
      switchover: z.enum(SWITCHOVER_STEPS).optional(),
      networkId: id.optional(),
    })),
    ingressHosts: z.array(
      modelShape("IngressHost", {
        nodeId: id,
        vtepAddress: addressText,
        index: wholeNumber.optional(),
        mtuBytes: wholeNumber,
      }),
    ),
    sites: modelShape("ProjectedSites", {
      own: z.string(),
      mtuBytes: wholeNumber,
      hasIpv6: z.boolean().optional(),
      hosts: z.array(modelShape("SiteHost", {
        ...peer,
        site: z.string(),
        publicHosts: z.array(z.string()),
        isRelay: z.boolean(),
        isSpoke: z.literal(true).exactOptional(),
        bootKey: bytesText(43).nullable(),
      })),
      nearOnly: z.array(id),
    }).optional(),
    transit: modelShape("ProjectedTransit", { id, port: wholeNumber, encryption }).optional(),
    retained: z.array(modelShape("RetainedNetwork", {
      id,
      slot: wholeNumber,
      port: wholeNumber,
      epochs: z.array(wholeNumber),
      peers: z.array(modelShape("ProjectedHolder", peer)),
    })),
    installed: z.array(modelShape("InstalledNetwork", {
      networkId: id,
      members: z.array(modelShape("InstalledEpochs", {
        nodeId: id,
        epochs: z.array(wholeNumber),
        upTo: wholeNumber,
        except: refusedSas,
      })),
    })),
    absent: z.array(modelShape("AbsentEndpoint", { id })).optional(),
    goneUpTo: wholeNumber,
    digest: z.string(),
  }),
);
export type ProjectionView = z.output<typeof projection>;

const pin = z.string().regex(/^[a-z2-7]{51}[aq]$/, {
  error: "Copy the pin from `agent ca status`",
});

export const deviceBlockRequest = named(
  "DeviceBlockRequest",
  shape({
    network: [reference, "ID or name of the network."],
    name: [reference, "ID or name of the device."],
  }),
);

export const followRequest = named(
  "FollowRequest",
  shape({
    address: [
      z.string().min(1).max(260),
      "A manager's address or hostname with an optional port, such as `192.0.2.1` or " +
      "`manager.example.com`.",
    ],
    force: [
      z.boolean().optional(),
      "Whether to follow the manager even if it belongs to an earlier cluster generation.",
    ],
    root: [
      pin.optional(),
      "Pin of the manager's root CA (52 base32 characters). Required if this host does not trust that CA.",
    ],
  }),
);

export const addressChoice: z.ZodType<AddressChoice> = named(
  "AddressChoice",
  modelShape("AddressChoice", {
    advertise: z.string().max(64).optional(),
    vtep: z.string().max(64).optional(),
  }),
);

export const advertisedAddresses: z.ZodType<AdvertisedAddresses> = named(
  "AdvertisedAddresses",
  modelShape("AdvertisedAddresses", {
    controlAddress: z.string(),
    vtepAddress: z.string(),
    confirmed: z.boolean(),
  }),
);

export const managerFollowed: z.ZodType<ManagerAddress> = named(
  "ManagerFollowed",
  modelShape("ManagerAddress", { id, address: z.string().max(64) }),
);
