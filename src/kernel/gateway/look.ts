import type { Id, Slicer } from "../../base/mod.ts";
import {
  findNftDifference,
  getNamespaceId,
  type NftTable,
  replaceNftTable,
  type Request,
} from "../../lib/netlink/mod.ts";
import type { Host, KeptTables } from "../access/mod.ts";
import { type DesiredGateway, isNeeded } from "./desired.ts";
import type { Firewalls } from "./firewalls.ts";
import { findEnded } from "./flows.ts";
import {
  type FoundGateway,
  type FoundNamespace,
  type FoundPeer,
  NO_TUNNEL,
  readElements,
  readGateway,
  readHost,
  readTunnel,
  readWorkload,
} from "./found.ts";
import { TUNNEL_INDEX } from "./names.ts";
import type { OpenPlace, Places } from "./places.ts";
import { hasOtherWayOut } from "./plan_workload_routes.ts";
import type { SeenWorkloads } from "./seen_workloads.ts";
import { forwardingOf, GATEWAY_SETTING_NAMES, HOST_SETTING_NAMES } from "./settings.ts";
import { gatewayTable, hostTable, OPENED, TABLE } from "./tables.ts";
import { findDefaultLink, findWaysOut, interfacesToOpen } from "./ways_out.ts";

/** What {@linkcode look} works with. */
export interface LookOptions {
  readonly host: Host;
  readonly places: Places;
  readonly firewalls: Firewalls;
  readonly slicer: Slicer;
  readonly seen: SeenWorkloads;
}

/** Reads everything that matters to the gateway. Namespaces of workloads that it reads stay open: see {@linkcode Places}. */
export async function look(desired: DesiredGateway, options: LookOptions): Promise<FoundGateway> {
  const { host, places, firewalls, slicer, seen } = options;
  const { workloads, forwarded } = desired;
  const needed = isNeeded(desired);
  const ports = [...workloads.flatMap(({ ports }) => ports), ...forwarded];
  const gateway = places.findGateway();
  const asPeer = ({ namespace: { fd } }: OpenPlace, found: FoundNamespace): FoundPeer => {
    const namespaceId = gateway?.connection.get(getNamespaceId({ fd })) ?? null;
    return { ...found, fd, namespaceId };
  };
  const peers = new Map<Id, FoundPeer>();
  seen.begin();
  for (const { id, target } of workloads) {
    const known = seen.get(id);
    if (known !== null) {
      peers.set(id, known);
      continue;
    }
    const place = places.openWorkload(id, target);
    if (place !== null) peers.set(id, asPeer(place, readWorkload(place.connection)));
    await slicer.pause();
  }
  const ofHost = readHostWithSettings(host, places.host);
  const rules = places.rulesAt("host");
  const known = readElements(rules, OPENED);
  const opened = interfacesToOpen(
    ofHost,
    known === null ? null : new Set(known.map(([name]) => `${name}`)),
  );
  const aim = needed ? "open" : "close";
  const waysOut = findWaysOut(ofHost, findDefaultLink(places.host.connection));
  const withOtherWayOut = [...peers].filter(([, peer]) => hasOtherWayOut(peer)).map(([id]) => id);
  const wantedOfHost = hostTable(ports, opened);
  const hostChanges = needed ? places.tablesAt("host").plan(wantedOfHost) : [];
  return {
    ...readOwn(host, gateway, desired),
    host: asPeer(places.host, ofHost),
    workloads: peers,
    opened,
    ended: findEnded(desired, {
      gateway: gateway === null ? null : places.rulesAt("gateway"),
      wasHostDamaged: hostChanges.length > 0 && findNftDifference(rules, wantedOfHost) !== null,
      hostAddresses: ofHost.addresses.map(({ address }) => address),
    }),
    rules: needed
      ? {
        gateway: changesOf(
          gateway === null ? null : places.tablesAt("gateway"),
          gatewayTable(desired, new Set(withOtherWayOut)),
        ),
        host: hostChanges,
      }
      : { gateway: [], host: places.tablesAt("host").planDeletion(TABLE) },
    firewalld: firewalls.firewalld.look(rules, aim),
    foreignRules: firewalls.look(rules, waysOut, aim),
  };
}

/** Reads the gateway's own namespace. */
function readOwn(
  host: Host,
  place: OpenPlace | null,
  desired: DesiredGateway,
): Pick<FoundGateway, "gateway" | "tunnel"> {
  if (place === null) return { gateway: null, tunnel: NO_TUNNEL };
  const settings = host.readSysctls(place.namespace, GATEWAY_SETTING_NAMES);
  const gateway = { ...readGateway(place.connection), settings };
  // Only the tunnel needs a kernel with routing rules.
  const hasTunnel = desired.tunnel !== null || gateway.links.has(TUNNEL_INDEX);
  return { gateway, tunnel: hasTunnel ? readTunnel(place.connection, gateway) : NO_TUNNEL };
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
