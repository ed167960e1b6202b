/**
 * What a limited operator sees. A route with the scope `networks` finds objects through `Found`, and takes its lists from here. The
 * state decides what such an operator may write: see `state/operator_limits`.
 */
import { formatPrincipal, type Id, type Principal } from "../../base/mod.ts";
import type {
  AllowedNodes,
  Command,
  Network,
  OnBehalfOfOperator,
  OperatorLimits,
} from "../../model/mod.ts";
import {
  ApiProblem,
  type Call,
  problemOfRejection,
  type RouteScope,
} from "../../protocol/http/mod.ts";
import { formatLimitRefusal, isWithinLimits, Level } from "../../protocol/mod.ts";
import { grantedNodesOf, withEffectiveLimits } from "../state/mod.ts";
import type { Control } from "./control.ts";

interface Caller {
  readonly control: Control;
  readonly principal: Principal;
}

/** The limits of the caller; undefined if it has none. @throws {ApiProblem} 403 if it has just been removed */
export function limitsOf({ control, principal }: Caller): OperatorLimits | undefined {
  if (principal.kind !== "operator") return undefined;
  const limits = control.state.operators.get(principal.id)?.limits;
  if (limits === undefined && principal.isLimited) {
    throw new ApiProblem("not-permitted", "This operator has been removed");
  }
  return limits;
}

/** A route without a scope counts as one for the whole cluster. @throws {ApiProblem} 403 */
export function assertInScope(caller: Caller, scope: RouteScope | undefined): void {
  const limits = limitsOf(caller);
  if (limits === undefined || scope === "networks" || scope === "open") return;
  throw new ApiProblem("not-permitted", formatLimitRefusal(limits, "do this"), {
    details: { isLimited: true },
  });
}

/** The networks that the caller can see. */
export function visibleNetworks(caller: Caller): Iterable<Network> {
  const [{ state }, limits] = [caller.control, limitsOf(caller)];
  return limits === undefined ? state.networks.values() : state.networksWithin(limits);
}

/** The items of a list that the caller can see. `itemsOf` returns those of one network, or of all without an argument. */
export function visibleItems<Item>(
  caller: Caller,
  itemsOf: (networkId?: Id) => readonly Item[],
): readonly Item[] {
  const limits = limitsOf(caller);
  if (limits === undefined) return itemsOf();
  return caller.control.state.networksWithin(limits).flatMap(({ id }) => itemsOf(id));
}

/** A network as the caller sees it. */
export function networkSeenBy(caller: Caller, network: Network): Network {
  return limitsOf(caller) === undefined ? network : withEffectiveLimits(network);
}

/** The fields that make the connection limits of a command the caller's own. */
export function onBehalfOf(caller: Caller): OnBehalfOfOperator {
  const limits = limitsOf(caller);
  return limits && caller.control.state.level >= Level.workloads
    ? { operatorNetworks: limits.networks }
    : {};
}

/** The hosts that a limited caller may affect and hear of. Undefined: the caller has no limits. */
export function grantOf(caller: Caller): AllowedNodes | undefined {
  const limits = limitsOf(caller);
  return limits && grantedNodesOf(limits);
}

/** The hosts that a new network allows if the caller chooses none. */
export function defaultNodesOf(caller: Caller): AllowedNodes {
  return grantOf(caller) ?? "any";
}

/** The refusal does not depend on whether a network has this name. @throws {ApiProblem} 403 */
export function assertOwnName(caller: Caller, name: string): void {
  const limits = limitsOf(caller);
  if (limits === undefined || isWithinLimits(limits, name)) return;
  throw new ApiProblem("not-permitted", formatLimitRefusal(limits, "use this network name"), {
    field: "/name",
  });
}

/**
 * Refuses now what the state would refuse later. Call it before a dry run, or before asking hosts about a command, because their
 * answers may describe other networks.
 *
 * @param fieldOf maps a field of the command to that of the request
 * @throws {ApiProblem}
 */
export function assertWithinLimits(
  { context, mark }: Pick<Call<Caller, unknown, unknown>, "context" | "mark">,
  command: Command,
  fieldOf: (field: string) => string | null = (field) => field,
): void {
  const [{ state }, limits] = [context.control, limitsOf(context)];
  const refusal = limits === undefined ? null : state.refusalByLimits(limits, command);
  // The command itself says which object is missing.
  if (refusal === null || refusal.code === "not-found") return;
  // The first attempt of a retry may have used up a quota.
  const { requestId, bodyHash } = mark;
  const earlier = requestId === null
    ? null
    : state.answered({ principal: formatPrincipal(context.principal), requestId, bodyHash });
  if (earlier?.bodyHash === bodyHash && earlier.outcome.ok) return;
  throw problemOfRejection(refusal, fieldOf);
}
