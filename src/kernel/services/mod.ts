/**
 * The balancers that give services their virtual IPs. `services_part.ts` shows the way of a connection.
 *
 * Contract:
 * - Only connections to a virtual IP are translated.
 * - Workloads still attach to a network whose balancer has failed.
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
