/** The limits on the connections that a network's workloads open to the outside. */
import type { ConnectionLimitName, ConnectionLimits } from "../../model/mod.ts";

/** Maximum value of either limit. */
export const MAX_CONNECTION_LIMIT = 1_000_000;

/** What all sides must know of one limit. */
export interface ConnectionLimitTerms {
  /** Of `agent network update`. */
  readonly option: string;
  /** What it counts, after a number. */
  readonly unit: string;
  /** Its label in metrics. */
  readonly label: string;
  /** The chain that refuses the excess. A trace knows the limit by it. */
  readonly chain: string;
}

/** Each limit. */
export const CONNECTION_LIMITS: Readonly<Record<ConnectionLimitName, ConnectionLimitTerms>> = {
  maxConnections: {
    option: "--max-connections",
    unit: "open connections",
    label: "connections",
    chain: "over_count",
  },
  maxConnectionRate: {
    option: "--max-connection-rate",
    unit: "new connections/s",
    label: "rate",
    chain: "over_rate",
  },
};

/** A network, or an answer that shows one. */
export type WithLimits = { readonly [Name in keyof ConnectionLimits]?: number | undefined };

/** The limits that a network has. */
export function connectionLimitsOf(
  network: WithLimits,
): readonly { readonly name: ConnectionLimitName; readonly value: number }[] {
  return (["maxConnections", "maxConnectionRate"] as const).flatMap((name) => {
    const value = network[name];
    return value ? [{ name, value }] : [];
  });
}

/** `5000 open connections and 200 new connections/s per host`; null: it has no limit. */
export function formatConnectionLimits(network: WithLimits): string | null {
  const limits = connectionLimitsOf(network)
    .map(({ name, value }) => `${value} ${CONNECTION_LIMITS[name].unit}`);
  return limits.length === 0 ? null : `${limits.join(" and ")} per host`;
}
