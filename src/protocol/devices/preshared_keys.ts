/** What managers, hosts and clients share about the pre-shared keys of devices. */
import type { PresharedKeySupport, ProjectedDevice } from "../../model/mod.ts";

/** The part of a network's device access that decides about pre-shared keys. */
export interface PresharedKeyAccess {
  /** The device host, or null if that node was removed. */
  readonly hostname: string | null;
  /** Absent from the response of a leader before 0.9.0. */
  readonly presharedKeySupport?: PresharedKeySupport | undefined;
}

/** State time at which a device's access ends, for a host that knows pre-shared keys. */
export function deviceExpiryOf({ preshared, expiresAtMs }: ProjectedDevice): number {
  return preshared?.expiresAtMs ?? expiresAtMs;
}

/** What must be upgraded before a new file can have a pre-shared key, or null if nothing must. */
export function presharedKeyObstacle(
  { hostname, presharedKeySupport }: PresharedKeyAccess,
): string | null {
  if (presharedKeySupport === "available") return null;
  return presharedKeySupport === "host-outdated" ? `the device host ${hostname}` : "all managers";
}

/** Whether a device has a pre-shared key that its host is too old for. Such a host does not admit it. */
export function isCutOffByOldHost(
  { presharedKeySupport }: PresharedKeyAccess,
  { hasPresharedKey }: { readonly hasPresharedKey?: boolean | undefined },
): boolean {
  return hasPresharedKey === true && presharedKeySupport === "host-outdated";
}

/** Why such devices cannot connect, and what to do about it. */
export function oldHostAdvice(hostname: string | null): string {
  return `The device host ${hostname} runs a release before 0.9.0, which admits no device that has a ` +
    "pre-shared key. Upgrade it or move the tunnel to a newer host, and the same files work again.";
}
