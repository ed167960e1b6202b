import type { IpFamily } from "../../../base/mod.ts";
import { type Connection, dumpLinks, dumpPolicies, type Policy } from "../../../lib/netlink/mod.ts";
import type { Host, Namespace } from "../../access/mod.ts";
import { IPPROTO_UDP } from "../operation.ts";
import { PEER_PRIORITY } from "../picture.ts";

/** Where to look for a bypass. */
export interface BypassContext {
  readonly host: Host;
  /** The host's. */
  readonly namespace: Namespace;
  /** rtnetlink in it. */
  readonly route: Connection;
  /** xfrm in it. */
  readonly xfrm: Connection;
  readonly pause: () => Promise<void>;
}

/**
 * Finds what lets packets of encrypted networks bypass the IPsec policies, though those are in place.
 *
 * @returns the cause and what to do about it; null when there is none now
 */
export async function findBypass(context: BypassContext, family: IpFamily): Promise<string | null> {
  const { host, namespace, route, xfrm, pause } = context;
  const policies = await xfrm.dumpInParts(dumpPolicies(), pause);
  const policy = policies.find((one) => isBypass(one, family));
  if (policy !== undefined) {
    const { selector: { source, destination }, priority } = policy;
    return `another program's IPsec policy lets it pass (src ${source} dst ${destination} dir ` +
      `out priority ${priority}). Give it a priority above ${PEER_PRIORITY}, or delete it`;
  }
  // IPv6 has no such setting, and the loopback link leads to no other host.
  const links = family === 6 ? [] : await route.dumpInParts(dumpLinks(), pause);
  const settings = links.filter(({ loopback }) => !loopback).map(({ name }) =>
    `net/ipv4/conf/${name}/disable_xfrm`
  );
  for (const [name, value] of host.readSysctls(namespace, settings)) {
    if (value !== "0") return `the sysctl ${name} is ${value}. Set it to 0`;
  }
  return null;
}

/** Whether a policy comes before ours and lets UDP out in the clear. */
function isBypass({ direction, selector, priority, action, templates }: Policy, family: IpFamily) {
  return direction === "out" && selector.source.family === family && action === "allow" &&
    templates.length === 0 && priority < PEER_PRIORITY &&
    (selector.protocol === null || selector.protocol === IPPROTO_UDP);
}
