/**
 * `network.put` is the single commands in one entry, so it has their checks and no others:
 *
 * 1. The network is made or updated.
 * 2. Its rules are replaced.
 * 3. Routes and services that go or change are deleted, so that their successors may overlap them.
 * 4. New routes are added, and then new services, which may lead to addresses behind those.
 *
 * A step has to see the steps before it. So all are decided in a rehearsal, which leaves no trace. Only when none has
 * refused are their decisions committed. A route or a service that stays is not checked again, so an export always fits its cluster.
 */
import { type Id, isSameJson, present } from "../../../base/mod.ts";
import type {
  CommandKind,
  Network,
  NetworkPut,
  NetworkRoute,
  SpecResult,
} from "../../../model/mod.ts";
import {
  FIXED_SETTINGS,
  isManagedRoute,
  Level,
  optionsOf,
  settingsOf,
  withoutOptions,
} from "../../../protocol/mod.ts";
import type { Decide, Decision, Touched } from "../decision.ts";
import { createNetwork, updateNetwork } from "../networks/networks.ts";
import { requireNotCancelled } from "../networks/switchover_cancel.ts";
import { withEffectiveLimits } from "../operator_limits/connections.ts";
import { reject, Rejected, rejectValue } from "../rejected.ts";
import { addRoute, deleteRoute } from "../routes/routes.ts";
import { changeRules, planRules } from "../rules/rules.ts";
import { deleteService, planService, yieldToServices } from "../services/services.ts";
import type { Tables } from "../tables.ts";
import { DEFAULT_TEXTS, fieldsOf, type SpecFields } from "./fields.ts";
import {
  type Ownership,
  ownershipAfter,
  ownershipOf,
  requireNotExclusive,
  withOwnership,
} from "./ownership.ts";
import { tagOf } from "./tags.ts";

/** Maximum number of changes in an outcome, which may be kept for a day. */
const MAX_CHANGES = 100;

type Step = Decision<CommandKind>;

export const putNetwork: Decide<"network.put"> = (tables, body) => {
  if (body.encrypted && body.secret === undefined) {
    rejectValue("/secret", "The field secret is missing");
  }
  const { steps, result } = planPut(tables, body);
  const changes = result.changes.slice(0, MAX_CHANGES);
  const value = { ...result, changes, omittedChanges: result.changes.length - changes.length };
  if (result.action === "unchanged") return { value };
  return {
    commit: (revision) => {
      const all = steps.map((step): Touched =>
        "commit" in step ? step.commit(revision).touched : {}
      );
      yieldToServices(tables, present(tables.networkByName.get(body.name), "The network").id);
      const nodes = new Set(all.values().flatMap(({ nodes = [] }) => nodes));
      return { value, touched: { nodes, subnets: all.some(({ subnets }) => subnets) } };
    },
  };
};

/** Checks a specification, and says what it would do. @throws {Rejected} */
export function planPut(
  tables: Tables,
  body: NetworkPut,
): { readonly steps: readonly Step[]; readonly result: SpecResult; readonly network: Network } {
  const before = tables.networkByName.get(body.name);
  if (body.ifTag !== undefined && body.ifTag !== (before ? tagOf(tables, before, "spec") : 0)) {
    reject(
      "revision-mismatch",
      `The network ${body.name} was created, changed or deleted since it was read`,
    );
  }
  if (before && body.set !== undefined) requireNotExclusive(before, body.set);
  const fieldsBefore = before ? fieldsOf(tables, asSeenBy(body, before)) : null;
  const own = before ? decideUpdate(tables, before, body) : decideCreation(tables, body);
  const ownership = ownershipAfter(tables.level, before, body);
  const network = withOwnership(own.network, ownership);
  const plan = tables.rehearse(network, () => {
    const networkId = network.id;
    const change = {
      networkId,
      add: body.rules ?? [],
      remove: [],
      removesOthers: body.rules !== undefined,
    };
    const steps: Step[] = [own, within("/rules", () => changeRules(tables, change))];
    if (!isSameJson(ownership, ownershipOf(own.network))) {
      steps.push(changeOwnership(tables, networkId, ownership));
    }
    for (const decide of [decideRoutes, decideServices]) {
      for (const step of decide(tables, networkId, body)) {
        if ("commit" in step) step.commit(tables.revision);
        steps.push(step);
      }
    }
    const fields = fieldsOf(tables, asSeenBy(body, network), planRules(tables, change).rules);
    return { steps, network, result: resultOf(body, fieldsBefore, fields) };
  });
  // An export of all networks has no set, and must still fit its cluster.
  if (before && plan.result.action !== "unchanged") requireNotExclusive(before, body.set);
  return plan;
}

/** A network with the connection limits that the author of a specification sees. */
function asSeenBy({ operatorNetworks }: NetworkPut, network: Network): Network {
  return operatorNetworks === undefined ? network : withEffectiveLimits(network);
}

function decideCreation(tables: Tables, body: NetworkPut): ReturnType<typeof createNetwork> {
  const { newId, secret = "", encrypted, kubernetes, mtuBytes, rotationIntervalMs, ...rest } =
    withoutOptions(body);
  if (rotationIntervalMs && !encrypted) {
    rejectValue("/rotationIntervalMs", "Only an encrypted network has keys to rotate");
  }
  return createNetwork(tables, {
    id: newId,
    labels: {},
    allowedNodes: "any",
    internal: false,
    ...rest,
    ...optionsOf(body),
    ...(body.guardsBridges === false && { guardsBridges: false }),
    ...(kubernetes && { kubernetes }),
    ...(mtuBytes && { mtuBytes }),
    ...(encrypted && { encryption: { secret, ...(rotationIntervalMs && { rotationIntervalMs }) } }),
  });
}

function decideUpdate(
  tables: Tables,
  network: Network,
  body: NetworkPut,
): ReturnType<typeof updateNetwork> {
  if (body.encrypted !== undefined) requireNotCancelled(network);
  const present = settingsOf(asSeenBy(body, network), network.keys);
  // An entry of an earlier level was refused, and its replay must be, too.
  const encrypts = body.encrypted === true && !present.encrypted && tables.level >= Level.fleets;
  const differing = Object.entries(body).filter(([name, value]) =>
    name in present && !(encrypts && name === "encrypted") &&
    !isSameJson(value, Reflect.get(present, name))
  );
  const fixed = FIXED_SETTINGS.find((name) => differing.some(([other]) => other === name));
  // Typically a file that was exported before a switchover. Advice to delete the network would be harmful.
  if (fixed === "encrypted" && network.switchover !== undefined) {
    rejectValue(
      "/encrypted",
      `${network.name} was switched to encryption. Set "encrypted" to true, or remove the field`,
    );
  }
  if (fixed !== undefined) {
    rejectValue(
      `/${fixed}`,
      `"${fixed}" of ${network.name} is ${fieldsOf(tables, network)[fixed] ?? null}, and ` +
        "cannot be changed on an existing network. " +
        `Use a new name, or delete it first: agent network rm ${network.name}`,
    );
  }
  // The update checks its body again. It needs `ipv6` to refuse a prefix that contradicts it.
  const { ipv6, operatorNetworks } = body;
  return updateNetwork(tables, {
    ...Object.fromEntries(differing),
    ...(ipv6 === false && { ipv6 }),
    ...(operatorNetworks && { operatorNetworks }),
    // A dry run has no secret, and needs none.
    ...(encrypts && { secret: body.secret ?? "A".repeat(43) }),
    id: network.id,
  });
}

function* decideRoutes(tables: Tables, networkId: Id, { routes }: NetworkPut): Iterable<Step> {
  if (routes === undefined) return;
  const wanted = new Map(routes.map((route) => [route.prefix, { ...route, networkId }]));
  for (const route of tables.routes.ofNetwork(networkId)) {
    if (isManagedRoute(route) || isSameRoute(route, wanted.get(route.prefix))) continue;
    yield deleteRoute(tables, { networkId, prefix: route.prefix });
  }
  for (const [at, route] of [...wanted.values()].entries()) {
    if (isSameRoute(tables.routes.get(route.prefix), route)) continue;
    const { standbys = [], ...first } = route;
    yield within(`/routes/${at}`, () => addRoute(tables, first));
    const { source: _, ...common } = first;
    for (const [place, router] of standbys.entries()) {
      const next = { ...common, ...router, standby: true };
      yield within(`/routes/${at}/standbys/${place}`, () => addRoute(tables, next));
    }
  }
}

/** Whether a specification lists exactly the routes that its network has. */
export function keepsRoutes(
  tables: Tables,
  networkId: Id,
  routes: NonNullable<NetworkPut["routes"]>,
): boolean {
  const stored = tables.routes.ofNetwork(networkId).filter((route) => !isManagedRoute(route));
  return stored.length === routes.length &&
    routes.every((route) => isSameRoute(tables.routes.get(route.prefix), { ...route, networkId }));
}

/** A specification does not say when a standby was added. */
function isSameRoute(stored: NetworkRoute | undefined, wanted: NetworkRoute | undefined): boolean {
  const standbys = stored?.standbys?.map(({ since: _, ...router }) => router);
  return isSameJson(stored && { ...stored, ...(standbys && { standbys }) }, wanted);
}

function* decideServices(tables: Tables, networkId: Id, { services }: NetworkPut): Iterable<Step> {
  if (services === undefined) return;
  const before = new Map(tables.services.of(networkId));
  const wanted = new Map(services.map((service) => {
    const ip = service.ip ?? before.get(service.name)?.ip;
    return [service.name, { ...service, networkId, ...(ip !== undefined && { ip }) }];
  }));
  for (const service of before.values()) {
    const next = wanted.get(service.name);
    // One that is to get a different address stays, so that this is refused.
    const stays = next !== undefined && (next.ip !== service.ip || isSameJson(next, service));
    if (!stays) yield deleteService(tables, service);
  }
  // A service that takes any address must not take that of a later one.
  const ordered = [...[...wanted.values()].entries()].sort(([, one], [, other]) =>
    Number(!one.ip) - Number(!other.ip)
  );
  for (const [at, service] of ordered) {
    if (isSameJson(service, before.get(service.name))) continue;
    yield within(`/services/${at}`, () => planService(tables, service));
  }
}

function changeOwnership(tables: Tables, networkId: Id, ownership: Ownership): Step {
  return {
    commit: (revision) => {
      const network = tables.networks.get(networkId);
      if (network) tables.putNetwork({ ...withOwnership(network, ownership), revision });
      return { value: {}, touched: {} };
    },
  };
}

/** Lets the refusal of a single command point into the specification. */
function within(at: string, decide: () => Step): Step {
  try {
    return decide();
  } catch (error) {
    if (!(error instanceof Rejected)) throw error;
    const { field = "" } = error.rejection;
    throw new Rejected({ ...error.rejection, field: at + field.replace(/^\/add\b/, "") });
  }
}

function resultOf(body: NetworkPut, before: SpecFields | null, after: SpecFields): SpecResult {
  const isDefault = (field: string) =>
    !field.includes(".") && DEFAULT_TEXTS.has(after[field] ?? "");
  const sectionOf = (field: string) => field.split(".")[0] ?? "";
  const changes = [...Map.groupBy(Object.keys({ ...before, ...after }), sectionOf).values()].flat()
    .map((field) => ({ field, from: before?.[field] ?? null, to: after[field] ?? null }))
    .filter(({ field, from, to }) => from !== to && (before !== null || !isDefault(field)))
    // The cluster chooses these, and may choose differently after a dry run.
    .filter(({ field }) => !field.startsWith("subnet") || field in body);
  const lasting: readonly string[] = [
    ...FIXED_SETTINGS,
    "ipv6",
    "subnet6",
    "set",
    "guardsBridges",
    "addedSubnets",
  ];
  const kept = Object.keys(after).filter((field) => !isDefault(field)).map(sectionOf)
    .filter((name) => !(name in body) && !lasting.includes(name));
  const action = before === null ? "created" : changes.length > 0 ? "changed" : "unchanged";
  return { action, changes, omittedChanges: 0, kept: [...new Set(kept)] };
}
