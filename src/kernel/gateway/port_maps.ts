/** The maps of the gateway's table that say where ports of the host lead. */
import { IpAddress, present } from "../../base/mod.ts";
import {
  type NftKey,
  type NftSetId,
  type NftStatement,
  packetField,
} from "../../lib/netlink/mod.ts";
import type { PublishedPort } from "../../model/mod.ts";
import type { HostPort } from "../access/mod.ts";
import type { DesiredGateway, GatewayWorkload, WorkloadPort } from "./desired.ts";
import { markOf } from "./names.ts";

/** The kernel's numbers. */
export const PROTOCOLS: Readonly<Record<PublishedPort["protocol"], number>> = { tcp: 6, udp: 17 };

/** The map from ports of the host to ports of workloads. */
export const PUBLISHED: NftSetId = {
  name: "published",
  key: ["inet_proto", "inet_service"],
  data: ["ipv4_addr", "inet_service"],
};

/** Maximum number of targets of a port. It is a multiple of each number from 1 to 6: up to six targets get equal shares. */
const PLACES = 60;

/** Puts a random place into the packet's mark. */
export const CHOOSE_PLACE: NftStatement = {
  set: packetField.metaMark,
  to: { randomBelow: PLACES },
};

/** The key of the next two maps. Each port in mode `ingress` has {@linkcode PLACES} places, which its targets share. */
export const PORT_AND_PLACE = [packetField.l4proto, packetField.thDport, packetField.metaMark];

/** The map to the marks of peers. It lacks the places that are the share of this host's own workloads. */
export const FORWARDED: NftSetId = {
  name: "forwarded",
  key: ["inet_proto", "inet_service", "mark"],
  data: ["mark"],
};

/** The map to workloads of this host, for connections that do not go on to a peer. */
export const INGRESS: NftSetId = {
  name: "ingress",
  key: ["inet_proto", "inet_service", "mark"],
  data: ["ipv4_addr", "inet_service"],
};

/** The elements of {@linkcode PUBLISHED}. */
export function publishedElements(workloads: readonly GatewayWorkload[]): readonly NftKey[] {
  return workloads.flatMap(({ ports }) =>
    ports.filter(({ mode }) => mode === "host").map(({ protocol, hostPort, ip, port }) => [
      PROTOCOLS[protocol],
      hostPort,
      IpAddress.parse(ip),
      port,
    ])
  );
}

/** The elements of {@linkcode INGRESS}. */
export function ingressElements(workloads: readonly GatewayWorkload[]): readonly NftKey[] {
  return [...groupByPort(workloads).values()].flatMap((sharing) =>
    sharePlaces(sharing).map((
      { protocol, hostPort, ip, port },
      place,
    ) => [PROTOCOLS[protocol], hostPort, place, IpAddress.parse(ip), port])
  );
}

/** The elements of {@linkcode FORWARDED}. */
export function forwardedElements(
  { workloads, forwarded }: Pick<DesiredGateway, "workloads" | "forwarded">,
): readonly NftKey[] {
  const own = groupByPort(workloads);
  return forwarded.filter(({ hosts }) => hosts.length > 0).flatMap((port) =>
    sharePlaces([...own.get(keyOf(port)) ?? [], ...port.hosts]).flatMap((target, place) =>
      typeof target === "string"
        ? [[PROTOCOLS[port.protocol], port.hostPort, place, markOf(target)]]
        : []
    )
  );
}

/** The target of each place. */
function sharePlaces<Target>(targets: readonly Target[]): readonly Target[] {
  return Array.from(
    { length: PLACES },
    (_, place) => present(targets[place % targets.length], "A target"),
  );
}

function groupByPort(
  workloads: readonly GatewayWorkload[],
): ReadonlyMap<string, readonly WorkloadPort[]> {
  const ports = workloads.flatMap(({ ports }) => ports.filter(({ mode }) => mode === "ingress"));
  return Map.groupBy(ports, keyOf);
}

function keyOf({ protocol, hostPort }: HostPort): string {
  return `${protocol} ${hostPort}`;
}
