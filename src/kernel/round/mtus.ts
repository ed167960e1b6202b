/**
 * A veth silently drops packets above its MTU, so that one number limits both sending and receiving. To shrink it without loss,
 * hosts first put the new MTU on their routes, which limits only what they send. The links follow when all hosts have done so.
 */
import type { ProjectedNetwork } from "../../model/mod.ts";

/** The packet sizes of a network on this host. */
export interface Mtus {
  /** The MTU of its links. */
  readonly mtuBytes: number;
  /** The lower MTU of its routes. Absent: they have none. */
  readonly routeMtuBytes?: number;
}

/** The MTUs that a projection asks for. */
export function mtusOf({ mtuBytes, acceptedMtuBytes }: ProjectedNetwork): Mtus {
  return acceptedMtuBytes === undefined
    ? { mtuBytes }
    : { mtuBytes: acceptedMtuBytes, routeMtuBytes: mtuBytes };
}

/** The MTU for the routes of one link. A route's MTU overrides the link's, so it must not exceed one that a workload has chosen. */
export function routeMtuOn(
  link: Pick<Mtus, "mtuBytes">,
  { routeMtuBytes }: Mtus,
): { readonly mtuBytes?: number } {
  return routeMtuBytes !== undefined && routeMtuBytes < link.mtuBytes
    ? { mtuBytes: routeMtuBytes }
    : {};
}
