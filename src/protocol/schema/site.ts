import * as z from "zod";
import { machineFields, site } from "./node.ts";
import { common, id, labels, name, pageFields, timestamp, wholeNumber } from "./parts.ts";
import { line } from "./path.ts";
import { modelShape, named, shape } from "./shape.ts";

const IS_SPOKE = "A spoke sees only itself and the hubs. Every site that is not a spoke is a hub.";

/** A change of a site. */
export const siteConversion = named(
  "SiteConversion",
  shape({
    isSpoke: [z.boolean(), IS_SPOKE],
    force: [
      z.boolean().optional(),
      "Continue even if a rule would no longer cover one of the site's workloads.",
    ],
  }),
);
export type SiteConversion = z.output<typeof siteConversion>;

/** A site after a change. */
export const siteView = named(
  "Site",
  shape({
    name: [z.string(), "Site name, as used in a node's `site` field."],
    isSpoke: [z.boolean(), IS_SPOKE],
  }),
);
export type SiteView = z.output<typeof siteView>;

export const siteRequest = named(
  "SiteRequest",
  shape({ name: [site, "Unique among sites."], isSpoke: [z.boolean(), IS_SPOKE] }),
);
export type SiteRequest = z.output<typeof siteRequest>;

export const sitePatch = named(
  "SitePatch",
  shape({
    name: [
      site,
      "New name of the site. Its nodes, tokens, rules and DNS records are updated to match.",
    ],
  }),
);

export const siteRemovalQuery = shape({
  force: [
    z.enum(["true", "false"]).optional(),
    "If true, also remove the site's workers, routes, tokens, rules and DNS records. " +
    "Otherwise, the request fails if any exist.",
  ],
});

export const sitePageQuery = shape({
  ...pageFields,
  after: [site.optional(), "The value of `next` from the previous page."],
});

const siteFields = {
  name: [z.string(), "Site name, as used in a node's `site` field."],
  isSpoke: [z.boolean(), IS_SPOKE],
  confirmation: [
    z.enum(["confirmed", "wanted"]).optional(),
    "Present only for hubs. `confirmed` means that an operator requested the hub, so it " +
    "persists without nodes. `wanted` means that it was created while the cluster had " +
    "spokes. An unconfirmed hub is removed with its last node.",
  ],
  nodeCount: [wholeNumber, "Number of nodes in the site."],
  aliveCount: [
    wholeNumber,
    "Number of the site's nodes that are currently reporting to the leader.",
  ],
  lastSeenAt: [timestamp.nullable(), "The most recent `lastSeenAt` among the site's nodes."],
  line: [line.optional(), "The worst `line` among the site's nodes. Omitted if no node has one."],
  createdAt: common.createdAt,
  revision: common.revision,
} as const;

/** A site, and whether it answers. */
export const siteSummary = named("SiteSummary", shape(siteFields));
export type SiteSummary = z.output<typeof siteSummary>;

export const sitePage = shape({
  items: [z.array(siteSummary), "At most `?limit` sites, ordered by name."],
  next: [
    z.string().nullable(),
    "Value of `?after` for the next page; null when this is the last one.",
  ],
});

/** A site with all that belongs to it. */
export const siteDetails = named(
  "SiteDetails",
  shape({
    ...siteFields,
    nodes: [z.array(z.string()), "Hostnames of the site's nodes."],
    tokens: [z.array(id), "Join tokens for the site."],
    routes: [z.array(z.string()), "Prefixes whose routers are all in this site."],
    rules: [
      z.array(shape({
        network: [z.string(), "Name of the network that the rule belongs to."],
        id: [z.string(), "Rule ID within that network."],
        text: [z.string(), "The rule in rule file syntax."],
      })),
      "Rules that refer to the site, its nodes' interfaces, or addresses behind its routes.",
    ],
    records: [
      z.array(shape({
        network: [z.string(), "Name of the network that the record belongs to."],
        name: [z.string(), "The record's name."],
      })).optional(),
      "DNS records that point to the site's workloads by name. Omitted if empty.",
    ],
  }),
);
export type SiteDetails = z.output<typeof siteDetails>;

/** The claims of a waiting host that a different host can have, too. */
export const CLAIMS = ["hostname", "machineId", "serialNumber", "publicAddress"] as const;

export const waitingHostView = named(
  "WaitingHost",
  modelShape("WaitingHost", {
    fingerprint: z.string(),
    site: z.string(),
    hostname: z.string(),
    ...machineFields,
    publicAddress: z.string(),
    tokenId: id,
    isKeyShared: z.literal(true).optional(),
    equalClaims: [
      z.array(z.enum(CLAIMS)),
      "The fields whose values are shared with another waiting host or a member. Only the " +
      "fingerprint is verified.",
    ],
    since: [timestamp, "When the host first contacted the leader."],
  }),
);
export type WaitingHostView = z.output<typeof waitingHostView>;

export const waitingHostsView = shape({
  items: [z.array(waitingHostView), "Hosts awaiting approval, oldest request first."],
});

export const approvalRequest = named(
  "Approval",
  modelShape("Approval", {
    site: site.optional(),
    newSite: z.boolean().optional(),
    hostname: name.optional(),
    labels: labels.optional(),
  }),
);
export type ApprovalRequest = z.output<typeof approvalRequest>;

export const approvedHost = named(
  "ApprovedHost",
  shape({
    nodeId: [id, "The new node. The host is notified within 30 seconds."],
    hostname: [z.string(), "The name of the node."],
    site: [z.string(), "The node's spoke."],
    fingerprint: [z.string().optional(), "The fingerprint of the approved key."],
  }),
);
export type ApprovedHost = z.output<typeof approvedHost>;
