/** Which networks of a workload judge its connections across the border. */
import type {
  BorderActions,
  BorderDirection,
  DefaultAction,
  ProjectedOptions,
} from "../../model/mod.ts";

/** Both, in the order in which people read them. */
export const BORDER_DIRECTIONS: readonly BorderDirection[] = ["egress", "ingress"];

/** The options that say what happens without a rule. */
const ACTION_NAMES = ["defaultAction", "egress", "ingress"] as const;

/** Those that a network, a command or a request names. */
export function borderActionsOf(
  { egress, ingress }: { readonly [Name in BorderDirection]?: DefaultAction | undefined },
): BorderActions {
  return { ...(egress && { egress }), ...(ingress && { ingress }) };
}

/** What a network does to connections without a rule, inside or at its border, other than to allow them. */
export function restrictionsOf(
  network: { readonly [Name in BorderDirection | "defaultAction"]?: DefaultAction | undefined },
): readonly DefaultAction[] {
  return ACTION_NAMES.map((name) => network[name] ?? "allow").filter((one) => one !== "allow");
}

/** Whether hosts have to guard the border of a network. */
export function hasBorder(network: BorderActions & Pick<ProjectedOptions, "banned">): boolean {
  return (network.banned ?? []).length > 0 || restrictionsOf(borderActionsOf(network)).length > 0;
}

/** A workload has the egress that any of its networks allows. On internal ones alone, there is nothing to judge. */
export function egressOf(
  networks: readonly { readonly internal: boolean; readonly egress?: DefaultAction | undefined }[],
): DefaultAction {
  const actions = networks.filter(({ internal }) => !internal).map((one) => one.egress ?? "allow");
  return (["allow", "count", "deny"] as const).find((one) => actions.includes(one)) ?? "allow";
}

/** Of the networks that judge a port, the strictest decides. */
export function ingressOf(networks: readonly BorderActions[]): DefaultAction {
  const actions = networks.map(({ ingress }) => ingress);
  return (["deny", "count"] as const).find((one) => actions.includes(one)) ?? "allow";
}
