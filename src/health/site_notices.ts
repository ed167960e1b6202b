import { parseSocketAddress } from "../base/mod.ts";
import { scopeOf, siteOf } from "../protocol/mod.ts";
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
