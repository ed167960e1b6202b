import { type Id, makePiece, namePieces, present } from "../../../base/mod.ts";
import { isBefore, Level, projectedOptionsOf, type Spoke } from "../../../protocol/mod.ts";
import { FIXED_SOURCE } from "../levels.ts";
import { projectRecords } from "../records/project_records.ts";
import { levelNeededFor } from "../restrictions.ts";
import { areInSeveralSites } from "../nodes/sites.ts";
import { networkMtuBytes } from "../nodes/underlay.ts";
import type { NetworkPiece, Tables } from "../tables.ts";
import { type ListsPart, partsOfSpoke, wholePart } from "./network_parts.ts";
import { encryptedPort, projectEncryption, type SecretOptions } from "./project_keys.ts";
import { projectBorder, projectRules } from "./project_rules.ts";
import { projectServices } from "./project_services.ts";

/** What differs between the hosts of a network. */
interface NetworkOptions extends SecretOptions {
  /**
   * Whether the host is a router with a fixed source. If it has just gone back to an older program, that must leave the network
   * out, although the leader does not know yet.
   */
  readonly setsSource?: boolean;
}

/** A list with this network alone, as the hosts of the hubs or of a spoke see it. */
export function projectNetwork(
  tables: Tables,
  networkId: Id,
  spoke: Spoke,
  options: NetworkOptions = {},
): NetworkPiece {
  if (spoke !== undefined) {
    return makeNetwork(tables, networkId, partsOfSpoke(tables, networkId, spoke), spoke, options);
  }
  const views = tables.networkIndex(networkId).projected ??= {};
  const { setsSource = false, hasLoanSecret = false } = options;
  return (views.whole ??= new Map()).getOrInsertComputed(
    `${setsSource} ${hasLoanSecret}`,
    () => makeNetwork(tables, networkId, [wholePart(tables, networkId)], spoke, options),
  );
}

function makeNetwork(
  tables: Tables,
  networkId: Id,
  parts: readonly ListsPart[],
  spoke: Spoke,
  options: NetworkOptions,
): NetworkPiece {
  const network = present(tables.networks.get(networkId), "The network of an endpoint");
  const { id, name, vni, subnet, internal, keys, unguardedNodes, kubernetes, spare } = network;
  const nodes = parts.flatMap((part) => part.nodes);
  const endpoints = parts.flatMap((part) => part.endpoints.pieces);
  const routes = parts.flatMap((part) => part.routes.pieces);
  // A lone host has no peer, and needs none.
  const signers = nodes.length < 2 ? [] : parts.flatMap((part) => part.signers.pieces);
  const holders = parts.map((part) => part.holders);
  const encryption = keys && projectEncryption(tables, id, keys, holders, options);
  const services = projectServices(tables, networkId, spoke);
  const records = parts.flatMap((part) => projectRecords(part.records));
  const lists = parts.map((part) => part.rules);
  const rules = projectRules(network, lists, nodes);
  const border = projectBorder(network, lists, nodes);
  const leastLevel = options.setsSource ? FIXED_SOURCE.level : 0;
  const level = Math.max(leastLevel, levelNeededFor(tables, network));
  const hasSpares = spare !== undefined || parts.some((part) => part.endpoints.highestRank > 0);
  const spareHosts = hasSpares ? parts.flatMap((part) => part.spareHosts.pieces) : null;
  const { step = "done", vni: detourVni, formerMtuBytes = network.mtuBytes } = network.switchover ??
    {};
  const mtuBytes = networkMtuBytes(tables, network, nodes, spoke);
  const isPlain = isBefore(step, "send");
  const former = [
    ...isPlain ? [formerMtuBytes] : [],
    ...network.mtuReduction ? [network.mtuReduction.formerMtuBytes] : [],
  ].map((mtuBytes) => ({ ...network, keys: isPlain ? null : keys, mtuBytes }));
  const acceptedMtuBytes = Math.max(
    ...former.map((one) => networkMtuBytes(tables, one, nodes, spoke)),
  );
  const devices = network.logConnections ? tables.devices.get(id)?.namePieces ?? [] : [];
  const logOperatorId = network.connectionLog?.operatorId;
  const seen = {
    id,
    name,
    vni,
    subnet,
    mtuBytes,
    ...(acceptedMtuBytes > mtuBytes && { acceptedMtuBytes }),
    unguardedNodes: unguardedNodes.filter((nodeId) => nodes.some((node) => node.id === nodeId)),
    port: keys === null
      ? tables.requireCluster().settings.plainVxlanPort
      : encryptedPort(tables, keys),
    internal,
    ...(nodes.some((node) => node.removeAfterMs !== undefined) && { hasEphemeralHosts: true }),
    encryption: encryption?.value ?? null,
    ...(step !== "done" && { switchover: { step, vni: detourVni } }),
    endpoints: namePieces(endpoints),
    ...(routes.length > 0 && { routes: namePieces(routes) }),
    ...(services.length > 0 && { services: namePieces(services) }),
    ...(records.length > 0 && { records: namePieces(records) }),
    ...(kubernetes !== undefined && { kubernetes }),
    ...projectedOptionsOf(network),
    ...(network.operatorConnectionLimits &&
      { operatorConnectionLimits: network.operatorConnectionLimits }),
    ...(logOperatorId !== undefined && { logOperatorId }),
    ...(devices.length > 0 && { devices: namePieces(devices) }),
    ...(rules !== null && { rules: rules.value }),
    ...(border !== null && { border: border.value }),
    ...(level > Level.rules && { level }),
    ...(spareHosts !== null && { spareHosts: namePieces(spareHosts) }),
    ...(signers.length > 0 && { signers: namePieces(signers) }),
  };
  const piece = makePiece([seen], [
    ...endpoints,
    ...routes,
    ...services,
    ...records,
    ...devices,
    ...spareHosts ?? [],
    ...signers,
    ...rules?.pieces ?? [],
    ...border?.pieces ?? [],
    ...encryption?.pieces ?? [],
  ]);
  const isRouted = routes.length > 0 || kubernetes !== undefined;
  const known = encryption?.known ?? null;
  return { ...piece, isFar: areInSeveralSites(nodes), isRouted, level, keyed: known };
}
