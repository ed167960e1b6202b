/** Suggests an MTU for a network whose full-size packets are lost within a site. */
import type { Network } from "../../../model/mod.ts";
import { MIN_IPV6_MTU_BYTES, overlayMtuBytes, underlayMtuBytesFor } from "../../../protocol/mod.ts";

/** Minimum MTU that a network accepts. */
const MIN_MTU_BYTES = 576;
/** Maximum padding in an ESP packet, which hides the exact size of its contents. */
const MAX_PADDING_BYTES = 3;

/** What a check knows about a path that is too narrow. */
export interface NarrowPath {
  /** The size of the lost packets on the underlay. */
  readonly neededBytes: number;
  /** The MTU of the sender's route, if that is the limit. */
  readonly routeBytes: number | null;
}

/** The command that lowers the MTU. Null: the number is unknown, or the network would refuse it. Pure. */
export function lowerMtuCommand(
  { name, keys, subnet6, switchover }: Network,
  vtepAddress: string,
  { neededBytes, routeBytes }: NarrowPath,
): string | null {
  const encapsulation = { vtepAddress, encrypted: keys !== null };
  // The path carried these packets before ESP was added to them.
  const plainBytes = switchover &&
    underlayMtuBytesFor(overlayMtuBytes(neededBytes, encapsulation) - MAX_PADDING_BYTES, {
      vtepAddress,
      encrypted: false,
    });
  const pathBytes = routeBytes ?? plainBytes;
  if (pathBytes === undefined) return null;
  const mtuBytes = overlayMtuBytes(pathBytes, encapsulation);
  const leastBytes = subnet6 === undefined ? MIN_MTU_BYTES : MIN_IPV6_MTU_BYTES;
  return mtuBytes < leastBytes ? null : `agent network update ${name} --mtu ${mtuBytes}`;
}
