import type { Id } from "../../base/mod.ts";
import type { OpenPorts, PublishedPort, WorkloadTarget } from "../../model/mod.ts";
import type { HostPort } from "../access/mod.ts";

/** What the gateway of a host is for. */
export interface DesiredGateway {
  /** All addresses and prefixes in here are of this family. Absent: IPv4. */
  readonly family?: 6;
  /** The same for IPv6, with the same workloads. Absent: nothing needs it. */
  readonly ipv6?: DesiredGateway;
  /** Those that need it. */
  readonly workloads: readonly GatewayWorkload[];
  /** Ports of this host that lead to other hosts. */
  readonly forwarded: readonly ForwardedPort[];
  /** The ways to the gateways of other hosts, at most one of each. Empty when no port needs one. */
  readonly tunnels: readonly DesiredTunnel[];
  /** What must never pass the plain tunnel. Absent: no port of every host leads to an encrypted network. */
  readonly encrypted?: EncryptedIngress;
  /** Absent: there are none. */
  readonly moved?: MovedIngress;
  /** The subnets, and the ranges of this host's pod networks. No packet to them leaves by the gateway. */
  readonly overlayPrefixes: readonly string[];
  /** The setting of that name, with the addresses of both families. Absent: it is empty. */
  readonly openMetadata?: readonly string[];
  /** Those whose workloads need rules of their own. Absent: none. */
  readonly networks?: readonly GatewayNetwork[];
  /** UDP ports to which workloads may not send: other hosts would take their packets for those of this host's VXLAN devices. */
  readonly vxlanPorts: readonly number[];
}

/** A network with routes, or with opened ports of this host. */
export interface GatewayNetwork {
  /** The network's. */
  readonly vni: number;
  /** Ids of the gateway's workloads on it. */
  readonly workloads: readonly Id[];
  /** The prefixes of its routes. */
  readonly routed: readonly string[];
  /** The real prefixes of its mapped routes in this site. Absent: none. */
  readonly realPrefixes?: readonly string[];
  /** The ports that its workloads reach at the host's underlay address. Absent: none. */
  readonly opened?: { readonly address: string; readonly ports: readonly OpenPorts[] };
}

/** Whether the host needs a gateway, or IPv6 in it. */
export function isNeeded({ workloads, forwarded, ipv6 }: DesiredGateway): boolean {
  return workloads.some(({ addresses, ports }) => addresses.length + ports.length > 0) ||
    forwarded.length > 0 || ipv6 !== undefined;
}

/** A gateway that has these workloads, but no IPv6. */
export function withoutIpv6Addresses(workloads: readonly GatewayWorkload[]): DesiredGateway {
  return {
    family: 6,
    workloads: workloads.map(({ id, target }) => ({
      id,
      target,
      addresses: [],
      hasWayOut: false,
      ports: [],
    })),
    forwarded: [],
    tunnels: [],
    overlayPrefixes: [],
    vxlanPorts: [],
  };
}

/** A port that may lead from IPv6 clients to a network with only IPv4. */
export interface Relayable extends HostPort {
  /** Both families have such a port: in IPv6 it leads from the host to the relay, and in IPv4 from there on. */
  readonly isRelayed?: true;
}

/** With those of its ports that are to stay. */
export function filterPorts(
  desired: DesiredGateway,
  stays: (port: Relayable) => boolean,
): DesiredGateway {
  const workloads = desired.workloads.map((one) =>
    one.ports.every(stays) ? one : { ...one, ports: one.ports.filter(stays) }
  );
  return { ...desired, workloads, forwarded: desired.forwarded.filter(stays) };
}

/** A port that leads to a workload of this host, or to other hosts. */
export type GatewayPort = WorkloadPort | ForwardedPort;

/** All its ports. */
export function portsOf(
  { workloads, forwarded }: DesiredGateway,
): readonly GatewayPort[] {
  return [...workloads.flatMap(({ ports }) => ports), ...forwarded];
}

/** With the ports that the host leads to the gateway in this family. */
export function atHost(desired: DesiredGateway): DesiredGateway {
  return desired.family === 6 ? desired : filterPorts(desired, ({ isRelayed }) => !isRelayed);
}

/** With the ports that the gateway translates in this family. */
export function translated(desired: DesiredGateway): DesiredGateway {
  return desired.family === 6 ? filterPorts(desired, ({ isRelayed }) => !isRelayed) : desired;
}

/** The ports at which the agent listens in this family. */
export function relayedPortsOf(desired: DesiredGateway): readonly GatewayPort[] {
  return desired.family === 6 ? portsOf(desired).filter(({ isRelayed }) => isRelayed) : [];
}

/** A port in mode `ingress` with workloads of other hosts behind it. This host may have some, too. */
export interface ForwardedPort extends Relayable {
  /** True when the connections of one client address go to one host. */
  readonly hasAffinity?: true;
  /** Identities of the peers that get new connections: one entry for each of their workloads. */
  readonly hosts: readonly string[];
  /** The peers that get no new connections, but keep those of TCP. */
  readonly standby: readonly string[];
}

/** The ports of every host that lead to encrypted networks. */
export interface EncryptedIngress {
  /** All of them, wherever their workloads are. */
  readonly ports: readonly Pick<HostPort, "protocol" | "hostPort">[];
  /** Addresses of this host's endpoints behind them. */
  readonly addresses: readonly string[];
}

/** The ports whose network was encrypted later. Their connections from before have the marks of the plain tunnel. */
export interface MovedIngress extends EncryptedIngress {
  /** The identities of each peer in the two tunnels of the site. */
  readonly peers: readonly { readonly plain: string; readonly sealed: string }[];
}

/** `plain`: inside the site, in the clear. `sealed`: inside the site, in ESP. `far`: to other sites, in ESP. */
export type TunnelWay = "plain" | "sealed" | "far";

/** A gateway at an end of a tunnel. */
export interface TunnelEnd {
  /** The host's IPv4 address in marks, routes and translations. `tunnel.ts` says which it is on each way. */
  readonly identity: string;
  /** Where VXLAN packets for it go: IPv4 or IPv6. */
  readonly vtepAddress: string;
}

/** A VXLAN device between the gateways. */
export interface DesiredTunnel {
  /** Which of them. */
  readonly way: TunnelWay;
  /** This host. */
  readonly local: TunnelEnd;
  /** The UDP port of plain networks, or that of the transit keys. */
  readonly port: number;
  /** Maximum size of a packet inside it. */
  readonly mtuBytes: number;
  /** The largest that needs no fragments on its way, if IPv6 has raised the MTU above that. */
  readonly wholeBytes?: number;
  /** Whether the outer header carries the inner DSCP. Absent: no. */
  readonly copiesDscp?: boolean;
  /** The members by which a connection can enter, and those to which it can go on. */
  readonly peers: readonly TunnelEnd[];
}

/** A workload that has a way out or a published port. */
export interface GatewayWorkload {
  /** Id of its first endpoint. */
  readonly id: Id;
  /** Where it is. */
  readonly target: WorkloadTarget;
  /** Its overlay addresses. The first is the source address of what it sends to the outside. Empty: it has no use for IPv6. */
  readonly addresses: readonly string[];
  /** Whether it may begin connections to the outside. */
  readonly hasWayOut: boolean;
  /** Ports of the host that lead to it. */
  readonly ports: readonly WorkloadPort[];
  /** Its runtime holds these ports of the host. Podman does, and fails if the agent holds them too. */
  readonly holdsPorts?: boolean;
  /** True when a sandbox with its own network stack may take its addresses. */
  readonly isSandboxed?: true;
}

/** A published port with the endpoint that it leads to. */
export interface WorkloadPort extends PublishedPort, Relayable {
  /** Which endpoint. */
  readonly endpointId: Id;
  /** Its address. */
  readonly ip: string;
  /** Only a different endpoint that shares the port has asked for this family, or a service has. */
  readonly isUnasked?: true;
  /** It is not ready. It gets new connections to an ingress port only if they have no other target. */
  readonly isStandby?: true;
}

/** The endpoint that fails without this port; null: the host only does not publish it. */
export function askerOf(port: GatewayPort): Id | null {
  return "endpointId" in port && !port.isUnasked ? port.endpointId : null;
}
