import type { Id, Slicer } from "../../base/mod.ts";
import {
  findNftDifference,
  getNamespaceId,
  type NftTable,
  replaceNftTable,
  type Request,
} from "../../lib/netlink/mod.ts";
import type { Host, KeptTables, Namespace } from "../access/mod.ts";
import { type DesiredGateway, isNeeded, type TunnelWay } from "./desired.ts";
import { type Firewalls, gatewayWish } from "./firewalls.ts";
import { findEnded } from "./flows.ts";
import {
  type FoundGateway,
  type FoundNamespace,
  type FoundPeer,
  NO_TUNNELS,
  NOTHING,
  readGateway,
  readHost,
  readNames,
  readTunnels,
  readWorkload,
  type Settled,
} from "./found.ts";
import { HOST_LINK, isTunnel } from "./names.ts";
import type { OpenPlace, Places } from "./places.ts";
import { hasOtherWayOut } from "./plan_workload_routes.ts";
import { forwardingOf, GATEWAY_SETTING_NAMES, HOST_SETTING_NAMES } from "./settings.ts";
import type { SettledWorkloads } from "./settled_workloads.ts";
import { gatewayTable, HOST_LINK_TABLE, hostTable, OPENED, TABLE } from "./tables.ts";
import { findDefaultLink, findWaysOut, interfacesToOpen } from "./ways_out.ts";

/** What {@linkcode look} works with. */
export interface LookOptions {
  readonly host: Host;
  readonly places: Places;
  readonly firewalls: Firewalls;
  readonly slicer: Slicer;
  readonly settledWorkloads: SettledWorkloads;
  /** The ways whose device may exist now, each with the namespace for its socket. */
  readonly underlays: ReadonlyMap<TunnelWay, Namespace>;
}

/** Reads everything that matters to the gateway. Namespaces of workloads that it reads stay open: see {@linkcode Places}. */
export async function look(desired: DesiredGateway, options: LookOptions): Promise<FoundGateway> {
  const { host, places, firewalls, slicer, settledWorkloads, underlays } = options;
  const { workloads, forwarded } = desired;
  const needed = isNeeded(desired);
  const ports = [...workloads.flatMap(({ ports }) => ports), ...forwarded];
  const gateway = places.findGateway();
  const idOf = ({ fd }: Namespace) => gateway?.connection.get(getNamespaceId({ fd })) ?? null;
  const asPeer = ({ namespace }: OpenPlace, found: FoundNamespace): FoundPeer => ({
    ...found,
    fd: namespace.fd,
    namespaceId: idOf(namespace),
  });
  const peers = new Map<Id, FoundPeer>();
  const settled = settledWorkloads.begin(gateway, workloads);
  for (const { id, target } of workloads) {
    if (settled.workloads.has(id)) continue;
    const place = places.openWorkload(id, target);
    if (place !== null) peers.set(id, asPeer(place, readWorkload(place.connection)));
    await slicer.pause();
  }
  const ofHost = readHostWithSettings(host, places.host);
  const rules = places.rulesAt("host");
  const known = readNames(rules, TABLE, OPENED);
  const shared = readNames(rules, HOST_LINK_TABLE, OPENED) ?? [];
  const opened = interfacesToOpen(ofHost, known && new Set(known), shared);
  const aim = needed ? "open" : "close";
  const waysOut = findWaysOut(ofHost, findDefaultLink(places.host.connection));
  const withOtherWayOut = workloads.map(({ id }) => id).filter((id) =>
    settled.workloads.get(id)?.hasOtherWayOut ?? hasOtherWayOut(peers.get(id) ?? NOTHING)
  );
  const wantedOfHost = hostTable(ports, opened, desired.routedLinks);
  const hostChanges = needed ? places.tablesAt("host").plan(wantedOfHost) : [];
  const changes = needed
    ? changesOf(
      gateway === null ? null : places.tablesAt("gateway"),
      gatewayTable(desired, new Set(withOtherWayOut)),
    )
    : [];
  const areRulesRight = needed && changes.length + hostChanges.length === 0;
  return {
    ...readOwn(host, gateway, desired, settled),
    // After the links: the kernel gives a namespace its id when it describes a link that leads there.
    underlays: new Map([...underlays].map(([way, one]) => [way, { namespaceId: idOf(one) }])),
    host: asPeer(places.host, ofHost),
    workloads: peers,
    settled: settled.workloads,
    opened,
    shared,
    ended: areRulesRight ? { gateway: [], host: [] } : findEnded(desired, {
      gateway: gateway === null ? null : places.rulesAt("gateway"),
      wasHostDamaged: hostChanges.length > 0 && findNftDifference(rules, wantedOfHost) !== null,
      hostAddresses: ofHost.addresses.map(({ address }) => address),
    }),
    rules: {
      gateway: changes,
      host: needed ? hostChanges : places.tablesAt("host").planDeletion(TABLE),
    },
    firewalld: firewalls.firewalldFor(HOST_LINK).look(rules, aim),
    foreignRules: firewalls.look(rules, [gatewayWish(waysOut, aim)]),
  };
}

/** Reads the gateway's own namespace. */
function readOwn(
  host: Host,
  place: OpenPlace | null,
  desired: DesiredGateway,
  settled: Settled,
): Pick<FoundGateway, "gateway" | "tunnels"> {
  if (place === null) return { gateway: null, tunnels: NO_TUNNELS };
  const settings = host.readSysctls(place.namespace, GATEWAY_SETTING_NAMES);
  const gateway = { ...readGateway(place.connection, settled), settings };
  // Only tunnels need a kernel with routing rules.
  const hasTunnel = desired.tunnels.length > 0 || gateway.links.keys().some(isTunnel);
  return { gateway, tunnels: hasTunnel ? readTunnels(place.connection, gateway) : NO_TUNNELS };
}

function changesOf(tables: KeptTables | null, table: NftTable): readonly Request[] {
  return tables?.plan(table) ?? replaceNftTable(table);
}

function readHostWithSettings(
  host: Host,
  { namespace, connection }: OpenPlace,
): FoundNamespace {
  const found = readHost(connection);
  const names = [...found.links.values()].map(({ name }) => forwardingOf(name));
  return { ...found, settings: host.readSysctls(namespace, [...HOST_SETTING_NAMES, ...names]) };
}
