/** Finds beforehand what a host would lack after a boot without its managers. */
import { statfsSync } from "node:fs";
import { type Id, walk } from "../../base/mod.ts";
import type { OfflineOutlook, OfflineRiskCode, Projection, SpareCount } from "../../model/mod.ts";
import { hostsOf, isForIpv6, reachIn } from "../../protocol/mod.ts";
import { type HostPlace, lastUseOf, ownerOf } from "./kept_places.ts";

/** `OVERLAYFS_SUPER_MAGIC` of linux/magic.h. */
const OVERLAYFS = 0x794c7630;

/** What the outlook depends on. */
export interface OutlookFacts {
  readonly projection: Projection | null;
  /** Those of running and of stopped workloads. */
  readonly places: readonly HostPlace[];
  readonly spares: readonly SpareCount[];
  /** Why the projection is not on the disk; null: it is. */
  readonly diskFault: string | null;
  readonly isOnOverlay: boolean;
  readonly silentPeers: readonly string[];
  /** The containers that Docker starts together at a boot, without saying which is which. */
  readonly unnamedAtBoot: readonly { readonly networkId: Id; readonly name: string }[];
}

/** Whether a file is on an overlay file system. */
export function isOnOverlay(path: string): boolean {
  return statfsSync(path).type === OVERLAYFS;
}

/** Pure. */
export function outlookOf(facts: OutlookFacts): OfflineOutlook {
  const { projection, places, spares, diskFault } = facts;
  const only = (code: OfflineRiskCode, ...items: string[]): OfflineOutlook => ({
    workloads: [],
    risks: [{ code, items }],
  });
  if (projection?.workAlone === "off") return only("switched-off");
  if (projection === null || diskFault !== null) {
    return only("no-projection", diskFault ?? "No leader has sent one yet");
  }
  const isIpv6 = projection.node.vtepAddress.includes(":");
  const found: Partial<Record<OfflineRiskCode, readonly string[]>> = {
    "no-kept-places": projection.keepsPlaces === true
      ? []
      : places.flatMap((place) => ownerOf(place) ?? []),
    "nameless": places.flatMap((place) => ownerOf(place) === null ? place.own.ip : []),
    "new-addresses": readdressed(facts),
    "no-spares": places.map(({ network }) => network.name)
      .filter((name) => !spares.some(({ network, free }) => network === name && free > 0)),
    "local-ingress": places.flatMap((place) =>
      lastUseOf(place).ports.filter((port) =>
        isIpv6 || isForIpv6(port) || place.network.encryption !== null
      )
    )
      .flatMap(({ mode, hostPort, protocol }) =>
        mode === "ingress" ? `${hostPort}/${protocol}` : []
      ),
    "far-names": farNames(projection),
    "silent-peers": facts.silentPeers,
  };
  const risks = Object.entries(found).flatMap(([code, items]) =>
    items.length === 0 ? [] : { code, items: distinct(items) }
  );
  return {
    workloads: distinct(places.flatMap((place) => ownerOf(place) ?? [])),
    risks: [...risks, ...facts.isOnOverlay ? only("overlay-root").risks : []],
  };
}

/** The containers that get new endpoints at a boot with a leader, on a network with a host that may miss that. */
function readdressed({ places, unnamedAtBoot }: OutlookFacts): readonly string[] {
  return places.flatMap((place) => {
    const { attached, network: { id, endpoints }, own } = place;
    if (
      attached.isFixed === true || hostsOf(endpoints).every(({ nodeId }) => nodeId === own.nodeId)
    ) {
      return [];
    }
    return unnamedAtBoot.find((one) => one.networkId === id && one.name === ownerOf(place))?.name ??
      [];
  });
}

function farNames(projection: Projection): readonly string[] {
  const reachOf = reachIn(projection);
  return projection.networks.flatMap(({ name: network, endpoints: table }) => {
    const endpoints = walk(table);
    const near = endpoints.filter((one) =>
      one.nodeId === projection.node.id || reachOf(one)?.side === "near"
    );
    const served = new Set(near.flatMap(({ name, aliases }) => [name, ...aliases]));
    return endpoints.flatMap(({ name, aliases }) =>
      name === null || [name, ...aliases].some((one) => served.has(one)) ? [] : `${name}.${network}`
    );
  });
}

function distinct(items: readonly string[]): readonly string[] {
  return [...new Set(items)].sort();
}
