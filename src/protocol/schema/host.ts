import * as z from "zod";
import type {
  AddressChoice,
  AdvertisedAddresses,
  Attachment,
  AttachmentRequest,
  DockerStatus,
  HostStatus,
  ManagerAddress,
} from "../../model/mod.ts";
import {
  aliases,
  MAX_ENDPOINTS,
  port,
  protocol,
  publishedPorts,
  publishRequests,
} from "./endpoint.ts";
import type {
  DockerRequest,
  FollowRequest,
  PlanView,
  ProjectionView,
  ShownEncryption,
} from "./host_types.ts";
import { peerFaults, refusedSas, reportedIpsec, unguardedNetworks } from "./node.ts";
import {
  addressText,
  bytesText,
  endpointName,
  id,
  jsonObject,
  name,
  named,
  reference,
  role,
  timestamp,
  wholeNumber,
} from "./parts.ts";

/** The rule of the kernel's `dev_valid_name`: IFNAMSIZ − 1 bytes, no slash, colon or white space. */
const interfaceName = z.string().regex(/^(?!\.{1,2}$)[^/:\s]{1,15}$/, {
  error: "An interface's name is 1 to 15 characters without slash, colon and white space",
});
const path = z.string().max(4096).regex(/^\/[^\0]*$/, { error: "A path is absolute" });
/** Pids in Linux are at most 2²². */
const pid = z.int().min(1).max(4_194_304);
const container = z.string().min(1).max(512);

export const attachmentRequest: z.ZodType<AttachmentRequest> = named(
  "AttachmentRequest",
  z.strictObject({
    netns: path.optional(),
    pid: pid.optional(),
    handover: z.literal(true).optional(),
    container: container.optional(),
    networks: z.array(z.strictObject({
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
          `Leave ${field} out: the agent does not know where an interface goes that it hands over`;
        context.addIssue({ code: "custom", path: [field], message });
      }
      return;
    }
    if ((request.netns === undefined) !== (request.pid === undefined)) return;
    context.addIssue({
      code: "custom",
      path: [request.netns === undefined ? "netns" : "pid"],
      message: "Give either netns, a namespace's path, or pid, a process's number",
    });
  }),
);

export const attachment: z.ZodType<Attachment> = named(
  "Attachment",
  z.strictObject({
    id,
    netns: path.nullable(),
    pid: pid.nullable(),
    container: container.nullable(),
    name: endpointName.nullable(),
    aliases,
    ports: publishedPorts,
    dns: z.strictObject({ nameservers: z.array(addressText), options: z.array(z.string()) }),
    lease: z.boolean(),
    interfaces: z.array(z.strictObject({
      endpointId: id,
      networkId: id,
      networkName: name,
      interface: interfaceName.nullable(),
      ip: addressText,
      prefixLength: wholeNumber,
      mac: addressText,
      mtuBytes: wholeNumber,
    })),
    joinsNetworks: z.boolean(),
    createdAt: timestamp,
  }),
);

export const attachments: z.ZodType<{ readonly items: readonly Attachment[] }> = z.strictObject({
  items: z.array(attachment),
});

export const planView: z.ZodType<PlanView> = z.strictObject({ operations: z.array(z.string()) });

export const dockerRequest: z.ZodType<DockerRequest> = named(
  "DockerRequest",
  z.strictObject({ networks: z.array(name).max(1000).optional() }),
);

export const dockerStatus: z.ZodType<DockerStatus> = named(
  "DockerStatus",
  z.strictObject({ networks: z.array(name), problems: z.array(z.string()) }),
);

export const hostStatus: z.ZodType<HostStatus> = named(
  "HostStatus",
  z.strictObject({
    nodeId: id,
    clusterId: id,
    incarnation: z.strictObject({ generation: wholeNumber, id }).nullable(),
    role,
    hostname: z.string(),
    agentVersion: z.string(),
    controlAddress: z.string(),
    vtepAddress: z.string(),
    encryption: z.string(),
    gateway: z.string(),
    connected: z.boolean(),
    leaderAddress: z.string().nullable(),
    clockAheadMs: z.number().exactOptional(),
    datesRefused: z.literal(true).exactOptional(),
    leaderConfirmed: z.boolean().optional(),
    certificateNotAfter: timestamp,
    applied: z.string().nullable(),
    ready: z.boolean(),
    lastError: z.string().nullable(),
    addressFault: z.string().optional(),
    manager: z.strictObject({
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
    ipsec: reportedIpsec.nullable(),
    unguarded: unguardedNetworks,
    docker: dockerStatus.optional(),
    managerFault: z.string().optional(),
    metricsFault: z.string().optional(),
    resources: z.strictObject({
      directories: z.array(z.strictObject({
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

const encryption: z.ZodType<ShownEncryption> = z.strictObject({
  slot: wholeNumber,
  epochs: z.array(wholeNumber),
  holders: z.array(z.strictObject({
    ...peer,
    bootKey: bytesText(43).nullable(),
    revision: wholeNumber,
    state: z.enum(["attached", "left"]),
  })),
  upTo: wholeNumber,
});

export const projection: z.ZodType<ProjectionView> = named(
  "Projection",
  z.strictObject({
    v: z.literal(2),
    clusterId: id,
    incarnation: id,
    generation: wholeNumber,
    addressPool: addressText,
    plainVxlanPort: wholeNumber,
    node: z.strictObject({
      id,
      index: wholeNumber,
      vtepAddress: addressText,
      bootKey: bytesText(43).nullable(),
    }),
    networks: z.array(z.strictObject({
      id,
      name,
      vni: wholeNumber,
      subnet: addressText,
      mtuBytes: wholeNumber,
      port: wholeNumber,
      unguardedNodes: z.array(id),
      internal: z.boolean(),
      encryption: encryption.nullable(),
      endpoints: z.array(z.strictObject({
        id,
        name: endpointName.nullable(),
        aliases,
        ports: publishedPorts,
        ip: addressText,
        mac: addressText,
        nodeId: id,
        vtepAddress: addressText,
      })),
    })),
    ingress: z.array(z.strictObject({
      protocol,
      hostPort: port,
      vtepAddresses: z.array(addressText),
      standby: z.array(addressText),
    })),
    ingressHosts: z.array(
      z.strictObject({ nodeId: id, vtepAddress: addressText, mtuBytes: wholeNumber }),
    ),
    retained: z.array(z.strictObject({
      id,
      slot: wholeNumber,
      port: wholeNumber,
      epochs: z.array(wholeNumber),
      peers: z.array(z.strictObject(peer)),
    })),
    installed: z.array(z.strictObject({
      networkId: id,
      members: z.array(z.strictObject({
        nodeId: id,
        epochs: z.array(wholeNumber),
        upTo: wholeNumber,
        except: refusedSas,
      })),
    })),
    goneUpTo: wholeNumber,
    digest: z.string(),
  }),
);

export const followRequest: z.ZodType<FollowRequest> = named(
  "FollowRequest",
  z.strictObject({
    address: z.string().min(1).max(64),
    force: z.boolean().optional(),
    root: z.string().regex(/^[a-z2-7]{51}[aq]$/, { error: "Copy the pin from `agent ca status`" })
      .optional(),
  }),
);

export const addressChoice: z.ZodType<AddressChoice> = named(
  "AddressChoice",
  z.strictObject({ advertise: z.string().max(64).optional(), vtep: z.string().max(64).optional() }),
);

export const advertisedAddresses: z.ZodType<AdvertisedAddresses> = named(
  "AdvertisedAddresses",
  z.strictObject({ controlAddress: z.string(), vtepAddress: z.string(), confirmed: z.boolean() }),
);

export const managerFollowed: z.ZodType<ManagerAddress> = named(
  "ManagerFollowed",
  z.strictObject({ id, address: z.string().max(64) }),
);
