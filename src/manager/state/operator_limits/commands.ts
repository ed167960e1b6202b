/**
 * What a limited operator may write. The state checks this when it applies an entry, so simultaneous requests cannot exceed a
 * quota, and a repeated value cannot undo an administrator's change. A command without a row here is refused.
 *
 * These checks come before those of the command itself, whose refusals may name other networks.
 */
import { type Id, LIMITED_PREFIX } from "../../../base/mod.ts";
import type {
  AllowedNodes,
  CommandBodies,
  CommandKind,
  Network,
  NetworkService,
  OperatorLimits,
  RuleTerms,
} from "../../../model/mod.ts";
import { isWithinLimits, settingsOf } from "../../../protocol/mod.ts";
import { mergeNetworkUpdate } from "../patches.ts";
import { reject } from "../rejected.ts";
import { nodesNamedBy } from "../rules/rule_table.ts";
import { identified } from "../rules/rules.ts";
import { setsOf } from "../spec/ownership.ts";
import { keepsRoutes } from "../spec/put.ts";
import type { Tables } from "../tables.ts";
import {
  ENDPOINT_FIELDS,
  refuse,
  requireListed,
  requireListedSettings,
  RULE_CHANGE_FIELDS,
  RULE_FIELDS,
  SERVICE_FIELDS,
} from "./fields.ts";
import { requireGranted, requireWithinGrant } from "./hosts.ts";
import { type Growth, requireWithinQuotas } from "./quotas.ts";

/** The state, and the limits of the caller. */
interface Scope {
  readonly tables: Tables;
  readonly limits: OperatorLimits;
}

/** Rejects what is not allowed, and returns what the command would add. */
type CommandCheck<Kind extends CommandKind> = (scope: Scope, body: CommandBodies[Kind]) => Growth;

const CHECKS: { readonly [Kind in CommandKind]?: CommandCheck<Kind> } = {
  "network.create": (scope, { name, allowedNodes, encryption, ...settings }) => {
    requireOwnName(scope.limits, name);
    requireListedSettings(scope, undefined, { ...settings, ...encryption });
    requireWithinGrant(scope.tables, scope.limits, undefined, allowedNodes);
    return { networks: scope.tables.networkByName.has(name) ? 0 : 1 };
  },
  "network.update": (scope, body) => {
    const network = ownNetwork(scope, body.id);
    const { allowedNodes, ...settings } = mergeNetworkUpdate(network, body);
    requireListedSettings(scope, network, settings);
    requireAllowedNodes(scope, network, allowedNodes);
    return {};
  },
  "network.put": checkPut,
  "network.rotate": (scope, { id }) => onlyOwn(scope, id),
  "network.delete": (scope, { id }) => onlyOwn(scope, id),
  "rules.change": (scope, { networkId, add, ...change }) => {
    const network = ownNetwork(scope, networkId);
    const current = settingsOf(network, network.keys);
    requireListed(scope.limits, RULE_CHANGE_FIELDS, { asked: change, current, at: "" });
    return { rules: checkRules(scope, network, { ...change, add }, "/add") };
  },
  "service.set": (scope, body) => {
    const { id } = ownNetwork(scope, body.networkId);
    const current = scope.tables.services.of(id).get(body.name);
    checkService(scope, body, current, "");
    return { endpoints: current === undefined ? 1 : 0 };
  },
  "service.delete": (scope, { networkId }) => onlyOwn(scope, networkId),
  "endpoints.create": (scope, { endpoints }) => {
    for (const [index, asked] of endpoints.entries()) {
      const at = `/endpoints/${index}`;
      ownNetwork(scope, asked.networkId);
      requireListed(scope.limits, ENDPOINT_FIELDS, { asked, at });
      requireNoDots(scope, asked.aliases ?? [], [], `${at}/aliases`);
      requireGranted(scope.tables, scope.limits, [asked.nodeId], `${at}/nodeId`);
    }
    return { endpoints: endpoints.length };
  },
  "endpoint.rename": (scope, asked) => {
    const current = scope.tables.endpoints.get(asked.id);
    ownNetwork(scope, current?.networkId);
    requireListed(scope.limits, ENDPOINT_FIELDS, { asked, current, at: "" });
    requireNoDots(scope, asked.aliases ?? [], current?.aliases ?? [], "/aliases");
    return {};
  },
  "endpoint.drain": (scope, { id }) => onlyOwn(scope, scope.tables.endpoints.get(id)?.networkId),
  "endpoints.delete": (scope, { ids }) => {
    for (const id of ids) ownNetwork(scope, scope.tables.endpoints.get(id)?.networkId);
    return {};
  },
};

/**
 * The limits of an entry's caller; undefined if it has none.
 *
 * @throws {Rejected} if a limited operator was removed while its request was under way
 */
export function limitsOfCaller(tables: Tables, principal: string): OperatorLimits | undefined {
  const limits = tables.operators.get(principal.slice(principal.indexOf(":") + 1))?.limits;
  if (limits === undefined && principal.startsWith(LIMITED_PREFIX)) {
    reject("not-permitted", "This operator has been removed");
  }
  return limits;
}

/** @throws {Rejected} unless an operator with these limits may run the command now */
export function requireWithinLimits<Kind extends CommandKind>(
  tables: Tables,
  limits: OperatorLimits,
  { kind, body }: { readonly kind: Kind; readonly body: CommandBodies[Kind] },
): void {
  const check: CommandCheck<Kind> = CHECKS[kind] ?? refuse(limits, "do this");
  requireWithinQuotas(tables, limits, check({ tables, limits }, body));
}

function checkPut(scope: Scope, body: CommandBodies["network.put"]): Growth {
  const { tables, limits } = scope;
  const { name, set, allowedNodes, rules, routes, services, ...settings } = body;
  requireOwnName(limits, name);
  const network = tables.networkByName.get(name);
  if (set !== undefined && !isWithinLimits(limits, set) && !setsOf(network ?? {}).includes(set)) {
    refuse(limits, "use a set whose name does not match that limit");
  }
  requireListedSettings(scope, network, settings);
  requireAllowedNodes(scope, network, allowedNodes);
  if (routes !== undefined && !keepsRoutes(tables, network?.id ?? body.newId, routes)) {
    refuse(limits, "change routes", "/routes");
  }
  const before = tables.services.of(network?.id ?? "");
  for (const [index, service] of (services ?? []).entries()) {
    checkService(scope, service, before.get(service.name), `/services/${index}`);
  }
  const change = { add: rules ?? [], remove: [], removesOthers: rules !== undefined };
  return {
    networks: network === undefined ? 1 : 0,
    rules: checkRules(scope, network, change, "/rules"),
    endpoints: services === undefined ? 0 : services.length - before.size,
  };
}

/** Checks the new rules, and returns by how much the network's rules would grow. */
function checkRules(
  { tables, limits }: Scope,
  network: Network | undefined,
  change: Pick<CommandBodies["rules.change"], "add" | "remove" | "removesOthers">,
  list: string,
): number {
  const before = new Set(tables.rules.of(network?.id ?? "").map(({ id }) => id));
  const after = before.difference(change.removesOthers ? before : new Set(change.remove));
  change.add.forEach((asked: RuleTerms, index) => {
    const rule = identified(asked);
    after.add(rule.id);
    if (before.has(rule.id)) return;
    requireListed(limits, RULE_FIELDS, { asked, at: `${list}/${index}` });
    requireGranted(tables, limits, nodesNamedBy(rule), `${list}/${index}`);
  });
  return after.size - before.size;
}

function checkService(
  scope: Scope,
  asked: Pick<NetworkService, "name">,
  current: NetworkService | undefined,
  at: string,
): void {
  requireListed(scope.limits, SERVICE_FIELDS, { asked, current, at });
  if (current === undefined) requireNoDots(scope, [asked.name], [], `${at}/name`);
}

/** Without `asked`, an existing network keeps its hosts, and a new one allows all. */
function requireAllowedNodes(
  { tables, limits }: Scope,
  network: Network | undefined,
  asked: AllowedNodes | undefined,
): void {
  const before = network?.allowedNodes;
  requireWithinGrant(tables, limits, before, asked ?? before ?? "any");
}

/** A proxy that is also on other networks would take `web.shop` for a neighbour's workload. */
function requireNoDots(
  { limits }: Scope,
  aliases: readonly string[],
  current: readonly string[],
  field: string,
): void {
  if (aliases.some((alias) => alias.includes(".") && !current.includes(alias))) {
    refuse(limits, "use a name or an alias that contains a dot", field);
  }
}

function requireOwnName(limits: OperatorLimits, name: string): void {
  if (!isWithinLimits(limits, name)) refuse(limits, "use this network name", "/name");
}

/** The refusal is the same for another operator's network as for one that does not exist. */
function ownNetwork({ tables, limits }: Scope, id: Id | undefined): Network {
  const network = tables.networks.get(id ?? "");
  if (network !== undefined && isWithinLimits(limits, network.name)) return network;
  reject("not-found", "There is no such network or endpoint");
}

/** For a command that needs no further check, and adds nothing. */
function onlyOwn(scope: Scope, networkId: Id | undefined): Growth {
  ownNetwork(scope, networkId);
  return {};
}
