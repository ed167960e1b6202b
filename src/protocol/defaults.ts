import { publishedAt } from "../base/mod.ts";
import type { PublishedPort, PublishRequest, Settings } from "../model/mod.ts";

const SECOND_MS = 1000;
const DAY_MS = 24 * 60 * 60 * SECOND_MS;
const TEN_YEARS_MS = 3650 * DAY_MS;

/** Minimum and maximum of the durations that people choose. The API and the state check the same ranges. */
export const DURATIONS_MS = {
  /** Of a join token or an operator. */
  lifetime: [SECOND_MS, TEN_YEARS_MS],
  /** Of a node's certificate. */
  certificateValidity: [30 * SECOND_MS, TEN_YEARS_MS],
  /** Between two keys of a network. */
  rotationInterval: [5 * SECOND_MS, 30 * DAY_MS],
  /** For which an epoch outlives the start of the next. */
  epochLimit: [10 * SECOND_MS, 30 * DAY_MS],
  /** For which an ephemeral node may be silent. */
  removeAfter: [60 * SECOND_MS, 7 * DAY_MS],
} as const;

/** How long an ephemeral node may be silent, unless its token says otherwise. */
export const DEFAULT_REMOVE_AFTER_MS: number = 600 * SECOND_MS;

/** How long a join token and an operator are valid, unless the request says otherwise. */
export const DEFAULT_LIFETIMES_MS: { readonly token: number; readonly operator: number } = {
  token: DAY_MS,
  operator: 90 * DAY_MS,
};

/** Options of a rollout, unless the request says otherwise. */
export const DEFAULT_ROLLOUT = { trialMs: 300_000, maxWave: 64, maxFailures: 0 } as const;

/** Maximum number of published ports of one endpoint. The agent holds a socket for each. */
export const MAX_PUBLISHED_PORTS = 256;

/** Minimum MTU of a link with IPv6 (RFC 8200 section 5). The kernel takes IPv6 off an interface with less. */
export const MIN_IPV6_MTU_BYTES = 1280;

/** Maximum rate of one workload's multicast and broadcast: its default, and what a person may choose. */
export const MULTICAST_PACKETS_PER_SECOND = { usual: 1000, least: 1, most: 1_000_000 } as const;

/** Maximum number of spare endpoints of one host on one network. */
export const MAX_SPARES = 64;

/** Maximum number of kept places on one host. */
export const MAX_KEPT_PLACES = 1024;

/** Begins the names of the host's own interfaces on networks. */
export const HOST_LINK_PREFIX = "ag-";

/** Maximum number of ports or ranges that a host opens to one network. */
export const MAX_OPEN_PORT_RANGES = 64;

/** Settings of a new cluster. Those that came after level 2 are absent until a person sets them. */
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

/** `encryption` and `gateway` of a host that has not tried yet. It tries as soon as its agent runs. */
export const UNTRIED = "unavailable (it is tried when the agent starts)";

/** `gateway` of a node that does not report it. */
export const GATEWAY_UNREPORTED = "unavailable (this host has not reported it)";

/**
 * Maximum rate at which a node's new boot keys are taken: a burst, and then one for each `costMs`. A key costs every peer new
 * SAs and room in its journal.
 */
export const BOOT_KEY_PACE = { burst: 30, costMs: 5_000 } as const;

/** The port that a request asks for, with all defaults. */
export function publishedPortOf(asked: PublishRequest): PublishedPort {
  const { mode = "host", protocol = "tcp", hostAddress, hostPort, port } = asked;
  return { mode, protocol, hostAddress: publishedAt(hostAddress), hostPort, port };
}

/** Maximum lifetime of a login or token that is meant to expire. Nothing warns of its end. */
export const SHORT_LIVED_MS: number = 14 * DAY_MS;
