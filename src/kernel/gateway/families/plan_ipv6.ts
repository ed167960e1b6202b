/** The steps that only IPv6 has. It can come and go while the gateway stays, and only links that need it have it. */
import type { Id } from "../../../base/mod.ts";
import { deleteAddress, deleteRoute, type NewRoute } from "../../../lib/netlink/mod.ts";
import {
  deletion,
  hasAddress,
  planAddress,
  planRoutes,
  planSettings,
  request,
  withoutIpv6,
} from "../compare.ts";
import { type FoundGateway, type FoundNamespace, NOTHING } from "../found.ts";
import { HOST_LINK, LINK_INDEX, WORKLOAD_LINK } from "../names.ts";
import type { GatewayPlan } from "../plan.ts";
import { planHostRules, planRules, type Step } from "../step.ts";
import { planTunnels } from "../tunnel.ts";
import { usableLinks } from "../ways_out.ts";
import { alone, IPV6, SOLICITING } from "./family.ts";
import { planForwarding } from "./host_forwarding.ts";

const HOST_END = { ...IPV6.host, index: LINK_INDEX };

/** The host's route to the gateway. */
const TO_UPLINK: NewRoute = { destination: alone(IPV6.uplink.address), index: LINK_INDEX };

/** The host's side, when its rules stand and its link is up. A host without an IPv6 address keeps its settings. */
export function planIpv6Host(host: FoundNamespace, opened: readonly string[]): readonly Step[] {
  if (usableLinks(host).length === 0) return [];
  return [
    ...planAddress("host", host, HOST_END, HOST_LINK),
    ...planRoutes("host", host, [TO_UPLINK]),
    ...planForwarding(host, opened, "1"),
  ];
}

/** Takes IPv6 from a workload's end of its link, and with it the routes. */
export function planIpv4Workload(id: Id, workload: FoundNamespace): readonly Step[] {
  return hasAddress(workload, SOLICITING.address, LINK_INDEX)
    ? [withoutIpv6(id, WORKLOAD_LINK)]
    : [];
}

/** Ends IPv6: the host's part first, so that no interface forwards without the host's rules. */
export function planIpv6Removal(found: FoundGateway): GatewayPlan {
  const { host, opened, rules } = found;
  const gateway = found.gateway ?? NOTHING;
  const common = [
    ...planForwarding(host, opened, "0"),
    ...(hasAddress(host, HOST_END.address, LINK_INDEX)
      ? [deletion("host", deleteRoute(TO_UPLINK)), request("host", deleteAddress(HOST_END))]
      : []),
    ...planHostRules(found),
  ];
  const workloads = new Map(
    [...found.workloads].map(([id, one]) => [id, planIpv4Workload(id, one)] as const),
  );
  // The forwarding is last: a restarted agent sees by it that something is left.
  const inGateway = found.gateway === null ? [] : [
    withoutIpv6("gateway", "all"),
    ...gateway.routes.filter(({ type }) => type === "unreachable")
      .map(({ destination }) => deletion("gateway", deleteRoute({ destination }))),
    ...planTunnels([], { ...found, gateway: NOTHING }).flat(),
    ...planRules("gateway", rules.gateway),
    ...planSettings("gateway", gateway, [[IPV6.forwarding, "0"]]),
  ];
  return { common, workloads, tunnels: [inGateway], ports: new Map() };
}
