import * as z from "zod";
import type { SettingName, SpecLists } from "../../model/mod.ts";
import { MAX_ROUTES, MAX_RULES, MAX_SERVICES, MAX_STANDBYS } from "../mod.ts";
import { networkFields } from "./network.ts";
import { addressText, endpointName, id, listOf, name, reference, wholeNumber } from "./parts.ts";
import { sourceField } from "./route.ts";
import { ruleFields } from "./rule.ts";
import { serviceFields } from "./service.ts";
import { modelShape, named, shape } from "./shape.ts";
import { siteRequest } from "./site.ts";

const rule = shape(ruleFields);
export type RuleSpec = z.output<typeof rule>;

const routerFields = {
  node: [reference, "Hostname or ID of the router's node."],
  via: [
    endpointName.nullish(),
    "Name of the workload on the router's node (default: the host's own interface). " +
    "The workload does not have to exist yet.",
  ],
  source: sourceField,
} as const;

const route = shape({
  prefix: [addressText, "The prefix behind the router, such as `192.168.7.0/24`."],
  ...routerFields,
  standbys: [
    listOf(shape(routerFields), 0, MAX_STANDBYS).optional(),
    "Standby routers, in failover order.",
  ],
  keepsSource: [
    z.boolean().optional(),
    "Whether connections into a LAN keep their source address (default: false).",
  ],
  to: [
    addressText.optional(),
    "Actual prefix of the host's LAN. " +
    "The host maps `prefix` to it one-to-one. By default, the route is not mapped.",
  ],
});

/** The compiler asks for each setting and each list. */
const fields = {
  ...networkFields,
  kubernetes: [
    networkFields.kubernetes[0].nullable(),
    "The ranges of a pod network. Null for other networks.",
  ],
  multicast: [
    networkFields.multicast[0].nullable(),
    "Enables multicast and broadcast. Pass an empty object to use the defaults, or null to disable both.",
  ],
  rotationIntervalMs: [
    networkFields.rotationIntervalMs[0].nullable(),
    networkFields.rotationIntervalMs[1],
  ],
  rules: [listOf(rule, 0, MAX_RULES.network).optional(), "All its rules."],
  routes: [
    listOf(route, 0, MAX_ROUTES.network).optional(),
    "All of the network's routes, except pod routes.",
  ],
  services: [listOf(shape(serviceFields), 0, MAX_SERVICES).optional(), "All its services."],
} as const satisfies Record<"name" | SettingName | keyof SpecLists, unknown>;

export const networkSpec = named("NetworkSpec", shape(fields));
export type NetworkSpec = z.output<typeof networkSpec>;

const SET = "Name of the set that owns newly created networks and can prune them. " +
  "If a network already belongs to another set, the result has a warning, and neither set can prune it.";
const EXCLUSIVE =
  "If true, the set's networks refuse changes from files of other sets or without a set. " +
  "Requires `set`. If omitted, each network keeps its current value.";
const yesOrNo = z.enum(["true", "false"]).optional();

export const specReadQuery = shape({
  full: [
    yesOrNo,
    "If true, also lists the newer options that have their default value, so that writing the " +
    "response back undoes later changes to them. Older clients may reject these fields.",
  ],
  level: [
    z.string().regex(/^[0-9]{1,4}$/, "The level must be a whole number").optional(),
    "The highest format level that the client understands. " +
    "`full` adds no option of a higher level (default: 15).",
  ],
});

export const specQuery = shape({
  dryRun: [yesOrNo, "If true, only reports what would change. A viewer may do that, too."],
  force: [
    yesOrNo,
    "If true, continue even if hosts lose access to addresses in the network's subnet, " +
    "ranges or routes. Also lets an exclusive set take over a network from a set that is not exclusive.",
  ],
  set: [name.optional(), SET],
  exclusive: [yesOrNo, EXCLUSIVE],
  newId: [
    id.optional(),
    "Random ID for a new network, which Docker needs in advance. " +
    "Only a manager's own agent can set this field.",
  ],
});

const change = modelShape("FieldChange", {
  field: z.string(),
  from: z.string().nullable(),
  to: z.string().nullable(),
});

export const specChange = named(
  "SpecChange",
  modelShape("SpecResult", {
    action: z.enum(["created", "changed", "unchanged"]),
    changes: z.array(change),
    omittedChanges: wholeNumber,
    kept: z.array(z.string()),
    warnings: [
      z.array(shape({
        field: [z.string(), "A JSON pointer into the request."],
        message: [z.string(), "A human-readable message."],
      })).optional(),
      "Other sets that list the network, hosts that were moved or need attention, " +
      "traffic that encryption may interrupt and, in a dry run, " +
      "published ports that are in use and parts of the request that would currently have no effect. Omitted if empty.",
    ],
    subnet: [
      addressText.optional(),
      "The network's subnet, or the one it would be assigned now. Present only in dry runs.",
    ],
    subnet6: [
      addressText.optional(),
      "The network's IPv6 prefix, or the one it would be assigned now. Present only in dry runs.",
    ],
    tag: [
      wholeNumber.optional(),
      "Present only in dry runs. Send this value in quotes as `If-Match` to apply exactly " +
      "these changes or fail. It is 0 if the network does not exist.",
    ],
  }),
);
export type SpecChange = z.output<typeof specChange>;

/** Maximum number of networks in a file. */
export const MAX_FILE_NETWORKS = 10_000;

/** Maximum number of sites in a file: one for each worker. */
const MAX_FILE_SITES = 10_000;

/** What `agent export` writes, and `agent apply` reads. */
export const specFile = shape({
  $schema: [z.string().optional(), "Schema reference for editors. The agent ignores it."],
  set: [name.optional(), SET],
  exclusive: [z.boolean().optional(), EXCLUSIVE],
  sites: [
    listOf(siteRequest, 0, MAX_FILE_SITES).optional(),
    "Spokes and confirmed hubs. Omitted sites are unchanged.",
  ],
  networks: [
    listOf(networkSpec, 0, MAX_FILE_NETWORKS),
    "Omitted fields are unchanged, or get their defaults in a new network.",
  ],
});
export type SpecFile = z.output<typeof specFile>;
