import * as z from "zod";
import { machineFields, site } from "./node.ts";
import { common, id, labels, name, pageFields, timestamp, wholeNumber } from "./parts.ts";
import { line } from "./path.ts";
import { modelShape, named, shape } from "./shape.ts";

const IS_SPOKE = "A spoke knows only itself and the hubs, which are all other sites.";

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
  shape({ name: [z.string(), "The `site` of its nodes."], isSpoke: [z.boolean(), IS_SPOKE] }),
);
export type SiteView = z.output<typeof siteView>;

export const siteRequest = named(
  "SiteRequest",
  shape({ name: [site, "Unique among sites."], isSpoke: [z.boolean(), IS_SPOKE] }),
);
export type SiteRequest = z.output<typeof siteRequest>;

export const sitePatch = named(
  "SitePatch",
  shape({ name: [site, "The new name. The site's nodes, tokens and rules follow."] }),
);

export const siteRemovalQuery = shape({
  force: [
    z.enum(["true", "false"]).optional(),
    "`true`: remove its workers, routes, tokens and rules, too. Otherwise they block the " +
    "deletion.",
  ],
});

export const sitePageQuery = shape({
  ...pageFields,
  after: [site.optional(), "The value of `next` from the previous page."],
});

const siteFields = {
  name: [z.string(), "The `site` of its nodes."],
  isSpoke: [z.boolean(), IS_SPOKE],
  confirmation: [
    z.enum(["confirmed", "wanted"]).optional(),
    "Hubs only. `confirmed`: an operator requested the hub, so it is kept even without " +
    "nodes. `wanted`: it was created while the cluster had spokes. An unconfirmed hub is " +
    "removed with its last node.",
  ],
  nodeCount: [wholeNumber, "Number of its nodes."],
  aliveCount: [wholeNumber, "Number of those that report to the leader now."],
  lastSeenAt: [timestamp.nullable(), "The latest `lastSeenAt` of its nodes."],
  line: [line.optional(), "The worst `line` of its nodes. Absent: none of them has one."],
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
    nodes: [z.array(z.string()), "Hostnames of its nodes."],
    tokens: [z.array(id), "The join tokens for it."],
    routes: [z.array(z.string()), "Prefixes whose routers are all in it."],
    rules: [
      z.array(shape({
        network: [z.string(), "The name of its network."],
        id: [z.string(), "Its id there."],
        text: [z.string(), "The rule in rule file syntax."],
      })),
      "The rules that name the site, the interface of one of its nodes, or addresses behind those routes.",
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
    since: [timestamp, "When the leader first heard from it."],
  }),
);
export type WaitingHostView = z.output<typeof waitingHostView>;

export const waitingHostsView = shape({
  items: [z.array(waitingHostView), "Those that have waited longest come first."],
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
    nodeId: [id, "The new node. Its host learns of it within 30 seconds."],
    hostname: [z.string(), "The name of the node."],
    site: [z.string(), "Its spoke."],
    fingerprint: [z.string().optional(), "The fingerprint of the approved key."],
  }),
);
export type ApprovedHost = z.output<typeof approvedHost>;
