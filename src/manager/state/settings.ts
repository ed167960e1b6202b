import { Cidr } from "../../base/mod.ts";
import { SLOTS } from "../../lib/esp/mod.ts";
import type { Settings } from "../../model/mod.ts";
import { DEFAULT_SETTINGS, DURATIONS_MS, METADATA_ADDRESSES } from "../../protocol/mod.ts";
import { array, type Check, integer, object, oneOf, pattern } from "./check.ts";
import { subnet } from "./networks/subnet.ts";
import { rejectValue } from "./rejected.ts";

const addressPool: Check<string> = (value, at) => subnet(8, 24)(value, at);

const OCTET = "(25[0-5]|2[0-4][0-9]|1[0-9]{2}|[1-9]?[0-9])";
const linkLocal = pattern(
  new RegExp(`^169\\.254\\.${OCTET}\\.${OCTET}$`),
  "a single address in 169.254.0.0/16",
);

/** How often a network gets a new key. */
export const rotationIntervalMs: Check<number> = integer(...DURATIONS_MS.rotationInterval);

/** The range of each setting. */
const fields = {
  certificateValidityMs: integer(...DURATIONS_MS.certificateValidity),
  keyRotationIntervalMs: rotationIntervalMs,
  epochLimitMs: integer(...DURATIONS_MS.epochLimit),
  managerTiming: oneOf("local", "wide-area"),
  addressPool,
  subnetPrefixLength: integer(8, 29),
  workerSubnetPercent: integer(1, 100),
  minUnderlayMtuBytes: integer(576, 65535),
  // The minimum leaves 576 bytes for workloads.
  siteMtuBytes: integer(712, 65535),
  workAlone: oneOf("on", "off"),
  podLinkLocal: array(linkLocal, 0, 16),
  openMetadata: array(oneOf(...METADATA_ADDRESSES), 0, METADATA_ADDRESSES.length),
  spokeAddresses: integer(1, 16_384),
  cipher: oneOf("aes-gcm", "auto"),
  copyDscp: oneOf("on", "off"),
  controlPort: integer(1, 65535),
  plainVxlanPort: integer(1, 65535),
  encryptedVxlanPortBase: integer(1024, 65536 - SLOTS),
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
      `Subnets of length ${all.subnetPrefixLength} are larger than the pool ${all.addressPool}. ` +
        `Use a length of at least ${poolLength}, or a larger pool`,
    );
  }
  if (all.controlPort === all.plainVxlanPort) {
    rejectValue(`${at}/plainVxlanPort`, `Port ${all.controlPort} is the control port`);
  }
  const slot = all.plainVxlanPort - all.encryptedVxlanPortBase;
  if (slot >= 0 && slot < SLOTS) {
    rejectValue(
      `${at}/plainVxlanPort`,
      `Port ${all.plainVxlanPort} is in the range reserved for encrypted networks, ` +
        `${all.encryptedVxlanPortBase} to ${all.encryptedVxlanPortBase + SLOTS - 1}`,
    );
  }
  if (all.controlPort === all.encryptedVxlanPortBase) {
    rejectValue(`${at}/encryptedVxlanPortBase`, `Port ${all.controlPort} is the control port`);
  }
}
