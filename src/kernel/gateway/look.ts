import type { Id, Slicer } from "../../base/mod.ts";
import { getNamespaceId, replaceNftTable } from "../../lib/netlink/mod.ts";
import {
  findRangeEnd,
  findRoute,
  type Host,
  type Namespace,
  NOTHING,
  type ObservedNamespace,
  observeLinks,
  type OpenNamespace,
} from "../access/mod.ts";
import { type HostNamespace, usableLinks } from "../host_namespace/mod.ts";
import { type DesiredGateway, isNeeded, type TunnelWay } from "./desired.ts";
import { type Family, familyOf, IPV4, IPV6 } from "./families/family.ts";
import { findEnded } from "./flows.ts";
import { isTunnel } from "./names.ts";
import type { GatewayNamespaces } from "./namespaces.ts";
import {
  NO_TUNNELS,
  type ObservedGateway,
  type ObservedPeer,
  readGateway,
  readTunnels,
  readWorkload,
  type Settled,
} from "./observed.ts";
import { hasOtherWayOut } from "./plan_workload_routes.ts";
import { gatewayShare } from "./rules/host_share.ts";
import { GATEWAY_SETTING_NAMES, HOST_SETTING_NAMES } from "./settings.ts";
import type { SettledWorkloads } from "./settled_workloads.ts";
import { gatewayTable } from "./tables.ts";

/** What {@linkcode look} works with. */
export interface LookOptions {
  readonly host: Host;
  readonly namespaces: GatewayNamespaces;
  readonly hostNamespace: HostNamespace;
  readonly slicer: Slicer;
  readonly settledWorkloads: SettledWorkloads;
  /** The ways whose device may exist now, each with the namespace for its socket. */
  readonly underlays: ReadonlyMap<TunnelWay, Namespace>;
}

/** Reads everything that matters to the gateway. Namespaces of workloads that it reads stay open: see {@linkcode GatewayNamespaces}. */
export async function look(
  desired: DesiredGateway,
  options: LookOptions,
): Promise<ObservedGateway> {
  const { host, namespaces, hostNamespace, slicer, settledWorkloads, underlays } = options;
  const { workloads } = desired;
  const family = familyOf(desired);
  const needed = isNeeded(desired);
  const gateway = namespaces.findGateway();
  if (family === IPV6) namespaces.watchIpv6();
  const idOf = ({ fd }: Namespace) => gateway?.connection.get(getNamespaceId({ fd })) ?? null;
  const linkTo = ({ namespace }: OpenNamespace) => ({
    fd: namespace.fd,
    namespaceId: idOf(namespace),
  });
  const peers = new Map<Id, ObservedPeer>();
  const settled = settledWorkloads.begin(gateway, workloads);
  for (const { id, target } of workloads) {
    if (settled.workloads.has(id)) continue;
    const open = namespaces.openWorkload(id, target);
    if (open !== null) {
      peers.set(id, { ...readWorkload(open.connection, family.version), ...linkTo(open) });
    }
    await slicer.pause();
  }
  const ofHost = readHost(options, family);
  const withOtherWayOut = workloads.map(({ id }) => id).filter((id) =>
    settled.workloads.get(id)?.hasOtherWayOut ?? hasOtherWayOut(peers.get(id) ?? NOTHING)
  );
  const inHost = hostNamespace.planGateway(
    family.version,
    needed ? gatewayShare(desired) : null,
    ofHost,
  );
  // A host without an IPv6 address may not forward at all. Then the gateway refuses, so that no program waits.
  const possible = family === IPV6 && usableLinks(ofHost).length === 0
    ? { ...desired, workloads: workloads.map((one) => ({ ...one, hasWayOut: false })) }
    : desired;
  const own = gateway && namespaces.tables;
  const table = needed ? gatewayTable(possible, new Set(withOtherWayOut)) : null;
  const tables = table === null ? [] : [table];
  const rules = own?.planAtOnce(tables, [family.table]) ?? tables.flatMap(replaceNftTable);
  const areRulesRight = needed && rules.length === 0 && !inHost.wereRulesMissing;
  return {
    family: family.version,
    ...readOwn(host, gateway, desired, settled),
    // After the links: the kernel gives a namespace its id when it describes a link that leads there.
    underlays: new Map([...underlays].map(([way, one]) => [way, { namespaceId: idOf(one) }])),
    ...(desired.tunnels.some(({ way }) => way !== "plain") && { rangeEnd: findRangeEnd(host) }),
    host: { ...ofHost, marks: [], ...linkTo(namespaces.host) },
    workloads: peers,
    settled: settled.workloads,
    ended: areRulesRight ? { gateway: [], host: [] } : findEnded(desired, {
      gateway: own?.connection ?? null,
      wasHostDamaged: inHost.wereRulesMissing,
      hostAddresses: ofHost.addresses.map(({ address }) => address),
    }),
    tables,
    rules,
    inHost,
  };
}

/** Reads the gateway's own namespace. */
function readOwn(
  host: Host,
  open: OpenNamespace | null,
  desired: DesiredGateway,
  settled: Settled,
): Pick<ObservedGateway, "gateway" | "tunnels"> {
  if (open === null) return { gateway: null, tunnels: NO_TUNNELS };
  const { version, forwarding } = familyOf(desired);
  const settings = host.readSysctls(
    open.namespace,
    version === 4 ? GATEWAY_SETTING_NAMES : [forwarding],
  );
  const gateway = { ...readGateway(open.connection, settled, version), settings };
  // Only tunnels need a kernel with routing rules.
  const hasTunnel = desired.tunnels.length > 0 || gateway.links.keys().some(isTunnel);
  return {
    gateway,
    tunnels: hasTunnel ? readTunnels(open.connection, gateway, version) : NO_TUNNELS,
  };
}

function readHost({ host, namespaces }: LookOptions, family: Family): ObservedNamespace {
  const { namespace, connection } = namespaces.host;
  const links = observeLinks(connection, family.version);
  if (family === IPV4) {
    return { ...links, settings: host.readSysctls(namespace, HOST_SETTING_NAMES) };
  }
  const route = findRoute(connection, IPV6.uplink.address, "entry");
  return { ...links, routes: route === null ? [] : [route] };
}
