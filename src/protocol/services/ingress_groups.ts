import { grouping } from "../../base/mod.ts";
import type {
  IngressPort,
  ProjectedEndpoint,
  ProjectedNetwork,
  ProjectedService,
} from "../../model/mod.ts";
import { BY_NAME } from "../endpoints/indexes.ts";
import { replicasOf } from "./terms.ts";

const BY_PORT_MODE = grouping<ProjectedEndpoint>(({ ports }) => ports.map(({ mode }) => mode));

/** The endpoints that share some ingress ports. */
export interface IngressGroup {
  /** The ports of the hosts. */
  readonly ports: readonly Pick<IngressPort, "protocol" | "hostPort">[];
  /** All endpoints behind them, ready or not. */
  readonly replicas: readonly ProjectedEndpoint[];
  /** Absent: the endpoints have published the ports themselves. */
  readonly service?: ProjectedService;
}

/** Those that a member of the network knows: of each published service, and of the ports of its own endpoints. */
export function ingressGroupsOf(
  { endpoints, services = [] }: ProjectedNetwork,
): readonly IngressGroup[] {
  const ofServices = services.flatMap((service) =>
    service.published === undefined ? [] : {
      ports: service.published,
      replicas: replicasOf(service, endpoints),
      service,
    }
  );
  const ofEndpoints = BY_PORT_MODE.of(endpoints, "ingress").flatMap(
    ({ ports: all, aliases: [alias] }) => {
      const ports = all.filter(({ mode }) => mode === "ingress");
      if (alias === undefined) return [];
      return {
        ports,
        replicas: BY_NAME.of(endpoints, alias).filter(({ aliases }) => aliases[0] === alias),
      };
    },
  );
  return [...ofServices, ...ofEndpoints];
}
