/** Constants and selectors of devices that managers, hosts and clients share. */
import type { RuleEnd } from "../../model/mod.ts";

/** Defaults and limits of devices. */
export const DEVICES = {
  /** Name of the endpoint that routes a network's device range. */
  endpointName: "agent-devices",
  /** MTU at both ends of the tunnel: QUIC needs room for 1,280 bytes of UDP payload. */
  mtuBytes: 1308,
  /** Where automatic ranges come from. */
  pool: "10.63.0.0/16",
  defaultPort: 51820,
  defaultGroup: "default",
  defaultLifetimeMs: 90 * 86_400_000,
  minLifetimeMs: 1_000,
  maxLifetimeMs: 3_650 * 86_400_000,
  /** Maximum number of prefixes in `cover`. */
  maxCover: 64,
  /** Maximum number of devices in a question about their status, well below the limit of one answer. */
  statusBatch: 200,
  /** How long a host waits for a revision that it was asked to confirm. The leader waits a little longer. */
  confirmMs: 7_000,
} as const;

/** The warning for a network that has both devices and a route that preserves source addresses. */
export function returnRouteWarning(range: string): string {
  return `A LAN that is routed with --keep-source also needs a return route for ${range}, or devices cannot reach it.`;
}

/** In a rule, it precedes the name of a device, the name of a group, or `any`. */
export const DEVICE_PREFIX = "device:";

/** `alice` for `device:alice`, or null if this end of a rule does not select devices. */
export function deviceSelectorOf(end: RuleEnd): string | null {
  return end.kind === "name" && end.name.startsWith(DEVICE_PREFIX)
    ? end.name.slice(DEVICE_PREFIX.length)
    : null;
}
