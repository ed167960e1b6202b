/**
 * The load balancers that implement services' virtual IPs. Start with `services_part.ts`, which shows the path of a
 * connection.
 *
 * Guarantees:
 * - Only connections to a virtual IP are translated.
 * - Workloads can still attach to a network whose balancer has failed.
 *
 * ```ts
 * import type { ServicesPart } from "./mod.ts";
 *
 * const useOf = (services: ServicesPart, networkId: string) => services.readUse(networkId, "10.64.0.2");
 * ```
 *
 * @module
 */
export { AnswerRoutesPart } from "./answer_routes.ts";
export { buildBalancer } from "./desired.ts";
export { gatewayWorkloadsOf } from "./gateway_workload.ts";
export { ServicesPart } from "./services_part.ts";
export { BACK, BALANCER_PREFIX } from "./names.ts";
