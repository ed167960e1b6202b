import type { Id } from "../../base/mod.ts";
import type { PublishedPort, WorkloadTarget } from "../../model/mod.ts";
import type { HostPort } from "../access/mod.ts";

/** What the gateway of a host is for. */
export interface DesiredGateway {
  /** Those that need it. */
  readonly workloads: readonly GatewayWorkload[];
  /** Ports of this host that lead to other hosts. */
  readonly forwarded: readonly ForwardedPort[];
  /** The way to the gateways of other hosts; null when no port needs it. */
  readonly tunnel: DesiredTunnel | null;
  /** Prefixes of overlay addresses. No packet to them leaves by the gateway. */
  readonly overlayPrefixes: readonly string[];
  /** UDP ports to which workloads may not send: other hosts would take their packets for those of this host's VXLAN devices. */
  readonly vxlanPorts: readonly number[];
}

/** Whether the host needs a gateway. */
export function isNeeded({ workloads, forwarded }: DesiredGateway): boolean {
  return workloads.length > 0 || forwarded.length > 0;
}

/** A port in mode `ingress` with workloads of other hosts behind it. This host may have some, too. */
export interface ForwardedPort extends HostPort {
  /** The peers that get new connections: one entry for each of their workloads. */
  readonly hosts: readonly string[];
  /** The peers that get no new connections, but keep those of TCP. */
  readonly standby: readonly string[];
}

/** The VXLAN device between the gateways. All addresses are IPv4 addresses of the underlay. */
export interface DesiredTunnel {
  /** This host. */
  readonly local: string;
  /** The UDP port of plain networks. */
  readonly port: number;
  /** Maximum size of a packet inside it. */
  readonly mtuBytes: number;
  /** All other members: a connection can enter by each of them. */
  readonly peers: readonly string[];
}

/** A workload that has a way out or a published port. */
export interface GatewayWorkload {
  /** Id of its first endpoint. */
  readonly id: Id;
  /** Where it is. */
  readonly target: WorkloadTarget;
  /** Its overlay addresses. The first is the source address of what it sends to the outside. */
  readonly addresses: readonly string[];
  /** Whether it may begin connections to the outside. */
  readonly hasWayOut: boolean;
  /** Ports of the host that lead to it. */
  readonly ports: readonly WorkloadPort[];
  /** Its runtime holds these ports of the host. Podman does, and fails if the agent holds them too. */
  readonly holdsPorts?: boolean;
}

/** A published port with the endpoint that it leads to. */
export interface WorkloadPort extends PublishedPort {
  /** Which endpoint. */
  readonly endpointId: Id;
  /** Its address. */
  readonly ip: string;
}
