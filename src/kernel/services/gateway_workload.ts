import type { Id } from "../../base/mod.ts";
import type { GatewayWorkload, WorkloadPort } from "../gateway/mod.ts";
import type { DesiredBalancer } from "../round/mod.ts";
import { BALANCER_PREFIX } from "./names.ts";

/** A network of this host. */
export interface BalancedNetwork {
  readonly id: Id;
  readonly name: string;
  readonly balancer?: DesiredBalancer;
}

/**
 * To the gateway, a balancer is one more workload with ingress ports, and has its network's id. So the replicas need no link
 * to the gateway, which Docker's containers do not have. None: no published service has a replica on this host.
 */
export function gatewayWorkloadsOf(
  { id, name, balancer }: BalancedNetwork,
): readonly GatewayWorkload[] {
  const services = balancer?.services.filter(({ ingress }) => ingress !== undefined) ?? [];
  if (balancer === undefined || services.length === 0) return [];
  const ports = services.flatMap(({ ip, published = [], ingress }) =>
    published.map((port): WorkloadPort => ({
      ...port,
      mode: "ingress",
      hostAddress: port.hostAddress ?? null,
      endpointId: id,
      ip,
      isUnasked: true,
      ...(ingress?.isStandby && { isStandby: true }),
    }))
  );
  return [{
    id,
    target: { kind: "path", path: `/run/netns/${BALANCER_PREFIX}${name}` },
    addresses: [balancer.ownIp, ...services.map(({ ip }) => ip)],
    hasWayOut: false,
    ports,
  }];
}
