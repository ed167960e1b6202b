/** What hosts tell each other of routes with standby routers. While no router has failed, there is nothing to tell. */
import { decodeUtf8, encodeUtf8, isObject } from "../../base/mod.ts";
import type { RouteTakeover } from "../../model/mod.ts";

/** Maximum number of routes in a frame, so that it fits an MTU of 576. */
const ROUTES_PER_FRAME = 3;

/** What a host says of one route. */
export interface RouteNotice {
  readonly prefix: string;
  /** The last one that it knows. */
  readonly takeover: RouteTakeover | undefined;
  /** The sender is one of its routers, and has lost its LAN or its workload. */
  readonly isUnfit: boolean;
}

/** The bodies of as many frames as are needed. */
export function encodeNotices(notices: readonly RouteNotice[]): readonly Uint8Array[] {
  const parts = Map.groupBy(notices, (_, at) => Math.floor(at / ROUTES_PER_FRAME));
  return [...parts.values()].map((part) => encodeUtf8(JSON.stringify(part)));
}

/** Leaves out all that it does not understand. */
export function decodeNotices(body: Uint8Array): readonly RouteNotice[] {
  try {
    const list: unknown = JSON.parse(decodeUtf8(body));
    return (Array.isArray(list) ? list : []).filter(isObject).map((one) => (
      {
        prefix: String(one.prefix),
        takeover: decodeTakeover(one.takeover),
        isUnfit: one.isUnfit === true,
      }
    ));
  } catch {
    return [];
  }
}

/** Undefined: it is none. */
export function decodeTakeover(value: unknown): RouteTakeover | undefined {
  if (!isObject(value)) return undefined;
  const { term, nodeId, since } = value;
  return typeof term === "number" && Number.isSafeInteger(term) && term > 0 &&
      typeof nodeId === "string"
    ? { term, nodeId, ...(typeof since === "number" && { since }) }
    : undefined;
}
