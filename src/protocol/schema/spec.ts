import * as z from "zod";
import type { SettingName, SpecLists } from "../../model/mod.ts";
import { MAX_ROUTES, MAX_RULES, MAX_SERVICES, MAX_STANDBYS } from "../mod.ts";
import { networkFields } from "./network.ts";
import { addressText, endpointName, id, listOf, name, reference, wholeNumber } from "./parts.ts";
import { ruleFields } from "./rule.ts";
import { serviceFields } from "./service.ts";
import { modelShape, named, shape } from "./shape.ts";
import { siteRequest } from "./site.ts";

const rule = shape(ruleFields);
export type RuleSpec = z.output<typeof rule>;

const routerFields = {
  node: [reference, "Hostname or id of the router's node."],
  via: [
    endpointName.nullish(),
    "Name of the workload on that node, which need not exist. By default the host's own interface.",
  ],
} as const;

const route = shape({
  prefix: [addressText, "The addresses behind the router: `192.168.7.0/24`."],
  ...routerFields,
  standbys: [
    listOf(shape(routerFields), 0, MAX_STANDBYS).optional(),
    "The routers that take over, in their order.",
  ],
  keepsSource: [
    z.boolean().optional(),
    "Whether connections into a LAN keep their source address. False by default.",
  ],
  to: [
    addressText.optional(),
    "The real prefix of a host's LAN, to which the host maps `prefix` one to one. By default the route is not mapped.",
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
    "Enables multicast and broadcast. An empty object is enough. Null disables them.",
  ],
  rotationIntervalMs: [
    networkFields.rotationIntervalMs[0].nullable(),
    networkFields.rotationIntervalMs[1],
  ],
  rules: [listOf(rule, 0, MAX_RULES.network).optional(), "All its rules."],
  routes: [
    listOf(route, 0, MAX_ROUTES.network).optional(),
    "All its routes, except pod routes.",
  ],
  services: [listOf(shape(serviceFields), 0, MAX_SERVICES).optional(), "All its services."],
} as const satisfies Record<"name" | SettingName | keyof SpecLists, unknown>;

export const networkSpec = named("NetworkSpec", shape(fields));
export type NetworkSpec = z.output<typeof networkSpec>;

const SET =
  "A new network belongs to this set, which may prune it. A network of a different set then belongs to none.";
const yesOrNo = z.enum(["true", "false"]).optional();

export const specQuery = shape({
  dryRun: [yesOrNo, "If true, only reports what would change."],
  force: [
    yesOrNo,
    "If true, continue even if hosts lose access to addresses in the network's subnet, " +
    "ranges or routes.",
  ],
  set: [name.optional(), SET],
  newId: [
    id.optional(),
    "A random id for a new network. Only a manager's own agent may give one: Docker needs " +
    "it before the network is created.",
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
      "Traffic that encryption may interrupt and, in a dry run, parts of the request that " +
      "would currently have no effect. Absent: none.",
    ],
    subnet: [
      addressText.optional(),
      "Dry runs only: the subnet that the network has, or would get now.",
    ],
    subnet6: [addressText.optional(), "The same for its IPv6 prefix."],
    tag: [
      wholeNumber.optional(),
      "Dry runs only: send it as `If-Match`, in quotes, to get these changes or none. 0: " +
      "there is no such network.",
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
  $schema: [z.string().optional(), "For editors. It has no effect."],
  set: [name.optional(), SET],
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
