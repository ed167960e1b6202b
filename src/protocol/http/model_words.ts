import authority from "../../model/authority.ts" with { type: "text" };
import cluster from "../../model/cluster.ts" with { type: "text" };
import connections from "../../model/connections/connections.ts" with { type: "text" };
import devices from "../../model/devices/devices.ts" with { type: "text" };
import dialTrial from "../../model/dial_trial.ts" with { type: "text" };
import event from "../../model/event.ts" with { type: "text" };
import fault from "../../model/fault.ts" with { type: "text" };
import host from "../../model/host.ts" with { type: "text" };
import hostInterface from "../../model/host_interface.ts" with { type: "text" };
import kubernetes from "../../model/kubernetes.ts" with { type: "text" };
import listings from "../../model/listings.ts" with { type: "text" };
import networkOptions from "../../model/network_options.ts" with { type: "text" };
import operator from "../../model/operator.ts" with { type: "text" };
import pairCheck from "../../model/pair_check.ts" with { type: "text" };
import prefixUses from "../../model/prefix_uses.ts" with { type: "text" };
import projection from "../../model/projection.ts" with { type: "text" };
import protocol from "../../model/protocol.ts" with { type: "text" };
import questions from "../../model/questions.ts" with { type: "text" };
import rollout from "../../model/releases/rollout.ts" with { type: "text" };
import routes from "../../model/routes.ts" with { type: "text" };
import rules from "../../model/rules.ts" with { type: "text" };
import sites from "../../model/sites.ts" with { type: "text" };
import trace from "../../model/trace.ts" with { type: "text" };
import traffic from "../../model/traffic.ts" with { type: "text" };

/** The files of `model` whose types are in the API, as text: so their comments are the only copy of the words. */
const SOURCE = [
  authority,
  cluster,
  connections,
  devices,
  dialTrial,
  event,
  fault,
  host,
  hostInterface,
  kubernetes,
  listings,
  networkOptions,
  operator,
  pairCheck,
  prefixUses,
  projection,
  protocol,
  questions,
  rollout,
  routes,
  rules,
  sites,
  trace,
  traffic,
]
  .join("");

/**
 * The comment of a field of an interface of `model`, as one line. `type` is `Settings`, or `Projection.node` for an
 * object that is declared in place. It relies on the layout that `deno fmt` gives.
 */
export function wordsOfModel(type: string, field: string): string | undefined {
  const [name, ...path] = type.split(".");
  const [, heading = "", all = ""] =
    new RegExp(`^export interface ${name}\\b([^{]*)\\{(?:\\}|([^]*?)^\\})`, "m").exec(SOURCE) ?? [];
  const body = path.reduce((outer, part) => outer.split(`readonly ${part}:`)[1] ?? "", all);
  const indent = "  ".repeat(path.length + 1);
  const [, comment] =
    new RegExp(`^${indent}/\\*\\*((?:(?!\\*/)[^])*)\\*/\\s+readonly ${field}\\??:`, "m").exec(
      body,
    ) ?? [];
  if (comment !== undefined) {
    return comment.replace(/\n *\*?/g, "").replace(/\{@linkcode (\w+)\}/g, "`$1`").trim();
  }
  const [, alias = ""] = new RegExp(`^export type ${name} =([^;]*);`, "m").exec(SOURCE) ?? [];
  const bases = `${heading} ${alias}`.match(/\b[A-Z]\w+/g) ?? [];
  return bases.map((base) => wordsOfModel(base, field)).find((words) => words !== undefined);
}
