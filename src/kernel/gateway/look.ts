import type { Id, Slicer } from "../../base/mod.ts";
import {
  dumpAddresses,
  findNftDifference,
  getNamespaceId,
  type NftTable,
  replaceNftTable,
  type Request,
} from "../../lib/netlink/mod.ts";
import { findRangeEnd, type Host, type KeptTables, type Namespace } from "../access/mod.ts";
import { atHost, type DesiredGateway, isNeeded, portsOf, type TunnelWay } from "./desired.ts";
import { familyOf, IPV4, IPV6 } from "./families/family.ts";
import {
  findClosed,
  findOpened,
  FORWARDING_NAMES,
  linkSettingNames,
} from "./families/host_forwarding.ts";
import { type Firewalls, gatewayWish, ipv6Wishes } from "./firewalls.ts";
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
import { hostTable } from "./rules/host_table.ts";
import { forwardingOf, GATEWAY_SETTING_NAMES, HOST_SETTING_NAMES } from "./settings.ts";
import type { SettledWorkloads } from "./settled_workloads.ts";
import { gatewayTable, HOST_LINK_TABLE, OPENED } from "./tables.ts";
import {
  findDefaultLink,
  findRoute,
  findWaysOut,
  interfacesToOpen,
  usableLinks,
} from "./ways_out.ts";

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
  const { host, places, slicer, settledWorkloads, underlays } = options;
  const { workloads } = desired;
  const family = familyOf(desired);
  const needed = isNeeded(desired);
  const gateway = places.findGateway();
  if (family === IPV6) places.watchIpv6();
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
    if (place !== null) {
      peers.set(id, asPeer(place, readWorkload(place.connection, family.version)));
    }
    await slicer.pause();
  }
  const { ofHost, ...aboutHost } = (family === IPV4 ? lookAtIpv4Host : lookAtIpv6Host)(
    options,
    needed ? "open" : "close",
  );
  const withOtherWayOut = workloads.map(({ id }) => id).filter((id) =>
    settled.workloads.get(id)?.hasOtherWayOut ?? hasOtherWayOut(peers.get(id) ?? NOTHING)
  );
  const wantedOfHost = hostTable(family, {
    ports: portsOf(atHost(desired)),
    opened: aboutHost.opened,
    routedLinks: desired.routedLinks,
  });
  // A host without an IPv6 address may not forward at all. Then the gateway refuses, so that no program waits.
  const possible = family === IPV6 && usableLinks(ofHost).length === 0
    ? { ...desired, workloads: workloads.map((one) => ({ ...one, hasWayOut: false })) }
    : desired;
  const own = gateway === null ? null : places.tablesAt("gateway");
  const hostChanges = needed ? places.tablesAt("host").plan(wantedOfHost) : [];
  const changes = needed
    ? changesOf(own, gatewayTable(possible, new Set(withOtherWayOut)))
    : own?.planDeletion(family.table) ?? [];
  const areRulesRight = needed && changes.length + hostChanges.length === 0;
  return {
    family: family.version,
    ...aboutHost,
    ...readOwn(host, gateway, desired, settled),
    // After the links: the kernel gives a namespace its id when it describes a link that leads there.
    underlays: new Map([...underlays].map(([way, one]) => [way, { namespaceId: idOf(one) }])),
    ...(desired.tunnels.some(({ way }) => way !== "plain") && { rangeEnd: findRangeEnd(host) }),
    host: asPeer(places.host, ofHost),
    workloads: peers,
    settled: settled.workloads,
    ended: areRulesRight ? { gateway: [], host: [] } : findEnded(desired, {
      gateway: gateway === null ? null : places.rulesAt("gateway"),
      wasHostDamaged: hostChanges.length > 0 &&
        findNftDifference(places.rulesAt("host"), wantedOfHost) !== null,
      hostAddresses: ofHost.addresses.map(({ address }) => address),
    }),
    rules: {
      gateway: changes,
      host: needed ? hostChanges : places.tablesAt("host").planDeletion(family.table),
    },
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
  const { version, forwarding } = familyOf(desired);
  const settings = host.readSysctls(
    place.namespace,
    version === 4 ? GATEWAY_SETTING_NAMES : [forwarding],
  );
  const gateway = { ...readGateway(place.connection, settled, version), settings };
  // Only tunnels need a kernel with routing rules.
  const hasTunnel = desired.tunnels.length > 0 || gateway.links.keys().some(isTunnel);
  return {
    gateway,
    tunnels: hasTunnel ? readTunnels(place.connection, gateway, version) : NO_TUNNELS,
  };
}

function changesOf(tables: KeptTables | null, table: NftTable): readonly Request[] {
  return tables?.plan(table) ?? replaceNftTable(table);
}

/** The host, and what follows from it alone. */
interface AboutHost extends Pick<FoundGateway, "opened" | "shared" | "firewalld" | "foreignRules"> {
  readonly ofHost: FoundNamespace;
}

function lookAtIpv4Host(
  { host, places, firewalls }: LookOptions,
  aim: "open" | "close",
): AboutHost {
  const { namespace, connection } = places.host;
  const found = readHost(connection);
  const names = [...found.links.values()].map(({ name }) => forwardingOf(name));
  const ofHost = {
    ...found,
    settings: host.readSysctls(namespace, [...HOST_SETTING_NAMES, ...names]),
  };
  const rules = places.rulesAt("host");
  const known = readNames(rules, IPV4.table, OPENED);
  const shared = readNames(rules, HOST_LINK_TABLE, OPENED) ?? [];
  const waysOut = findWaysOut(ofHost, findDefaultLink(connection));
  return {
    ofHost,
    opened: interfacesToOpen(ofHost, known && new Set(known), shared),
    shared,
    firewalld: firewalls.firewalldFor(HOST_LINK).look(rules, aim),
    foreignRules: firewalls.look(rules, [gatewayWish(waysOut, aim)]),
  };
}

function lookAtIpv6Host(
  { host, places, firewalls }: LookOptions,
  aim: "open" | "close",
): AboutHost {
  const { namespace, connection } = places.host;
  const found = readHost(connection, 6);
  const links = [...found.links.values()].map(({ name }) => name);
  const common = host.readSysctls(namespace, FORWARDING_NAMES);
  const ofLinks = host.readSysctls(
    namespace,
    links.flatMap((link) => linkSettingNames(common, link)),
  );
  const route = findRoute(connection, IPV6.uplink.address, "entry");
  const ofHost = {
    ...found,
    routes: route === null ? [] : [route],
    settings: new Map([...common, ...ofLinks]),
  };
  const rules = places.rulesAt("host");
  const opened = findOpened(ofHost, readNames(rules, IPV6.table, OPENED));
  const waysOut = findWaysOut(ofHost, findDefaultLink(connection, IPV6));
  const withIpv4 = usableLinks({
    ...found,
    addresses: connection.dump(dumpAddresses({ family: 4 })),
  })
    .map(({ name }) => name);
  return {
    ofHost,
    opened: aim === "open" ? [...opened, ...findClosed(ofHost)] : opened,
    firewalld: null,
    foreignRules: firewalls.look(rules, ipv6Wishes({ links, withIpv4, waysOut }, aim)),
  };
}
