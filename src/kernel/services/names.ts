import { FAR_VXLAN_INDEX } from "../round/mod.ts";

/** Begins the name of each balancer's namespace. The network's name follows. */
export const BALANCER_PREFIX = "agent_lb_";

/** Alias of `lo` in such a namespace. */
export const BALANCER_MARK = "agent balancer";

/** The link for the clients' side of connections. It has this name and ifindex in the sandbox and in the balancer. */
export const FRONT = { name: "lbfront", index: FAR_VXLAN_INDEX - 1 } as const;

/** The same for the replicas' side. */
export const BACK = { name: "lbback", index: FAR_VXLAN_INDEX - 2 } as const;

/** Name of the tables in the sandbox and in the balancer. */
export const SERVICES_TABLE = "agent_services";

/** In the balancer: the mark of packets that leave by {@linkcode BACK}, and the number of their routing table. */
export const TO_BACK = 1;
