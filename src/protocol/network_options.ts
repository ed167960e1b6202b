/** The options of a network pass from a request to a host by these functions, so no step on the way names them. */
import { isSameJson } from "../base/mod.ts";
import type {
  Network,
  NetworkOptionChanges,
  NetworkOptions,
  NetworkPut,
  ProjectedOptions,
  SettingName,
} from "../model/mod.ts";
import { Level } from "./levels.ts";

/** What all sides must know of one option. */
export interface NetworkOption {
  /** The format level that has brought it. */
  readonly level: number;
  /** For people, as the subject of a sentence. */
  readonly what: string;
  /** Whether a host below that level must not get the network, because it would let more pass than it should. */
  readonly isRestriction: boolean;
  /** The value that means the same as none. It is not stored, so it needs no format level. */
  readonly absent?: string | number | boolean | readonly [];
}

/** Each option. The compiler asks for a row. */
export const NETWORK_OPTIONS: { readonly [Name in keyof NetworkOptions]-?: NetworkOption } = {
  subnet6: { level: Level.rules, what: "IPv6", isRestriction: true },
  multicast: { level: Level.rules, what: "Multicast", isRestriction: true },
  defaultAction: {
    level: Level.rules,
    what: "The default action",
    isRestriction: true,
    absent: "allow",
  },
  spare: { level: Level.edge, what: "A spare endpoint", isRestriction: false, absent: 0 },
  egress: {
    level: Level.services,
    what: "The action for egress",
    isRestriction: true,
    absent: "allow",
  },
  ingress: {
    level: Level.services,
    what: "The action for ingress",
    isRestriction: true,
    absent: "allow",
  },
  ipRange: { level: Level.spokes, what: "A range of addresses", isRestriction: false },
  compose: {
    level: Level.spokes,
    what: "A network of Compose",
    isRestriction: false,
    absent: false,
  },
  guardsBridges: {
    level: Level.spokes,
    what: "A border on Docker's bridges",
    isRestriction: false,
    absent: false,
  },
  banned: { level: Level.fleets, what: "A ban", isRestriction: true, absent: [] },
  addedSubnets: { level: Level.fleets, what: "A further subnet", isRestriction: true, absent: [] },
  records: { level: Level.tenants, what: "A DNS record", isRestriction: false, absent: [] },
  maxConnections: {
    level: Level.tenants,
    what: "A connection limit",
    isRestriction: false,
    absent: 0,
  },
  maxConnectionRate: {
    level: Level.tenants,
    what: "A connection rate limit",
    isRestriction: false,
    absent: 0,
  },
  shareLabels: {
    level: Level.applications,
    what: "Label sharing",
    isRestriction: false,
    absent: [],
  },
  labelReaders: {
    level: Level.applications,
    what: "A list of label readers",
    isRestriction: false,
    absent: [],
  },
  logConnections: {
    level: Level.workloads,
    what: "A connection log",
    isRestriction: false,
    absent: false,
  },
};

/** Their names, in that order. */
export const OPTION_NAMES: readonly (keyof NetworkOptions)[] = Object.keys(NETWORK_OPTIONS)
  .filter((name): name is keyof NetworkOptions => name in NETWORK_OPTIONS);

/** A network, a command or a request. */
export type WithOptions = {
  readonly [Name in keyof NetworkOptionChanges]?: NetworkOptionChanges[Name] | undefined;
};

/** The options that the source names, also those that it takes away. */
export function optionChangesOf(source: WithOptions): NetworkOptionChanges {
  const named = OPTION_NAMES.filter((name) => source[name] !== undefined);
  return Object.fromEntries(named.map((name) => [name, source[name]]));
}

/** Whether this value of an option means that a network does not have it. */
export function isOptionUnset(name: keyof NetworkOptions, value: unknown): boolean {
  return (value ?? null) === null || isSameJson(value, NETWORK_OPTIONS[name].absent);
}

/** The options that the source has. */
export function optionsOf(source: WithOptions): NetworkOptions {
  const present = OPTION_NAMES.filter((name) => !isOptionUnset(name, source[name]));
  return Object.fromEntries(present.map((name) => [name, source[name]]));
}

/** Those of them that hosts get as they are. */
export function projectedOptionsOf(source: WithOptions): ProjectedOptions {
  const { defaultAction: _, records: __, labelReaders: ___, ...projected } = optionsOf(source);
  return projected;
}

/** A copy with all other fields. */
export function withoutOptions<Source extends { [Name in keyof NetworkOptions]?: unknown }>(
  source: Source,
): Omit<Source, keyof NetworkOptions> {
  const rest = { ...source };
  for (const name of OPTION_NAMES) delete rest[name];
  return rest;
}

/** What a network of the state and one of an answer have in common. */
export type WithSettings = {
  readonly [Name in keyof Network as Name & SettingName]:
    | Network[Name]
    | (undefined extends Network[Name] ? undefined : never);
};

/** Every setting, each with a value. Only a network with IPv6 has `subnet6`. */
export type NetworkSettings = Required<Pick<NetworkPut, Exclude<SettingName, "subnet6">>> & {
  readonly subnet6: string | undefined;
};

/** The settings that only a new network can get. A plain network can become encrypted, too. */
export const FIXED_SETTINGS = ["subnet", "encrypted", "internal", "kubernetes"] as const;

/** Each setting as a specification has it. Exports, differences and `--if-not-exists` all use this. @param keys null: it is not encrypted */
export function settingsOf(
  network: WithSettings,
  keys: { readonly rotationIntervalMs: number | null } | null,
): NetworkSettings {
  return {
    subnet: network.subnet,
    encrypted: keys !== null,
    internal: network.internal,
    kubernetes: network.kubernetes ?? null,
    ipv6: network.subnet6 !== undefined,
    subnet6: network.subnet6,
    multicast: network.multicast ?? null,
    spare: network.spare ?? 0,
    mtuBytes: network.mtuBytes,
    rotationIntervalMs: keys?.rotationIntervalMs ?? null,
    labels: network.labels,
    allowedNodes: network.allowedNodes,
    unguardedNodes: network.unguardedNodes,
    defaultAction: network.defaultAction ?? "allow",
    egress: network.egress ?? "allow",
    ingress: network.ingress ?? "allow",
    ipRange: network.ipRange ?? null,
    compose: network.compose ?? false,
    guardsBridges: network.guardsBridges ?? false,
    banned: network.banned ?? [],
    addedSubnets: network.addedSubnets ?? [],
    records: network.records ?? [],
    maxConnections: network.maxConnections ?? 0,
    maxConnectionRate: network.maxConnectionRate ?? 0,
    shareLabels: network.shareLabels ?? [],
    labelReaders: network.labelReaders ?? [],
    logConnections: network.logConnections ?? false,
  };
}
