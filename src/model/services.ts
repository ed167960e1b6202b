import type { Id } from "../base/mod.ts";
import type { PublishedPort } from "./cluster.ts";
import type { TagCondition } from "./command.ts";

/** A port of a service, or a range of them. */
export interface ServicePort extends Pick<PublishedPort, "protocol" | "port"> {
  /** The end of a range that begins at `port`. Absent: it is one port. */
  readonly lastPort?: number | undefined;
  /** Where the replicas listen. Absent: on the same port. A range has none. */
  readonly targetPort?: number | undefined;
}

/** An ingress port that leads to a port of a service. */
export interface ServiceIngress extends Pick<PublishedPort, "protocol" | "hostPort" | "port"> {
  /** `::`: it is for IPv6 clients. Absent: for IPv4 clients. */
  readonly hostAddress?: "::" | undefined;
}

/** How a replica's own host finds out whether the replica works. */
export interface ServiceCheck {
  /** The TCP port to which it connects. */
  readonly port: number;
  /** It sends a GET for this path, and expects a status of 200 to 399. Absent: the connection is enough. */
  readonly path?: string | undefined;
  /** True: the request uses TLS. The certificate is not checked. */
  readonly isHttps?: boolean | undefined;
  /** The name in the request, and in the TLS handshake. Absent: the replica's address. */
  readonly host?: string | undefined;
  /** Absent: 2 s. */
  readonly intervalMs?: number | undefined;
  /** Absent: 2 s. */
  readonly timeoutMs?: number | undefined;
}

/** What a person says of a service. */
export interface ServiceTerms {
  /** The endpoints with this alias or name are its replicas. */
  readonly name: string;
  /** 1 … 32. */
  readonly ports: readonly ServicePort[];
  /** Ingress ports that lead to its ports. Absent: none. */
  readonly published?: readonly ServiceIngress[];
  /** Absent: only the runtime's health check counts. */
  readonly check?: ServiceCheck;
  /** Clients use the replicas of their own host or site while one is ready. Absent: they use all. */
  readonly prefer?: "host" | "site";
  /** True: only replicas that have passed their checks get connections, and keep them. */
  readonly failsClosed?: boolean;
  /** `client-ip`: the connections of one address go to one replica. Absent: each is balanced by itself. */
  readonly affinity?: "client-ip";
  /** True: at a published TCP port, a replica sees the client's address. Absent: it sees the virtual IP. */
  readonly keepsSource?: boolean;
  /** IPv4 addresses behind routes of the network, which serve in place of replicas. Absent: none. */
  readonly addresses?: readonly string[];
}

/** A service as the members of its network see it. */
export interface ProjectedService extends ServiceTerms {
  /** Its virtual IP, in the network's subnet. The IPv6 address follows from it, as that of an endpoint does. */
  readonly ip: string;
}

/** A virtual IP for an alias. It outlasts all replicas. */
export interface NetworkService extends ProjectedService {
  /** Its name is unique in this network. */
  readonly networkId: Id;
}

/**
 * What a host says of a workload of its own that is not ready.
 *
 * - `starting`: it has not passed its checks yet.
 * - `unhealthy`: it has passed its runtime's health check, and now fails it.
 * - `check-failed`: the same for the check of a service.
 * - `paused`, `stopping`: its runtime has frozen it, or has told it to stop.
 */
export type WorkloadTrouble = "starting" | "unhealthy" | "check-failed" | "paused" | "stopping";

/** An endpoint whose workload is not ready, as release 0.4.0 says it: one reason for all its services. */
export interface UnreadyWorkload {
  /** The endpoint's own. */
  readonly id: Id;
  /** What its host has found. */
  readonly reason: WorkloadTrouble;
}

/** `starting`: the workload has not passed the check in this run. `check-failed`: it did, or it ran before the check. */
export type CheckState = "ready" | "starting" | "check-failed";

/** The result of a check. Services with the same check share it. */
export interface CheckResult<State = CheckState> {
  /** As `checkKey` gives it. */
  readonly check: string;
  /** What it says of the workload. */
  readonly state: State;
}

/** What a host has found of one of its workloads. It holds until that host says otherwise. */
export interface WorkloadVerdict {
  /** The endpoint's own. */
  readonly id: Id;
  /** What keeps it out of all services and names. Absent: nothing. */
  readonly reason?: WorkloadTrouble | undefined;
  /** Without those that have no result yet. Absent: none. */
  readonly checks?: readonly CheckResult[] | undefined;
}

/** Why a check keeps a replica out of its service. `unchecked`: it has no result. */
export type CheckTrouble = Exclude<CheckState, "ready"> | "unchecked";

/**
 * Why an endpoint is not ready.
 *
 * - `drained`: a person has taken it out.
 * - `silent`: the leader does not hear its host's agent. The workload may well run.
 * - `unreachable`: its host answers no packets. `lost`: that has lasted too long for a hiccup. Only a host finds these two.
 */
export type UnreadyReason =
  | WorkloadTrouble
  | CheckTrouble
  | "drained"
  | "silent"
  | "unreachable"
  | "lost";

/** How one host's kernel uses a replica. */
export interface ReplicaUse {
  /** Whether it may give the replica new connections. */
  readonly isChosen: boolean;
  /** Number of open TCP connections that it has passed to the replica. */
  readonly connections: number;
}

/** Asks a host how it uses a replica. */
export interface DrainOrder {
  /** The report repeats it. */
  readonly orderId: Id;
  /** The replica's network. */
  readonly networkId: Id;
  /** The replica's address. */
  readonly ip: string;
  /** True: the host first resets the connections that it has passed to the replica. A host before 0.6.0 ignores this. */
  readonly resets?: boolean;
}

/** A host's answer. */
export interface DrainReport {
  /** Version of the format. */
  readonly v: 1;
  /** That of the order. */
  readonly orderId: Id;
  /** Null: the host cannot tell now. */
  readonly use: ReplicaUse | null;
}

/** The commands about services. */
export interface ServiceCommands {
  /** Makes a service, or replaces the terms of one, which keeps its address. Absent `ip`: the highest free one. */
  readonly "service.set": TagCondition & ServiceTerms & {
    readonly networkId: Id;
    readonly ip?: string;
  };
  /** Frees its address. Its name leads to the replicas' own addresses again. */
  readonly "service.delete": TagCondition & Pick<NetworkService, "networkId" | "name">;
  /** A drain also ends when the endpoint is renamed, or its workload stops. */
  readonly "endpoint.drain": {
    readonly id: Id;
    readonly isDrained: boolean;
    readonly ifRevision?: number;
  };
  /** Replaces the verdicts of these endpoints, for the next leader. They end as a drain does. */
  readonly "verdicts.set": { readonly verdicts: readonly WorkloadVerdict[] };
}

/** Asks a host whether other programs have the ports that a service is about to publish. */
export interface PortOrder {
  /** Its report has the same. */
  readonly orderId: Id;
  /** At most 32. */
  readonly ports: readonly Omit<ServiceIngress, "port">[];
}

/** One of those ports that is in use. */
export interface PortConflict {
  /** Its index in the order, from 0. */
  readonly index: number;
  /** The programs that have it, such as `nginx (pid 812)`. */
  readonly holder: string;
}

/** `POST /v1/self/ports`: the answer to a {@linkcode PortOrder}. */
export interface PortReport {
  /** Version of the format. */
  readonly v: 1;
  /** The id of the order that this answers. */
  readonly orderId: Id;
  /** The agent's own published ports are not conflicts. */
  readonly conflicts: readonly PortConflict[];
}

/** What all hosts have answered to a {@linkcode PortOrder}. */
export interface PortSurvey {
  /** Ordered by hostname. */
  readonly conflicts: readonly (PortConflict & { readonly hostname: string })[];
  /** The names of the hosts that did not answer in time. */
  readonly silent: readonly string[];
}
