/** Which tunnel leads to which gateway, and where the ports of every host go on to. */
import type { Id } from "../../base/mod.ts";
import type { IngressHost, IngressPort, Projection } from "../../model/mod.ts";
import {
  farAddressOf,
  farMtuBytes,
  ingressPeersOf,
  isBefore,
  needsSealedTunnel,
  overlayMtuBytes,
  reachIn,
  underlayMtuBytesFor,
} from "../../protocol/mod.ts";
import type { DesiredTunnel, MovedIngress, TunnelEnd, TunnelWay } from "../gateway/mod.ts";

/** A tunnel with the nodes of its peers. */
interface Way extends Omit<DesiredTunnel, "peers"> {
  readonly peers: ReadonlyMap<Id, TunnelEnd>;
}

/** Identities of the peers behind a port: one for each endpoint that this host can reach. */
export interface Targets {
  readonly serving: readonly string[];
  readonly standby: readonly string[];
}

/** The tunnels of a host, and the peers to which they take the connections of a port. */
export interface Tunnels {
  readonly tunnels: readonly DesiredTunnel[];
  targetsOf(port: IngressPort): Targets;
  /** Both identities of each peer of the sealed tunnel. */
  successors(): MovedIngress["peers"];
}

/** A target that only the wrong kind of tunnel would reach is left out: nothing falls back to the clear. */
export function buildTunnels(projection: Projection): Tunnels {
  const { copiesDscp } = projection;
  const ways = [...buildPlain(projection), ...buildEncrypted(projection)]
    .filter(({ peers }) => peers.size > 0);
  const peersOn = (way: TunnelWay) => ways.find((one) => one.way === way)?.peers;
  const inClear = new Map(peersOn("plain")?.values().map((end) => [end.vtepAddress, end.identity]));
  return {
    tunnels: ways.map((way) => ({
      ...way,
      ...(copiesDscp && { copiesDscp }),
      peers: [...way.peers.values()],
    })),
    successors: () =>
      nearHosts(projection).flatMap((host) => {
        const sealed = peersOn("sealed")?.get(host.nodeId)?.identity;
        return sealed === undefined ? [] : [{ plain: plainEndOf(host).identity, sealed }];
      }),
    targetsOf(port) {
      const { vtepAddresses, standby, nodeIds, isEncrypted = hasMoved(port) } = port;
      if (nodeIds === undefined) {
        const known = (all: readonly string[]) =>
          isEncrypted ? [] : all.flatMap((one) => inClear.get(one) ?? []);
        return { serving: known(vtepAddresses), standby: known(standby) };
      }
      const [near, far] = [peersOn(isEncrypted ? "sealed" : "plain"), peersOn("far")];
      const known = (all: readonly Id[]) =>
        all.flatMap((id) => (near?.get(id) ?? far?.get(id))?.identity ?? []);
      return { serving: known(nodeIds.serving), standby: known(nodeIds.standby) };
    },
  };
}

/** Whether a port was plain once, and sends in ESP now. */
export function hasMoved({ switchover }: IngressPort): boolean {
  return switchover !== undefined && !isBefore(switchover, "send");
}

/** The hosts of this site; none if this host is not among them, because an older leader lists none with IPv6. */
function nearHosts(projection: Projection): readonly IngressHost[] {
  const reachOf = reachIn(projection);
  const near = projection.ingressHosts.filter((host) => reachOf(host)?.side === "near");
  return near.some(({ vtepAddress }) => vtepAddress === projection.node.vtepAddress) ? near : [];
}

function plainMtuBytes(hosts: readonly IngressHost[]): number {
  return Math.min(...hosts.map(({ mtuBytes }) => mtuBytes));
}

/** A mark has 32 bits, so a host with an IPv6 underlay is known by its index, in the prefix after the far addresses. */
function plainEndOf({ vtepAddress, index }: IngressHost): TunnelEnd {
  const identity = index === undefined ? vtepAddress : `240.66.${index >> 8}.${index & 255}`;
  return { identity, vtepAddress };
}

function buildPlain(projection: Projection): readonly Way[] {
  const { ingress, plainVxlanPort, node } = projection;
  if (ingress.every(({ isEncrypted }) => isEncrypted)) return [];
  const hosts = nearHosts(projection);
  const own = hosts.find(({ vtepAddress }) => vtepAddress === node.vtepAddress);
  if (own === undefined) return [];
  return [{
    way: "plain",
    local: plainEndOf(own),
    port: plainVxlanPort,
    mtuBytes: plainMtuBytes(hosts),
    peers: new Map(hosts.filter((one) => one !== own).map((one) => [one.nodeId, plainEndOf(one)])),
  }];
}

function buildEncrypted(projection: Projection): readonly Way[] {
  const { ingress, transit, sites, node } = projection;
  if (transit === undefined) return [];
  const [reachOf, wanted, hosts] = [
    reachIn(projection),
    ingressPeersOf(projection),
    nearHosts(projection),
  ];
  const listed = new Set(hosts.map(({ nodeId }) => nodeId));
  const peers = { near: new Map<Id, TunnelEnd>(), far: new Map<Id, TunnelEnd>() };
  for (const holder of transit.encryption.holders) {
    const reach = wanted.has(holder.nodeId) ? reachOf(holder) : null;
    if (reach === null || reach.side === "near" && !listed.has(holder.nodeId)) continue;
    const end = { identity: farAddressOf(holder.index), vtepAddress: reach.address };
    peers[reach.side].set(holder.nodeId, end);
  }
  const { port } = transit;
  const { vtepAddress } = node;
  const identity = farAddressOf(node.index);
  const ways: Way[] = [];
  if (hosts.length > 0 && ingress.some(needsSealedTunnel)) {
    const underlayBytes = underlayMtuBytesFor(plainMtuBytes(hosts), {
      vtepAddress,
      encrypted: false,
    });
    const mtuBytes = overlayMtuBytes(underlayBytes, { vtepAddress, encrypted: true });
    ways.push({
      way: "sealed",
      local: { identity, vtepAddress },
      port,
      mtuBytes,
      peers: peers.near,
    });
  }
  if (sites !== undefined) {
    const local = { identity, vtepAddress: identity };
    ways.push({ way: "far", local, port, mtuBytes: farMtuBytes(sites), peers: peers.far });
  }
  return ways;
}
