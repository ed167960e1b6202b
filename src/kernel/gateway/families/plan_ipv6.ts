/** The steps that only IPv6 has. It can come and go while the gateway stays, and only links that need it have it. */
import type { Id } from "../../../base/mod.ts";
import { deleteAddress, deleteRoute, type NewRoute } from "../../../lib/netlink/mod.ts";
import {
  deletion,
  GATEWAY_LINK,
  hasAddress,
  HOST,
  NOTHING,
  type ObservedNamespace,
  planAddress,
  planRoutes,
  planSettings,
  request,
  type Step,
  withoutIpv6,
} from "../../access/mod.ts";
import { usableLinks } from "../../host_namespace/mod.ts";
import { GATEWAY, inWorkload, LINK_INDEX, WORKLOAD_LINK } from "../names.ts";
import type { ObservedGateway } from "../observed.ts";
import { type GatewayPlan, planHost, planRules } from "../steps.ts";
import { planTunnels } from "../tunnel.ts";
import { alone, IPV6, SOLICITING } from "./family.ts";

const HOST_END = { ...IPV6.host, index: LINK_INDEX };

/** The host's route to the gateway. */
const TO_UPLINK: NewRoute = { destination: alone(IPV6.uplink.address), index: LINK_INDEX };

/** The host's side, when its rules stand and its link is up. A host without an IPv6 address keeps its settings. */
export function planIpv6Host(host: ObservedNamespace): readonly Step[] {
  if (usableLinks(host).length === 0) return [];
  return [
    ...planAddress(HOST, host, HOST_END, GATEWAY_LINK),
    ...planRoutes(HOST, host, [TO_UPLINK]),
  ];
}

/** Takes IPv6 from a workload's end of its link, and with it the routes. */
export function planIpv4Workload(id: Id, workload: ObservedNamespace): readonly Step[] {
  return hasAddress(workload, SOLICITING.address, LINK_INDEX)
    ? [withoutIpv6(inWorkload(id), WORKLOAD_LINK)]
    : [];
}

/** Ends IPv6: the host's part first, so that no interface forwards without the host's rules. */
export function planIpv6Removal(observed: ObservedGateway): GatewayPlan {
  const { host } = observed;
  const gateway = observed.gateway ?? NOTHING;
  const common = [
    ...(hasAddress(host, HOST_END.address, LINK_INDEX)
      ? [deletion(HOST, deleteRoute(TO_UPLINK)), request(HOST, deleteAddress(HOST_END))]
      : []),
    ...planHost(observed),
  ];
  const workloads = new Map(
    [...observed.workloads].map(([id, one]) => [id, planIpv4Workload(id, one)] as const),
  );
  // The forwarding is last: a restarted agent sees by it that something is left.
  const inGateway = observed.gateway === null ? [] : [
    withoutIpv6(GATEWAY, "all"),
    ...gateway.routes.filter(({ type }) => type === "unreachable")
      .map(({ destination }) => deletion(GATEWAY, deleteRoute({ destination }))),
    ...planTunnels([], { ...observed, gateway: NOTHING }).flat(),
    ...planRules(observed),
    ...planSettings(GATEWAY, gateway, [[IPV6.forwarding, "0"]]),
  ];
  return { common, workloads, tunnels: [inGateway], ports: new Map() };
}
