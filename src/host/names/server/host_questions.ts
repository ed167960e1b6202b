/**
 * Which names the host itself gets from the cluster. Pure.
 *
 * Its resolver sends all of `*.shop` here, although `shop` is a public domain, too. A workload loses the public names with
 * two labels there. A host must not: it would no longer find its registry or its mirror. So it loses only the names that
 * the network has, or has had.
 */
import { WORKLOAD_DOMAIN } from "../../../protocol/mod.ts";
import { isNameOf, parseReverseName } from "./answer.ts";
import type { NamedNetwork } from "./directory.ts";

/**
 * - `cluster`: the cluster's names answer it;
 * - `public`: it ends in the name of a network, but is not the cluster's;
 * - `foreign`: the host should not have asked here. So no alias can take `updates.example.com` from a host.
 */
export type HostQuestion = "cluster" | "public" | "foreign";

/** Sorts a question of a host that is on these networks. */
export function sortHostQuestion(name: string, networks: readonly NamedNetwork[]): HostQuestion {
  if (name === WORKLOAD_DOMAIN || name.endsWith(`.${WORKLOAD_DOMAIN}`)) return "cluster";
  const ip = parseReverseName(name);
  if (ip !== null && networks.some((one) => one.contains(ip))) return "cluster";
  const dot = name.lastIndexOf(".");
  const network = networks.find((one) => one.name === name.slice(dot + 1));
  if (network === undefined) return "foreign";
  return isNameOf(network, name.slice(0, Math.max(dot, 0))) ? "cluster" : "public";
}
