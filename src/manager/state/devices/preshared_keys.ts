/** When a device can be given a pre-shared key, and how that key stays out of outcomes. */
import type {
  DeviceCommands,
  DeviceGateway,
  GrantedDevice,
  Node,
  PresharedKeySupport,
  StoredDevice,
} from "../../../model/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import { levelOf, PRESHARED_KEY } from "../levels.ts";
import { reject, rejectValue } from "../rejected.ts";
import type { Tables } from "../tables.ts";
import { deviceHostOf } from "./placement.ts";

/** @param level the cluster's @param host the device host, or undefined if that node was removed */
export function presharedKeySupportOf(level: number, host: Node | undefined): PresharedKeySupport {
  if (level < PRESHARED_KEY.level) return "managers-outdated";
  return host && levelOf(host.facts) < PRESHARED_KEY.level ? "host-outdated" : "available";
}

/** Refuses a new pre-shared key whose file could not connect. @throws {Rejected} */
export function requirePresharedKeySupport(tables: Tables, gateway: DeviceGateway): void {
  const host = deviceHostOf(tables, gateway);
  if (host === undefined || presharedKeySupportOf(tables.level, host) === "available") return;
  const { level, what } = PRESHARED_KEY;
  reject(
    "upgrade-needed",
    `${what} needs format level ${level} on the device host. Upgrade ${host.facts.hostname}`,
    { field: "/presharedKey", details: { level, nodes: [host.id] } },
  );
}

/**
 * A device's pre-shared key after a renewal. It belongs to the key pair with which it was issued: a caller that replaces only
 * the pair, as older programs do, writes a file without it.
 *
 * @throws {Rejected}
 */
export function renewedPresharedKey(
  before: StoredDevice,
  { publicKey, presharedKey }: DeviceCommands["device.renew"],
): string | undefined {
  if (presharedKey === undefined) {
    return (publicKey ?? before.publicKey) === before.publicKey ? before.presharedKey : undefined;
  }
  if (publicKey === undefined) {
    rejectValue(
      "/presharedKey",
      "A pre-shared key changes only with a new file. Also set publicKey, which may be the current one",
    );
  }
  return presharedKey ?? undefined;
}

/** Whether a device declines a pre-shared key after a renewal. The last explicit choice stands. */
export function declinesAfterRenewal(
  { level }: Tables,
  before: StoredDevice,
  { presharedKey }: DeviceCommands["device.renew"],
): boolean {
  if (presharedKey === undefined) return before.declinesPresharedKey === true;
  return presharedKey === null && level >= Level.workloads;
}

/** A device as the outcome of a command has it. Outcomes are remembered for retries, even after the device is removed. */
export function withoutPresharedKey({ presharedKey, ...device }: StoredDevice): GrantedDevice {
  return presharedKey === undefined ? device : { ...device, hasPresharedKey: true };
}
