/**
 * A network has two sets of connection limits. The administrator's bind every workload. A limited operator's are stored beside them
 * with its patterns, and spare workloads that are also on a network outside those, such as a shared proxy.
 *
 * Both use the same fields of a request. The operator sees only the tighter value, and can move it up to the administrator's.
 * A value that the administrator sets replaces the operator's.
 */
import { type Id, isSameJson } from "../../../base/mod.ts";
import type {
  ConnectionLimits,
  Network,
  OnBehalfOfOperator,
  OperatorConnectionLimits,
  OperatorLimits,
} from "../../../model/mod.ts";
import { commonPatterns, connectionLimitsOf, isWithinLimits } from "../../../protocol/mod.ts";
import type { Tables } from "../tables.ts";

const NAMES = ["maxConnections", "maxConnectionRate"] as const;

type Limited = ConnectionLimits & Pick<Network, "operatorConnectionLimits">;

/** A network as a limited operator sees it. The stored patterns may be another operator's. */
export function withEffectiveLimits<Subject extends Limited>(
  network: Subject,
): Omit<Subject, "operatorConnectionLimits"> {
  const { operatorConnectionLimits: own = {}, ...rest } = network;
  const tighter = connectionLimitsOf(own)
    .filter(({ name, value }) => value < (network[name] ?? Infinity));
  return { ...rest, ...Object.fromEntries(tighter.map(({ name, value }) => [name, value])) };
}

/** A command without the limits that are an operator's. */
export function withoutOperatorLimits<Body extends ConnectionLimits & OnBehalfOfOperator>(
  body: Body,
): Omit<Body, keyof ConnectionLimits> {
  const { maxConnections: _, maxConnectionRate: __, ...rest } = body;
  return body.operatorNetworks === undefined ? body : rest;
}

/** The operator's limits after a command, as the field of a network. */
export function operatorLimitsAfter(
  before: Limited,
  body: ConnectionLimits & OnBehalfOfOperator,
): Pick<Network, "operatorConnectionLimits"> {
  const { operatorNetworks } = body;
  const effective = withEffectiveLimits(before);
  let { networks = [], ...own }: Partial<OperatorConnectionLimits> =
    before.operatorConnectionLimits ?? {};
  for (const name of NAMES) {
    const value = body[name];
    if (value === undefined || (operatorNetworks && value === (effective[name] ?? 0))) continue;
    if (operatorNetworks && value > 0 && value < (before[name] ?? Infinity)) {
      [own[name], networks] = [value, operatorNetworks];
    } else delete own[name];
  }
  return Object.keys(own).length === 0 ? {} : { operatorConnectionLimits: { networks, ...own } };
}

/** Keeps the connection limits of an operator off the networks that it loses. Returns the nodes whose projection shows that. */
export function narrowConnectionLimits(
  tables: Tables,
  { before, after }: { readonly before: OperatorLimits; readonly after: OperatorLimits },
  revision: number,
): Set<Id> {
  const nodes = new Set<Id>();
  for (const { operatorConnectionLimits: own, ...network } of tables.networksByPattern.of(before)) {
    // Patterns beyond the operator's are those of another one.
    if (!own || !isSameJson(commonPatterns(own.networks, before.networks), own.networks)) continue;
    const networks = commonPatterns(own.networks, after.networks);
    if (isSameJson(networks, own.networks)) continue;
    const stays = isWithinLimits({ networks }, network.name);
    tables.putNetwork({
      ...network,
      ...(stays && { operatorConnectionLimits: { ...own, networks } }),
      revision,
    });
    for (const nodeId of tables.networkIndex(network.id).nodes.keys()) nodes.add(nodeId);
  }
  return nodes;
}
