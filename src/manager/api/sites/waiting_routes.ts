import type { WaitingHost } from "../../../model/mod.ts";
import { ApiProblem, type Route } from "../../../protocol/http/mod.ts";
import { fingerprintOf, siteOf } from "../../../protocol/mod.ts";
import type { WaitingHostView } from "../../../protocol/schema/mod.ts";
import { formatTime, noQuery, nothing } from "../../../protocol/schema/parts.ts";
import {
  approvalRequest,
  approvedHost,
  CLAIMS,
  waitingHostsView,
} from "../../../protocol/schema/site.ts";
import { valueOf } from "../../state/mod.ts";
import {
  type ClusterContext,
  clusterRoute,
  doneOf,
  type FieldNames,
  notFound,
  originOf,
} from "../cluster_context.ts";
import type { View } from "../control.ts";

type Claimant = Partial<Pick<WaitingHost, (typeof CLAIMS)[number]>>;

const listWaitingHosts = clusterRoute({
  method: "GET",
  path: "/v1/waiting-hosts",
  operationId: "listWaitingHosts",
  summary: "List the hosts awaiting approval and their self-reported details",
  access: "operator",
  scope: "cluster",
  status: 200,
  problems: [],
  body: nothing,
  query: noQuery,
  reply: waitingHostsView,
  handle: async ({ context }) => ({
    body: { items: viewsOf(await context.control.leader().read()) },
  }),
});

const approveHost = clusterRoute({
  method: "POST",
  path: "/v1/waiting-hosts/{host}/approve",
  operationId: "approveHost",
  summary: "Approve a waiting host's request to join a spoke. " +
    "Identify the host by its fingerprint or its listed `site`",
  access: "operator",
  scope: "cluster",
  status: 200,
  problems: [
    "not-found",
    "name-taken",
    "node-exists",
    "token-expired",
    "token-used-up",
    "token-dead",
    "address-taken",
    "address-unreachable",
    "encryption-unavailable",
    "quota-exceeded",
    "upgrade-needed",
  ],
  body: approvalRequest,
  query: noQuery,
  reply: approvedHost,
  handle: async (call) => {
    const { context: { control }, body, param, mark } = call;
    const view = await control.leader().read();
    const host = findHost(view.waiting(), param);
    // A repeated request finds its host approved.
    if (host === undefined && mark.by === null) {
      throw notFound("waiting host", param, { in: "path", field: "host" });
    }
    const fingerprint = host?.fingerprint ?? param;
    const outcome = await control.leader().approve(originOf(call), { ...body, fingerprint });
    const { id } = valueOf("node.join", doneOf(outcome, { fieldOf }));
    const node = control.state.nodes.get(id);
    if (node === undefined) throw notFound("node", id, { in: "path", field: "host" });
    const approved = { nodeId: id, hostname: node.facts.hostname, site: siteOf(node) };
    const first = node.certificates.at(-1);
    return { body: { ...approved, fingerprint: first && fingerprintOf(first.spkiHash) } };
  },
});

/** `/v1/waiting-hosts`. */
export const waitingRoutes: readonly Route<ClusterContext>[] = [listWaitingHosts, approveHost];

const fieldOf: FieldNames = (field) =>
  /^(?:\/node|\/node\/facts|\/approval)?(\/(?:site|labels|hostname))/.exec(field)?.[1] ?? null;

/** A stranger can make a key that gives the same short name, but not the same fingerprint. */
function findHost(all: readonly WaitingHost[], text: string): WaitingHost | undefined {
  const bare = (one: string): string => one.toLowerCase().replaceAll("-", "");
  const exact = all.find(({ fingerprint }) => bare(fingerprint) === bare(text));
  const named = exact === undefined ? all.filter(({ site }) => site === text) : [exact];
  if (named.length <= 1) return named[0];
  throw new ApiProblem(
    "invalid-value",
    `${named.length} hosts are waiting to join the site ${text}. Specify one by its fingerprint`,
    { in: "path", field: "host" },
  );
}

function viewsOf(view: View): WaitingHostView[] {
  const waiting = view.waiting();
  if (waiting.length === 0) return [];
  const members = view.state.nodes.values().map(({ facts, ownHostname, machine }): Claimant => (
    { hostname: ownHostname ?? facts.hostname, ...machine }
  ));
  const claimants = [...waiting, ...members];
  const byClaim = new Map(
    CLAIMS.map((claim) => [claim, Map.groupBy(claimants, (one) => one[claim])]),
  );
  return waiting.map(({ sinceMs, ...host }) => ({
    ...host,
    equalClaims: CLAIMS.filter((claim) =>
      host[claim] !== undefined && (byClaim.get(claim)?.get(host[claim])?.length ?? 0) > 1
    ),
    since: formatTime(sinceMs),
  }));
}
