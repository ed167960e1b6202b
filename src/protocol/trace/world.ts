import type { Id } from "../../base/mod.ts";
import type {
  PresharedKeySupport,
  ProjectedEndpoint,
  ProjectedNetwork,
  ProjectedRules,
} from "../../model/mod.ts";
import type { ReadinessOf } from "../mod.ts";

/** An endpoint, as far as a trace needs it. */
export type TraceEndpoint =
  & Pick<
    ProjectedEndpoint,
    | "id"
    | "name"
    | "aliases"
    | "spoke"
    | "givenNames"
    | "ip"
    | "nodeId"
    | "workloadId"
    | "isHost"
    | "isKept"
  >
  & Partial<Pick<ProjectedEndpoint, "mac" | "ports">>;

/** A network, as far as a trace needs it. */
export interface TraceNetwork extends
  Pick<
    ProjectedNetwork,
    | "id"
    | "name"
    | "subnet"
    | "subnet6"
    | "internal"
    | "egress"
    | "ingress"
    | "banned"
    | "addedSubnets"
    | "routes"
    | "kubernetes"
    | "services"
    | "records"
  > {
  /** All of them. */
  readonly endpoints: readonly TraceEndpoint[];
}

/** A laptop or phone, with the live status from its device host. */
export interface TracedDevice {
  /** The fields of the API's `Device` that a trace needs. */
  readonly device: {
    readonly name: string;
    readonly group: string;
    readonly ip: string;
    readonly state: "active" | "expired" | "blocked";
    readonly hasPresharedKey?: boolean | undefined;
    readonly expiresAt: string;
    readonly grantedUntil?: string | undefined;
    readonly ended?: { readonly reason: "expired" | "blocked" | "recovered" } | undefined;
    readonly allowedIps: readonly string[];
    readonly stale: readonly ("key" | "endpoint" | "prefixes")[];
    readonly status:
      | { readonly lastHandshakeAt: string | null; readonly receivedBytes: number }
      | null;
  };
  /** Its network's tunnel. */
  readonly access: {
    readonly hostname: string | null;
    readonly publicHost: string;
    readonly port: number;
    readonly presharedKeySupport?: PresharedKeySupport | undefined;
  };
  /** The leader's clock. */
  readonly nowMs: number;
}

/** Looks a device up on one network. */
export type DeviceFinder = (networkId: Id, nameOrIp: string) => Promise<TracedDevice | undefined>;

/** All that the caller of a trace may know of the cluster. */
export interface TraceWorld {
  /** All, or those of one host. */
  readonly networks: readonly TraceNetwork[];
  /** The host that traces by itself, and sees no other; null: the leader traces. */
  readonly onlyNodeId: Id | null;
  /** Only the leader has it. */
  readonly findDevice?: DeviceFinder | undefined;
  /** Undefined: the network is open. */
  rulesOf(networkId: Id): ProjectedRules | undefined;
  /** Which endpoints of a network are not ready, and why. */
  readinessOn(networkId: Id): ReadinessOf;
  /** At least those with an outside end, if the network has a border. */
  borderRulesOf(networkId: Id): ProjectedRules["rules"];
  /** What people call a host. */
  hostnameOf(nodeId: Id): string;
  /** Undefined: no such host is known. */
  nodeIdOf(hostname: string): Id | undefined;
  /** Whether the leader lacks the reports of a host. */
  isSilent(nodeId: Id): boolean;
}
