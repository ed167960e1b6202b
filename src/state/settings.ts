import { Cidr } from "../base/mod.ts";
import { SLOTS } from "../esp/mod.ts";
import type { Settings } from "../model/mod.ts";
import { type Check, integer, object, oneOf } from "./check.ts";
import { rejectValue } from "./rejected.ts";
import { subnet } from "./subnet.ts";

const SECOND_MS = 1000;
const DAY_MS = 24 * 60 * 60 * SECOND_MS;

const addressPool: Check<string> = (value, at) => subnet(8, 24)(value, at);

/** How often a network gets a new key. */
export const rotationIntervalMs: Check<number> = integer(5 * SECOND_MS, 30 * DAY_MS);

/** The range of each setting. */
const fields = {
  certificateValidityMs: integer(30 * SECOND_MS, 3650 * DAY_MS),
  keyRotationIntervalMs: rotationIntervalMs,
  epochLimitMs: integer(10 * SECOND_MS, 30 * DAY_MS),
  managerTiming: oneOf("local", "wide-area"),
  addressPool,
  subnetPrefixLength: integer(8, 29),
  workerSubnetPercent: integer(1, 100),
  minUnderlayMtuBytes: integer(576, 65535),
  controlPort: integer(1, 65535),
  plainVxlanPort: integer(1, 65535),
  encryptedVxlanPortBase: integer(1024, 65536 - SLOTS),
};

/** Settings of a new cluster. */
export const DEFAULT_SETTINGS: Settings = {
  certificateValidityMs: 90 * DAY_MS,
  keyRotationIntervalMs: DAY_MS / 2,
  epochLimitMs: DAY_MS,
  managerTiming: "local",
  // Does not overlap the defaults of Docker, Kubernetes, k3s and the large clouds.
  addressPool: "10.64.0.0/11",
  subnetPrefixLength: 24,
  workerSubnetPercent: 90,
  // Every link that carries IPv6 has at least this (RFC 8200 section 5), and so have common VPNs.
  minUnderlayMtuBytes: 1280,
  controlPort: 7443,
  // Not 4789, which Docker uses, nor 8472, the default of the kernel and of flannel.
  plainVxlanPort: 19999,
  encryptedVxlanPortBase: 20000,
};

/** Checks some settings, each by itself. */
export const partialSettings: Check<Partial<Settings>> = object({}, fields);

/** Checks settings, each by itself. A cluster that is older than a setting gets the default. */
export const settings: Check<Settings> = (value, at) => ({
  ...DEFAULT_SETTINGS,
  ...partialSettings(value, at),
});

/** Checks that settings fit together, after each was checked by itself. `at` points to them. */
export function requireConsistent(all: Settings, at: string): void {
  const poolLength = Cidr.parse(all.addressPool).prefixLength;
  if (all.subnetPrefixLength < poolLength) {
    rejectValue(
      `${at}/subnetPrefixLength`,
      `Subnets of length ${all.subnetPrefixLength} are larger than the pool ${all.addressPool}`,
    );
  }
  if (all.controlPort === all.plainVxlanPort) {
    rejectValue(`${at}/plainVxlanPort`, `Port ${all.controlPort} is the control port`);
  }
  const slot = all.plainVxlanPort - all.encryptedVxlanPortBase;
  if (slot >= 0 && slot < SLOTS) {
    rejectValue(
      `${at}/plainVxlanPort`,
      `Port ${all.plainVxlanPort} is among those of encrypted networks, ` +
        `${all.encryptedVxlanPortBase} to ${all.encryptedVxlanPortBase + SLOTS - 1}`,
    );
  }
  if (all.controlPort === all.encryptedVxlanPortBase) {
    rejectValue(`${at}/encryptedVxlanPortBase`, `Port ${all.controlPort} is the control port`);
  }
}
