/** The rules of sites that managers and hosts must agree on. */
import type { Id } from "../base/mod.ts";
import type {
  CheckedPath,
  Line,
  LineMeasurement,
  Node,
  PeerPath,
  ProjectedSites,
  Projection,
  Settings,
  SiteHost,
} from "../model/mod.ts";
import { overlayMtuBytes } from "./encapsulation.ts";

/** The site of every node that has not been given a different one. */
export const DEFAULT_SITE = "default";

/** UDP port of the carrier, on every host. */
export const CARRIER_PORT = 19998;

/** The carrier's VXLAN network identifier. Networks begin at 4096. */
export const CARRIER_VNI = 1;

/** All far addresses. The prefix is reserved (RFC 1112 section 4), so no router outside has a use for it. */
export const FAR_PREFIX = "240.65.0.0/16";

/** Maximum number of paths in a report. */
export const MAX_REPORTED_PATHS = 1024;

/** What the size of packets between sites depends on. */
export type WayBetweenSites = Pick<ProjectedSites, "mtuBytes" | "hasIpv6">;

/** Minimum MTU for QUIC over IPv4. Its first datagrams have up to 1,280 bytes, and must not be fragmented. */
export const QUIC_MTU_BYTES = 1308;

/** The setting `siteMtuBytes`. Its default passes the links of the large clouds, PPPoE and most mobile networks. */
export function siteMtuBytesOf({ siteMtuBytes = 1400 }: Pick<Settings, "siteMtuBytes">): number {
  return siteMtuBytes;
}

/** The largest ESP packet that the carrier takes. It is the same for all paths, because a relay may change the family. */
export function carrierMtuBytes({ mtuBytes, hasIpv6 = false }: WayBetweenSites): number {
  return overlayMtuBytes(mtuBytes, { vtepAddress: hasIpv6 ? "::" : "0.0.0.0", encrypted: false });
}

/** The largest packet of a workload that passes between two sites in one piece. */
export function farMtuBytes(way: WayBetweenSites): number {
  const far = { vtepAddress: farAddressOf(1), encrypted: true };
  return overlayMtuBytes(carrierMtuBytes(way), far);
}

/** The site of a node. */
export function siteOf({ site }: { readonly site?: string | undefined }): string {
  return site ?? DEFAULT_SITE;
}

/** Whether a node passes on the packets of pairs that have no direct path. */
export function isRelay({ relay, role }: Pick<Node, "relay" | "role">): boolean {
  return relay ?? role === "manager";
}

/** Each projection needs those of all peers, and a known text is faster to look up. */
const farAddresses = new Map<number, string>();

/** The address by which hosts of other sites know the node with this index. It never changes. */
export function farAddressOf(index: number): string {
  const address = farAddresses.get(index) ?? `240.65.${index >> 8}.${index & 255}`;
  farAddresses.set(index, address);
  return address;
}

/** The order in which paths are shown, from 0: no path, by TCP, relayed, direct, idle. */
export function pathRank(
  { way, isIdle, isByTcp }: Pick<PeerPath, "way" | "isIdle" | "isByTcp">,
): number {
  if (way === "none") return 0;
  if (isIdle) return 4;
  if (isByTcp) return 1;
  return way === "relayed" ? 2 : 3;
}

/** Only the fields that say how packets travel. */
export function checkedPathOf({ way, relayId, roundTripMs, isByTcp }: CheckedPath): CheckedPath {
  return { way, relayId, roundTripMs, ...isByTcp && { isByTcp } };
}

/** Minimum round trip of a path that is too slow for checks and traces. A geostationary satellite stays below it. */
export const SLOW_PATH_MS = 1_000;

/** What follows "the line" in a message, if either end has measured such a round trip; otherwise null. */
export function congestionOf(
  paths: readonly (Pick<CheckedPath, "roundTripMs"> | null | undefined)[],
): string | null {
  const roundTripMs = Math.max(...paths.map((path) => path?.roundTripMs ?? 0));
  if (roundTripMs < SLOW_PATH_MS) return null;
  const seconds = (roundTripMs / 1000).toFixed(1);
  return `is congested or very slow, with a round trip of ${seconds} s. Limit bulk transfers, or enable SQM (such as CAKE) on the router`;
}

/** How this host reaches a member: by its underlay address, or by its far address inside the carrier. */
export interface Reach {
  /** `near`: it is in this host's site. */
  readonly side: "near" | "far";
  /** The VTEP on that side. No two members have the same. */
  readonly address: string;
}

/** Tells the {@linkcode Reach} of a member; null: no packet may be sent to it. */
export type ReachOf = (
  member: { readonly nodeId: Id; readonly vtepAddress: string },
) => Reach | null;

const hostsById = new WeakMap<readonly SiteHost[], ReadonlyMap<Id, SiteHost>>();

/** It is made once for each projection: a hub has thousands. */
export function siteHostsById({ hosts }: ProjectedSites): ReadonlyMap<Id, SiteHost> {
  const known = hostsById.get(hosts);
  if (known !== undefined) return known;
  const byId = new Map<Id, SiteHost>();
  for (const host of hosts) byId.set(host.nodeId, host);
  hostsById.set(hosts, byId);
  return byId;
}

/**
 * The one rule by which a host tells near from far. A member is near only if the projection says so: the underlay
 * address of a far member may belong to a stranger here. The host itself is near.
 */
export function reachIn({ sites, node }: Pick<Projection, "sites" | "node">): ReachOf {
  if (sites === undefined) return ({ vtepAddress }) => ({ side: "near", address: vtepAddress });
  const hosts = siteHostsById(sites);
  const nearOnly = new Set([node.id, ...sites.nearOnly]);
  return ({ nodeId, vtepAddress }) => {
    const host = hosts.get(nodeId);
    if (nearOnly.has(nodeId) || host?.site === sites.own) {
      return { side: "near", address: vtepAddress };
    }
    if (host === undefined || !hosts.has(node.id)) return null;
    return { side: "far", address: farAddressOf(host.index) };
  };
}

/** What the transit keys are called where a network's name stands. No network can have it. */
export const TRANSIT_NAME = "transit keys";

/** Orders lines from the best to the worst. */
export function compareLines(a: LineMeasurement, b: LineMeasurement): number {
  return Number(a.condition !== "ok") - Number(b.condition !== "ok") ||
    (a.lossRatio ?? 0) - (b.lossRatio ?? 0) || a.roundTripMs - b.roundTripMs;
}

/** The line of a site is the worst that one of its hosts reports. */
export function lineOfSite(
  hosts: readonly { readonly line?: Line | undefined }[],
): Line | undefined {
  return hosts.flatMap(({ line }) => line ?? []).sort(compareLines).at(-1);
}
