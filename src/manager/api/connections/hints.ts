/** Explains an empty result that does not mean that nobody has connected. */
import { closestTo, plainTime, quote, walk } from "../../../base/mod.ts";
import type { ConnectionQuery, Network } from "../../../model/mod.ts";
import { parseRuleEnd, ruleNamesOf } from "../../../protocol/mod.ts";
import type { View } from "../control.ts";
import type { KnownHosts } from "./known_hosts.ts";

/** @param query one that has been checked */
export function hintsOf(
  view: View,
  network: Network,
  { since, from, to, port }: ConnectionQuery,
  hosts: KnownHosts,
): readonly string[] {
  const { name, connectionLog: log, createdAtMs } = network;
  // A log that was turned on later has its own warning.
  const isTooEarly = since !== undefined && Date.parse(since) < createdAtMs &&
    log !== undefined && log.sinceMs <= createdAtMs;
  return [
    ...isTooEarly
      ? [
        `The connection log of ${name} begins at ${
          plainTime(createdAtMs)
        }, when the network was created`,
      ]
      : [],
    ...port !== undefined && /^\s*outside/i.test(from ?? "")
      ? ["The log has the workload's own port, not the one that is published on its host"]
      : [],
    ...new Set([from, to].flatMap((filter) => hintOnName(view, network, filter, hosts) ?? [])),
  ];
}

/** The log also has the names of workloads that have ended, so an unknown name is not an error. */
function hintOnName(
  { state }: View,
  network: Network,
  filter: string | undefined,
  hosts: KnownHosts,
): string | null {
  const text = filter?.trim().toLowerCase() ?? "any";
  if (text === "outside" || text.startsWith("*.")) return null;
  const end = parseRuleEnd(text);
  if (end.kind === "host") {
    const isKnown = end.node === "any" || hosts.nodesOf(text).length > 0;
    return isKnown ? null : `The cluster has no host named ${quote(end.node)}`;
  }
  const service = state.services(network.id).find(({ ip }) => ip === text);
  if (service !== undefined) {
    return `${text} is a virtual IP, and the log has its replicas. To select them, use ${service.name}`;
  }
  if (end.kind !== "name") return null;
  const suffix = `.${network.name}`;
  const name = end.name.endsWith(suffix) ? end.name.slice(0, -suffix.length) : end.name;
  const known = [
    ...walk(state.endpointsOf(network.id)).flatMap((endpoint) => ruleNamesOf(endpoint)),
    ...state.services(network.id).map((service) => service.name),
  ];
  if (known.includes(name)) return null;
  if (hosts.nodesOf(`host:${name}`).length > 0) {
    return `${name} is a host. To select its workloads, use host:${name}`;
  }
  // Devices, spokes and outside names are not among the known ones.
  if (/[.:]/.test(name)) return null;
  const meant = closestTo(name, known);
  return `No workload on ${network.name} is named ${quote(name)} now. ` +
    (meant === undefined
      ? `To list the names, run: agent network inspect ${network.name}`
      : `Did you mean ${meant}?`);
}
