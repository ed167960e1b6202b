/** Refusals and warnings about closing a prefix that is in use. The leader and the hosts word them alike. */
import { Cidr } from "../base/mod.ts";
import type { ClosingPrefix, KubernetesRanges, PrefixUse } from "../model/mod.ts";

/** Maximum number of uses that a host reports. */
export const MAX_PREFIX_USES = 32;

/** Maximum number of uses of one kind that a host reports for one prefix. */
export const MAX_USES_OF_KIND = 3;

/** Maximum number of prefixes that a command avoids. */
export const MAX_AVOIDED = 64;

/** What a prefix can become. */
export const CLOSING_ROLES = [
  "subnet",
  "route",
  "own-lan",
  "pod-range",
  "service-range",
  "source",
] as const satisfies readonly ClosingPrefix["role"][];

/** Maximum number of uses that a refusal names. */
const MAX_NAMED = 6;

/** The order in which a refusal names them: the lasting ones first. */
const ORDER: readonly PrefixUse["kind"][] = ["route", "name-server", "connection"];

/** A use, and the host that has it. */
export interface HostUse extends PrefixUse {
  /** As a sentence names it. */
  readonly hostname: string;
}

/** What a pod network closes. */
export function closingRanges({ podRange, serviceRange }: KubernetesRanges): ClosingPrefix[] {
  return [{ prefix: podRange, role: "pod-range" }, { prefix: serviceRange, role: "service-range" }];
}

/** Why the first of these prefixes that is in use should not be closed, and what to do; null: none is in use. */
export function describeUses(
  prefixes: readonly ClosingPrefix[],
  all: readonly HostUse[],
): string | null {
  for (const [index, closing] of prefixes.entries()) {
    const uses = all.filter((use) => use.index === index);
    if (uses.length === 0) continue;
    return `${closing.prefix} is in use, and would be blocked: ${listUses(uses)}. ` +
      `${adviceForBridge(uses)}${remedyOf(closing)}. To block it anyway, add --force`;
  }
  return null;
}

/** The warning about a subnet that is blocked despite these uses. It begins with the subnet. */
export function warningOfUses(subnet: string, uses: readonly HostUse[]): string {
  return `${subnet} is in use, but hosts block the subnets of all networks: ${listUses(uses)}. ` +
    `${adviceForBridge(uses)}To keep an address reachable, run \`ip route add ADDRESS via ` +
    "GATEWAY` on that host, or recreate the network with a different --subnet.";
}

function listUses(uses: readonly HostUse[]): string {
  const named = uses.toSorted((one, other) => ORDER.indexOf(one.kind) - ORDER.indexOf(other.kind))
    .slice(0, MAX_NAMED).map((use) => `${use.hostname} has ${wordsOf(use)}`);
  return [...named, ...uses.length > MAX_NAMED ? ["and more"] : []].join("; ");
}

function wordsOf({ kind, prefix, interfaceName }: PrefixUse): string {
  const { address } = Cidr.parse(prefix);
  switch (kind) {
    case "route":
      return `a route to ${prefix} via ${interfaceName}`;
    case "name-server":
      return `the name server ${address}`;
    case "connection":
      return `a connection with ${address}`;
    case "own-address":
      return `the address ${address}`;
    case "foreign-address":
      return `no address ${address}`;
  }
}

/** Docker calls a bridge after the id of its network. */
function adviceForBridge(uses: readonly HostUse[]): string {
  for (const { interfaceName = "", hostname } of uses) {
    const [, id] = /^br-([0-9a-f]{12})$/.exec(interfaceName) ?? [];
    if (id === undefined) continue;
    return `That bridge is Docker's network ${id} on ${hostname}: see \`docker network ls\` there. \`docker compose down\` frees its subnet. `;
  }
  return "";
}

function remedyOf({ role }: ClosingPrefix): string {
  if (role === "subnet") return "Choose a different --subnet, or leave it out";
  if (role === "service-range") {
    return "Configure a different Service range in Kubernetes, and pass the same range as --service-range";
  }
  if (role === "pod-range") {
    return 'If that is a previous pod network, see "Move from flannel" in ' +
      "docs/attach/kubernetes.md. Otherwise, create the network with a different --pod-range";
  }
  return "Route a smaller prefix. A host can still reach addresses for which it has its own route";
}
