import { canonicalJson, type Id, quote } from "../../../base/mod.ts";
import type { CommandBodies, Endpoint, Network, NetworkKeys } from "../../../model/mod.ts";
import { Level, withoutOptions } from "../../../protocol/mod.ts";
import { checkBody } from "../bodies.ts";
import type { Decide, Decision } from "../decision.ts";
import { firstKeys } from "../keys/holders.ts";
import { freeSlot } from "../keys/keys.ts";
import { dropUnsharedLabels } from "../listings/listings.ts";
import { enforces, refusing, requireEnforced } from "../restrictions.ts";
import { mergeNetworkUpdate } from "../patches.ts";
import { withMtuReduction } from "../nodes/mtu_reduction.ts";
import { operatorLimitsAfter, withoutOperatorLimits } from "../operator_limits/connections.ts";
import { reject, rejectValue, requireRevision } from "../rejected.ts";
import { requireFreeRanges } from "../routes/pods.ts";
import type { Tables } from "../tables.ts";
import { withLogOrigin } from "./connection_log.ts";
import { endpointsNotAllowed, rejectInUse, requireMembers } from "./allowed.ts";
import { dropEndpoints } from "./endpoints.ts";
import { automaticSubnet, chosenSubnet } from "./free_subnets.ts";
import { requireChosenIpv6Mtu, requireIpv6Mtu } from "./ipv6.ts";
import { isSameOptions, optionsAfter } from "./options.ts";
import { holdsNetwork } from "./kept_places.ts";
import { handOutKeys, nodesOfStep, withSwitchover } from "./switchover.ts";
import { releaseKeys } from "./switchover_cancel.ts";

/** A decision, and the network that it would leave, but for its revision. */
type NetworkDecision = Decision<"network.create" | "network.update"> & {
  readonly network: Network;
};

export const createNetwork = (
  tables: Tables,
  body: CommandBodies["network.create"] & Pick<Network, "set">,
): NetworkDecision => {
  if (tables.networks.has(body.id) || tables.transit?.id === body.id) {
    rejectValue("/id", "A network with this ID already exists");
  }
  const namesake = tables.networkByName.get(body.name);
  if (namesake !== undefined) {
    reject("name-taken", `A network named ${quote(body.name)} already exists`, {
      field: "/name",
      details: { network: namesake.id },
    });
  }
  requireMembers(tables, body);
  const { kubernetes } = body;
  const subnet = body.subnet === undefined
    ? automaticSubnet(tables, kubernetes, body.avoid)
    : chosenSubnet(tables, body.subnet);
  if (kubernetes !== undefined) requireFreeRanges(tables, kubernetes, subnet);
  const options = optionsAfter(
    tables,
    { name: body.name, subnet, ...(kubernetes && { kubernetes }) },
    withoutOperatorLimits(body),
  );
  requireChosenIpv6Mtu({ ...options, name: body.name, mtuBytes: body.mtuBytes ?? null });
  const vni = tables.vnis.peek();
  if (vni === null) reject("vnis-exhausted", "All VNIs from 4096 to 16777215 are in use");
  const { encryption } = body;
  const slot = encryption === undefined ? null : freeSlot(tables);
  const made = withLogOrigin(tables, {
    id: body.id,
    name: body.name,
    vni,
    subnet,
    labels: body.labels,
    mtuBytes: body.mtuBytes ?? null,
    allowedNodes: body.allowedNodes,
    unguardedNodes: body.unguardedNodes ?? [],
    internal: body.internal ?? true,
    keys: slot === null ? null : {
      ...firstKeys(slot, tables.now),
      rotationIntervalMs: encryption?.rotationIntervalMs ?? null,
    },
    ...(kubernetes !== undefined && { kubernetes }),
    ...options,
    ...operatorLimitsAfter({}, body),
    ...(body.set !== undefined && { set: body.set }),
    createdAtMs: tables.timeMs,
    revision: tables.revision,
  }, body.logConnections);
  return {
    network: made,
    commit: (revision) => {
      const network: Network = { ...made, revision };
      tables.vnis.take(vni);
      tables.putNetwork(network);
      if (slot !== null && encryption !== undefined) {
        tables.keys.slots.take(slot);
        tables.keys.setSecrets(network.id, new Map([[1, encryption.secret]]));
      }
      return { value: network, touched: { subnets: true } };
    },
  };
};

export const updateNetwork = (
  tables: Tables,
  asked: CommandBodies["network.update"],
): NetworkDecision => {
  const network = findNetwork(tables, asked.id);
  requireRevision(network.revision, asked.ifRevision);
  const body = checkBody("network.update", mergeNetworkUpdate(network, asked));
  const { operatorConnectionLimits: _, ...keyed } = withSwitchover(tables, network, body);
  const getsKeys = network.keys === null && keyed.keys !== null;
  const changesStep = keyed.switchover?.step !== network.switchover?.step;
  const updated = withLogOrigin(tables, {
    ...withoutOptions(keyed),
    ...optionsAfter(tables, network, withoutOperatorLimits(body)),
    ...operatorLimitsAfter(network, body),
    labels: body.labels ?? network.labels,
    mtuBytes: body.mtuBytes === undefined ? network.mtuBytes : body.mtuBytes,
    allowedNodes: body.allowedNodes ?? network.allowedNodes,
    unguardedNodes: body.unguardedNodes ?? network.unguardedNodes,
    keys: keysWithInterval(keyed, body.rotationIntervalMs),
  }, body.logConnections);
  requireMembers(tables, body);
  const denied = body.allowedNodes === undefined
    ? []
    : endpointsNotAllowed(tables, network.id, body.allowedNodes);
  const inTheWay = denied.filter(holdsNetwork);
  if (inTheWay.length > 0) {
    rejectInUse(
      inTheWay,
      `The network ${network.name} has endpoints (${inTheWay.length}) on nodes that would no ` +
        "longer be allowed. Delete them first",
    );
  }
  const attached = [...tables.networkIndex(network.id).nodes.keys()].flatMap((id) =>
    tables.nodes.get(id) ?? []
  );
  const using = attached.filter((node) => enforces(tables, node, network, refusing(tables)));
  requireEnforced(tables, using, updated);
  const getsIpv6 = updated.subnet6 !== network.subnet6;
  requireChosenIpv6Mtu(updated);
  // In the same order on every manager, because the refusal names the first.
  for (
    const node of getsIpv6 || getsKeys
      ? attached.toSorted((one, other) => one.index - other.index)
      : []
  ) {
    requireIpv6Mtu(updated, node, "/ipv6");
  }
  if (!changesStep && isSame(updated, network)) {
    return { network, value: network };
  }
  return {
    network: updated,
    commit: (revision) => {
      const members = [
        ...changesStep
          ? nodesOfStep(tables, network.id)
          : tables.networkIndex(network.id).nodes.keys(),
        ...updated.keys === null ? releaseKeys(tables, network, revision) : [],
      ];
      tables.putNetwork({ ...withMtuReduction(tables, network, updated, revision), revision });
      dropEndpoints(tables, denied);
      dropUnsharedLabels(tables, network, updated);
      if (getsKeys) handOutKeys(tables, updated, body.secret ?? "", revision);
      const next = findNetwork(tables, network.id);
      const projected = changesStep || denied.length > 0 || next.mtuBytes !== network.mtuBytes ||
        !isSameOptions(next, network) || !isSameLogOwner(next, network) ||
        !isSameIds(next.unguardedNodes, network.unguardedNodes);
      return {
        value: next,
        touched: projected
          ? {
            nodes: members,
            subnets: getsIpv6 || next.addedSubnets?.length !== network.addedSubnets?.length,
          }
          : {},
      };
    },
  };
};

export const deleteNetwork: Decide<"network.delete"> = (tables, body) => {
  const network = findNetwork(tables, body.id);
  requireRevision(network.revision, body.ifRevision);
  if (tables.devices.has(network.id)) {
    reject(
      "in-use",
      `The network ${network.name} has devices enabled. First run: agent device disable ${network.name}`,
    );
  }
  const { endpoints, hosts } = tables.networkIndex(network.id);
  const inTheWay = endpoints.ordered().filter(holdsNetwork);
  if (inTheWay.length > 0 && body.force !== true) {
    rejectInUse(
      inTheWay,
      `The network ${network.name} has endpoints (${inTheWay.length}). Delete them first` +
        (tables.level >= Level.workloads ? ", or add --force to disconnect their workloads" : "") +
        howHostsLeave(network, [...hosts.values()]),
    );
  }
  return {
    commit: (revision) => {
      const nodes = dropEndpoints(tables, endpoints.ordered(), []);
      tables.deleteNetwork(findNetwork(tables, network.id));
      for (const nodeId of releaseKeys(tables, network, revision)) nodes.add(nodeId);
      return { value: { id: network.id }, touched: { nodes, subnets: true } };
    },
  };
};

function keysWithInterval(
  { keys, name }: Network,
  rotationIntervalMs: number | null | undefined,
): NetworkKeys | null {
  if (rotationIntervalMs === undefined) return keys;
  if (keys === null) {
    reject("not-encrypted", `${name} is not encrypted, so it has no keys to rotate`, {
      field: "/rotationIntervalMs",
    });
  }
  return keys.rotationIntervalMs === rotationIntervalMs ? keys : { ...keys, rotationIntervalMs };
}

function isSame(left: Network, right: Network): boolean {
  const { allowedNodes: allowed } = left;
  const { allowedNodes: otherAllowed } = right;
  return left.mtuBytes === right.mtuBytes && left.keys === right.keys &&
    isSameIds(left.switchover?.givenUp ?? [], right.switchover?.givenUp ?? []) &&
    isSameOptions(left, right) && isSameLogOwner(left, right) &&
    isSameIds(left.unguardedNodes, right.unguardedNodes) &&
    canonicalJson(left.labels) === canonicalJson(right.labels) &&
    canonicalJson(allowed === "any" ? allowed : { ...allowed }) ===
      canonicalJson(otherAllowed === "any" ? otherAllowed : { ...otherAllowed });
}

function isSameLogOwner(left: Network, right: Network): boolean {
  return left.connectionLog?.operatorId === right.connectionLog?.operatorId;
}

/** Names the hosts' own commands, which know whether pods still run. */
function howHostsLeave({ name }: Network, interfaces: readonly Endpoint[]): string {
  const withPods = interfaces.filter(({ hasPods }) => hasPods === true).length;
  const others = interfaces.length - withPods;
  return (others > 0 ? `. On its hosts (${others}), run \`agent host detach ${name}\`` : "") +
    (withPods > 0
      ? `. On its Kubernetes nodes (${withPods}), run \`agent kubernetes disable\``
      : "");
}

function isSameIds(left: readonly Id[], right: readonly Id[]): boolean {
  return canonicalJson([...left]) === canonicalJson([...right]);
}

function findNetwork(tables: Tables, id: Id): Network {
  const network = tables.networks.get(id);
  if (network === undefined) reject("not-found", `There is no network ${id}`, { field: "/id" });
  return network;
}
