/** What commands say about hosts whose site does not suit a network. */
import type { Node } from "../../model/mod.ts";
import { ownSiteName } from "../places.ts";
import { CARRIER_PORT, DEFAULT_SITE, siteOf } from "../sites.ts";

/** A hostname that is one word for a shell, and no option. It is a worker's word, and root may paste the command. */
const PLAIN_HOSTNAME = /^\w[\w.-]*$/;
/** Maximum number of hosts that get a warning of their own. */
const MAX_LISTED_HOSTS = 10;

/** A host, as far as a warning names it. */
export type NamedHost = Pick<Node, "id" | "facts" | "site">;

/** A host that shares a site although ESP is blocked. */
export interface BlockedHost {
  /** The host. */
  readonly node: NamedHost;
  /** A sentence that says why it stays, or what happens next. */
  readonly outlook: string;
}

/** The command that gives a node a site of its own, beside these sites. */
export function ownSiteCommand(node: NamedHost, sites: readonly string[]): string {
  const site = ownSiteName(node.facts.hostname, [DEFAULT_SITE, ...sites]);
  return `agent node update ${referenceTo(node)} --new-site ${site}`;
}

/** Says that a host was moved out of its site, and how to return. @param node as it was before */
export function formatEspMove(node: NamedHost, site: string): string {
  const { hostname } = node.facts;
  return `ESP (IP protocol 50) is blocked between ${hostname} and the site ${siteOf(node)}, so ` +
    `${hostname} now has a site of its own, ${site}. Its traffic is encrypted and uses UDP port ` +
    `${CARRIER_PORT}. For the faster path, allow ESP between the hosts, then run on a manager: ` +
    `agent node update ${referenceTo(node)} --site ${siteOf(node)}`;
}

/** Says which hosts serve the ingress ports once a joining host has a site of its own. */
export const INGRESS_ACROSS_SITES: string =
  "This host serves the cluster's ingress ports, like every other host outside spokes. " +
  `Connections are forwarded to and from other sites in encrypted form, on UDP port ${CARRIER_PORT}.`;

/** The move of a member into a site that has members. */
export interface SiteMove {
  /** The member. */
  readonly node: NamedHost;
  /** Its new site. */
  readonly site: string;
  /** The names of its encrypted networks. */
  readonly networks: readonly string[];
  /** The command that gives it a site of its own afterwards. */
  readonly undo: string;
}

/** Warns that a move puts a host where encrypted networks do not work. @param peer the member that has tested it */
export function formatBlockedMove(
  { node, site, networks, undo }: SiteMove,
  peer: NamedHost,
): string {
  const { hostname } = node.facts;
  const effect = networks.length > 0
    ? `This move stops its encrypted traffic with the hosts there, on ${networks.join(", ")}`
    : "After this move, encrypted networks cannot connect it to the hosts there";
  return `ESP (IP protocol 50) is blocked between ${hostname} and ${peer.facts.hostname}, in the ` +
    `site ${site}. ${effect}. Allow ESP between the hosts, or run on a manager: ${undo}`;
}

/** Warns that nobody knows whether a host's encrypted networks survive its move. */
export function formatUntestedMove({ node, site, networks, undo }: SiteMove): string {
  return `ESP (IP protocol 50) could not be tested between ${node.facts.hostname} and the site ` +
    `${site}. If it is blocked, this move stops encrypted traffic on ${networks.join(", ")}. ` +
    `In that case, run on a manager: ${undo}`;
}

/** One warning for each host. @param sites the existing sites */
export function blockedEspWarnings(
  hosts: readonly BlockedHost[],
  sites: Iterable<string>,
): string[] {
  if (hosts.length === 0) return [];
  const taken = [DEFAULT_SITE, ...sites];
  const warnings = hosts.slice(0, MAX_LISTED_HOSTS).map(({ node, outlook }) => {
    const command = ownSiteCommand(node, taken);
    taken.push(ownSiteName(node.facts.hostname, taken));
    return `Encrypted networks cannot connect ${node.facts.hostname} to the other hosts of the ` +
      `site ${siteOf(node)}: ESP (IP protocol 50) was blocked when last tested. ${outlook} ` +
      `Allow ESP between the hosts, or run on a manager: ${command}`;
  });
  const more = hosts.length - warnings.length;
  return more === 0 ? warnings : [
    ...warnings,
    `ESP is blocked for ${more} more. \`agent node ls --json\` marks these hosts with "espBlocked".`,
  ];
}

/** The outlook of a host that cannot be moved. @param obstacle a clause about the host; null: the reader may not know it */
export function formatNotMoved(obstacle: string | null): string {
  return `The host is not moved automatically${obstacle === null ? "" : `, because ${obstacle}`}.`;
}

/** Warns that plain networks between two hosts of a site cross the internet in the clear. @param mover the host that should leave */
export function formatPublicCleartext(
  [peer, mover]: readonly [NamedHost, NamedHost],
  sites: Iterable<string>,
  network?: string,
): string {
  const hosts = `${peer.facts.hostname} and ${mover.facts.hostname}`;
  const [subject, remedy] = network === undefined
    ? ["Traffic on plain networks", "Create networks with --encrypted"]
    : [`Traffic on ${network}`, `Run \`agent network update ${network} --encrypted\``];
  return `${subject} is not encrypted between the public addresses of hosts in the site ` +
    `${siteOf(mover)}, such as ${hosts}. ${remedy}, or give each such host a site of its own, ` +
    `on a manager: ${ownSiteCommand(mover, [...sites])}`;
}

function referenceTo({ id, facts: { hostname } }: NamedHost): string {
  return PLAIN_HOSTNAME.test(hostname) ? hostname : id;
}
