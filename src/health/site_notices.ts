import { parseSocketAddress } from "../base/mod.ts";
import { QUIC_MTU_BYTES, scopeOf, siteMtuBytesOf, siteOf } from "../protocol/mod.ts";
import type { NodeView } from "../protocol/schema/mod.ts";
import { faultNotices } from "./fault_notices.ts";
import type { Notice, Observation } from "./notice.ts";
import * as say from "./wording.ts";

/** The faults of a host that reaches no relay. */
const CUT_OFF: readonly string[] = ["udp-blocked", "no-relay"];

/** A notice for each manager that hosts of other sites have no address of. */
export function* siteNotices({ nodes = [], managers }: Observation): Iterable<Notice> {
  if (managers === undefined || new Set(nodes.map(siteOf)).size < 2) return;
  const hidden = nodes.filter(isHiddenManager);
  const leader = hidden.find(({ id }) => id === managers.leaderId);
  // Then private addresses are routed between the sites, as with a VPN or on one LAN.
  if (leader !== undefined && nodes.some((node) => isServedFromAfar(node, leader))) return;
  for (const { hostname, controlAddress } of hidden) {
    yield say.managerHidden(hostname, controlAddress);
  }
}

/** One notice for the hubs that have come to be beside spokes, until a person confirms them. */
export function* hubNotices({ sites = [] }: Observation): Iterable<Notice> {
  const names = sites.filter(({ confirmation }) => confirmation === "wanted").map(({ name }) =>
    name
  );
  if (names.length === 0 || !sites.some(({ isSpoke }) => isSpoke)) return;
  yield {
    subject: "hosts",
    tone: "warn",
    title: `Nobody has confirmed that ${say.listed(names)} ${
      names.length === 1 ? "is a hub" : "are hubs"
    }`,
    text: "Hosts in a hub can see every spoke. For a shop, use --spoke. For a site that you " +
      "trust, use --hub.",
    command: `agent site update ${names[0]} --spoke`,
  };
}

/** One notice for the networks that are too narrow for QUIC, unless a person has chosen that. */
export function* quicNotices(
  { nodes = [], networks = [], cluster }: Observation,
): Iterable<Notice> {
  if (cluster === undefined || new Set(nodes.map(siteOf)).size < 2) return;
  const narrow = networks.filter(({ mtuBytes, effectiveMtuBytes = Infinity }) =>
    effectiveMtuBytes < QUIC_MTU_BYTES && (mtuBytes ?? Infinity) >= QUIC_MTU_BYTES
  );
  if (narrow.length === 0) return;
  const leastBytes = Math.min(...narrow.map(({ effectiveMtuBytes = 0 }) => effectiveMtuBytes));
  yield {
    subject: "mtu",
    tone: "warn",
    title: `The MTU of ${say.listed(narrow.map(({ name }) => name))} is too small for QUIC`,
    text: `QUIC needs an MTU of ${QUIC_MTU_BYTES}, so HTTP/3 fails there. One of the hosts ` +
      "runs a version older than 0.3, or has a link MTU below site-mtu " +
      `(${siteMtuBytesOf(cluster.settings)}) or below 1412 bytes. Fix that host, or accept the ` +
      `lower MTU: agent network update NETWORK --mtu ${leastBytes}`,
  };
}

function isHiddenManager({ role, publicAddresses = [], controlAddress }: NodeView): boolean {
  return role === "manager" && publicAddresses.length === 0 &&
    scopeOf(parseSocketAddress(controlAddress).host) === "private";
}

function isServedFromAfar(node: NodeView, leader: NodeView): boolean {
  return node.alive && siteOf(node) !== siteOf(leader) &&
    !node.hostFaults?.some(({ code }) => CUT_OFF.includes(code));
}

/** A notice for each host that sends its packets by TCP. */
export function tcpNotices(nodes: readonly NodeView[]): readonly Notice[] {
  return nodes.filter(({ alive }) => alive).flatMap(({ hostname, hostFaults = [] }) =>
    faultNotices(hostFaults.filter(({ code }) => code === "by-tcp"), { hostname, isRemote: true })
  );
}
