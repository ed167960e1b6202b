import { present } from "../../../base/mod.ts";
import type { Site } from "../../../model/mod.ts";
import type { Route } from "../../../protocol/http/mod.ts";
import { formatRule, lineOfSite, spellRule } from "../../../protocol/mod.ts";
import type { SiteSummary } from "../../../protocol/schema/mod.ts";
import { formatTime, noQuery, nothing } from "../../../protocol/schema/parts.ts";
import {
  siteConversion,
  siteDetails,
  sitePage,
  sitePageQuery,
  sitePatch,
  siteRemovalQuery,
  siteRequest,
  siteSummary,
  siteView,
} from "../../../protocol/schema/site.ts";
import { valueOf } from "../../state/mod.ts";
import {
  type ClusterContext,
  clusterRoute,
  type FieldNames,
  Found,
  notFound,
  submit,
} from "../cluster_context.ts";
import type { View } from "../control.ts";
import { pageOf } from "../page.ts";

const IN_PATH = { in: "path", field: "site" } as const;

/** For commands whose `site` came from the path. */
const siteFromPath: FieldNames = (field) => field === "/site" ? null : field;

const listSites = clusterRoute({
  method: "GET",
  path: "/v1/sites",
  operationId: "listSites",
  summary: "List sites and whether they are reachable, ordered by name",
  access: "operator",
  scope: "cluster",
  status: 200,
  problems: [],
  body: nothing,
  query: sitePageQuery,
  reply: sitePage,
  handle: async ({ context, query }) => {
    const view = await context.control.leader().read();
    const sites = view.state.sites.values().map((site) => ({ id: site.name, site }));
    return { body: pageOf(sites, query, ({ site }) => summaryOf(site, view)) };
  },
});

const getSite = clusterRoute({
  method: "GET",
  path: "/v1/sites/{site}",
  operationId: "getSite",
  summary: "Get a site with its nodes, tokens, routes and rules",
  access: "operator",
  scope: "cluster",
  status: 200,
  problems: ["not-found"],
  body: nothing,
  query: noQuery,
  reply: siteDetails,
  isTagged: true,
  handle: async ({ context, param }) => {
    const view = await context.control.leader().read();
    const { state } = view;
    const site = state.sites.get(param);
    if (site === undefined) throw notFound("site", param, IN_PATH);
    const { hosts, tokens, routes, rules, records } = state.partsOfSite(param);
    const hostnameOf = (id: string): string => state.nodes.get(id)?.facts.hostname ?? id;
    const body = {
      ...summaryOf(site, view),
      nodes: hosts.map(({ facts }) => facts.hostname).sort(),
      tokens: tokens.map(({ id }) => id),
      routes: routes.map(({ prefix }) => prefix),
      rules: rules.map(({ networkId, rule }) => ({
        network: present(state.networks.get(networkId), "The network of a rule").name,
        id: rule.id,
        text: formatRule(spellRule(rule, hostnameOf)),
      })),
      ...(records.length > 0 &&
        {
          records: records.map(({ network, record }) => ({
            network: network.name,
            name: record.name,
          })),
        }),
    };
    return { body, revision: site.revision };
  },
});

const createSite = clusterRoute({
  method: "POST",
  path: "/v1/sites",
  operationId: "createSite",
  summary: "Create an empty spoke or confirmed hub",
  access: "operator",
  scope: "cluster",
  status: 201,
  problems: ["name-taken", "upgrade-needed"],
  body: siteRequest,
  query: noQuery,
  reply: siteSummary,
  isTagged: true,
  handle: async (call) => {
    const body = { site: call.body.name, isSpoke: call.body.isSpoke };
    const value = await submit(call, { kind: "site.create", body }, {
      fieldOf: (field) => field === "/site" ? "/name" : field,
    });
    const site = valueOf("site.create", value);
    return {
      body: summaryOf(site, call.context.control.leader().peek()),
      revision: site.revision,
      location: `/v1/sites/${site.name}`,
    };
  },
});

const renameSite = clusterRoute({
  method: "PATCH",
  path: "/v1/sites/{site}",
  operationId: "renameSite",
  summary: "Rename a site, and update its nodes, tokens, rules and DNS records",
  access: "operator",
  scope: "cluster",
  status: 200,
  conditional: "if-match",
  problems: ["not-found", "name-taken", "revision-mismatch", "upgrade-needed"],
  body: sitePatch,
  query: noQuery,
  reply: siteSummary,
  isTagged: true,
  handle: async (call) => {
    const leader = call.context.control.leader();
    const found = new Found(await leader.read(), call);
    const body = { site: found.site(call.param), name: call.body.name, ...found.revisionAsked() };
    const value = await submit(call, { kind: "site.rename", body }, {
      found,
      fieldOf: siteFromPath,
    });
    const site = valueOf("site.rename", value);
    return { body: summaryOf(site, leader.peek()), revision: site.revision };
  },
});

const deleteSite = clusterRoute({
  method: "DELETE",
  path: "/v1/sites/{site}",
  operationId: "deleteSite",
  summary: "Delete a site",
  access: "operator",
  scope: "cluster",
  status: 204,
  conditional: "if-match",
  problems: ["not-found", "in-use", "revision-mismatch", "upgrade-needed"],
  body: nothing,
  query: siteRemovalQuery,
  reply: nothing,
  handle: async (call) => {
    const found = new Found(await call.context.control.leader().read(), call);
    const force = call.query.force === "true";
    const body = {
      site: found.site(call.param),
      ...(force && { force }),
      ...found.revisionAsked(),
    };
    await submit(call, { kind: "site.delete", body }, { found, fieldOf: siteFromPath });
    return { body: undefined };
  },
});

const convertSite = clusterRoute({
  method: "POST",
  path: "/v1/sites/{site}/convert",
  operationId: "convertSite",
  summary: "Convert a site, including its nodes and join tokens, to a spoke or a confirmed hub",
  access: "operator",
  scope: "cluster",
  status: 200,
  problems: [
    "not-found",
    "in-use",
    "name-taken",
    "port-taken",
    "address-taken",
    "subnet-in-use-on-host",
    "upgrade-needed",
  ],
  body: siteConversion,
  query: noQuery,
  reply: siteView,
  handle: async (call) => {
    const { param: site, body: { isSpoke, force } } = call;
    const { state } = await call.context.control.leader().read();
    if (!state.sites.has(site) && !state.tokens.values().some((one) => one.site === site)) {
      throw notFound("site", site, IN_PATH);
    }
    const body = { site, isSpoke, ...(force && { force }) };
    const value = await submit(call, { kind: "site.update", body }, {
      fieldOf: (field) => field === "/isSpoke" ? field : null,
    });
    return { body: { name: site, isSpoke: valueOf("site.update", value).isSpoke } };
  },
});

/** `/v1/sites`. */
export const siteRoutes: readonly Route<ClusterContext>[] = [
  listSites,
  createSite,
  getSite,
  renameSite,
  deleteSite,
  convertSite,
];

function summaryOf(site: Site, { state, liveness }: View): SiteSummary {
  const { name, isSpoke, confirmation, createdAtMs, revision } = site;
  const nodes = [...state.siteMembers.get(name) ?? []].map((id) => liveness(id));
  const seen = nodes.flatMap(({ lastSeenAtMs }) => lastSeenAtMs ?? []);
  return {
    name,
    isSpoke,
    confirmation,
    nodeCount: nodes.length,
    aliveCount: nodes.filter(({ alive }) => alive).length,
    lastSeenAt: seen.length === 0 ? null : formatTime(Math.max(...seen)),
    line: lineOfSite(nodes),
    createdAt: formatTime(createdAtMs),
    revision,
  };
}
