import type { Settings } from "../model/mod.ts";

const DAY_MS = 24 * 60 * 60 * 1000;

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

/** `gateway` of a node that does not report it. */
export const GATEWAY_UNREPORTED = "unavailable (this host has not reported it)";
