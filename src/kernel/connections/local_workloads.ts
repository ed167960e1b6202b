/** What follows from this host's own workloads: the scope of each place, and whose addresses it sees. Pure. */
import { type Id, IpAddress, type IpFamily, type MacText } from "../../base/mod.ts";
import { dockerBridgeOf } from "../filters/mod.ts";
import { formatTarget } from "../networks/mod.ts";
import { type Desired, type DesiredEndpoint, type DesiredNetwork } from "../round/mod.ts";
import type { TablePlan } from "./table.ts";

/** The places that all networks of a host share. */
export const SHARED_PLACES = ["gateway", "host"] as const;
export type SharedPlace = typeof SHARED_PLACES[number];

/** A container on Docker's gateway bridge. */
export interface BridgedContainer {
  readonly addresses: readonly IpAddress[];
  readonly mac: MacText;
  readonly endpointIds: readonly Id[];
}

/** A workload of this host, as the log of one of its networks knows it. */
export interface LocalWorkload {
  /** On all its networks. */
  readonly endpointIds: readonly Id[];
  readonly otherNetworks: readonly string[];
  /** What it has in the shared places, each as `PLACE ADDRESS`. */
  readonly addresses: readonly string[];
  /** The prefixes that it routes. */
  readonly behind: readonly string[];
}

/** The workloads of one network, by their IPv4 addresses on it. */
export type LocalWorkloads = Readonly<Record<string, LocalWorkload>>;

/** This host's workloads, arranged for the logs. */
export interface LocalScene {
  /** Only of the networks with a log. */
  readonly workloads: ReadonlyMap<Id, LocalWorkloads>;
  /** A place without a logged workload has none. */
  readonly plans: ReadonlyMap<SharedPlace, TablePlan>;
  /** The addresses on Docker's bridge of each endpoint of Docker. Empty: dockerd has not told them, or it has none. */
  readonly onBridge: ReadonlyMap<Id, readonly string[]>;
  /** Whether dockerd has yet to tell the address of a logged container. */
  readonly awaitsDocker: boolean;
}

const BOTH: readonly IpFamily[] = [4, 6];

export function localSceneOf(desired: Desired, bridged: readonly BridgedContainer[]): LocalScene {
  const networks = new Map(desired.networks.map((one) => [one.id, one]));
  const isLogged = ({ networkId }: DesiredEndpoint): boolean =>
    networks.get(networkId)?.connectionLog !== undefined;
  const containers = new Map(bridged.flatMap((one) => one.endpointIds.map((id) => [id, one])));
  const workloads = new Map<Id, Record<string, LocalWorkload>>();
  const [inGateway, exempt]: [IpAddress[], IpAddress[]] = [[], []];
  const onBridge = new Map<Id, readonly string[]>();
  let [hasContainers, awaitsDocker] = [false, false];
  for (const own of Map.groupBy(desired.endpoints, workloadOf).values()) {
    const place = placeOf(own[0]);
    const addresses = place === "host"
      ? containers.get(own[0]?.id ?? "")?.addresses ?? []
      : own.flatMap(({ ip, ip6 }) => place === null ? [] : [ip, ip6 ?? []].flat())
        .map((text) => IpAddress.parse(text));
    const logged = own.filter(isLogged);
    if (place === "host") {
      for (const { id } of own) onBridge.set(id, addresses.map(String));
      const hasEgress = logged.length > 0 && own.some(({ isInternal }) => !isInternal);
      hasContainers ||= hasEgress;
      awaitsDocker ||= hasEgress && addresses.length === 0;
      if (logged.length === 0) exempt.push(...addresses);
    } else if (logged.length > 0) inGateway.push(...addresses);
    for (const { networkId, ip, behind = [] } of logged) {
      workloads.getOrInsert(networkId, {})[ip] = {
        endpointIds: own.map(({ id }) => id),
        otherNetworks: own.filter((one) => one.networkId !== networkId)
          .flatMap((one) => networks.get(one.networkId)?.name ?? []),
        addresses: addresses.map((address) => `${place} ${address}`),
        behind: behind.map(({ prefix }) => prefix),
      };
    }
  }
  const plans = new Map<SharedPlace, TablePlan>();
  if (inGateway.length > 0 && desired.gateway.workloads.length > 0) {
    plans.set("gateway", { scope: { place: "gateway", workloads: inGateway }, versions: BOTH });
  }
  if (hasContainers) {
    const bridge = dockerBridgeOf(desired);
    plans.set("host", { scope: { place: "host", bridge, exempt }, versions: BOTH });
  }
  return { workloads, plans, onBridge, awaitsDocker };
}

/** The plans of a network's own places. A replica's answer reaches a client of this host through the balancer. */
export function ownPlansOf(
  { subnet6, balancer }: DesiredNetwork,
  endpoints: readonly DesiredEndpoint[],
): { readonly sandbox: TablePlan; readonly balancer: TablePlan | undefined } {
  const versions: readonly IpFamily[] = subnet6 === undefined ? [4] : BOTH;
  const local = [...endpoints.map(({ mac }) => mac), ...balancer ? [balancer.backMac] : []];
  return {
    sandbox: { scope: { place: "sandbox", local }, versions },
    balancer: balancer && { scope: { place: "balancer" }, versions },
  };
}

/** Until dockerd has named a container's namespace, each of its endpoints stands alone. */
function workloadOf({ id, target }: DesiredEndpoint): string {
  return target.kind === "handover" && target.path === null ? id : formatTarget(target);
}

/** The egress of the host itself belongs to no network. */
function placeOf(endpoint: DesiredEndpoint | undefined): SharedPlace | null {
  const kind = endpoint?.target.kind ?? "host";
  return kind === "host" ? null : kind === "handover" ? "host" : "gateway";
}
