import type { Id } from "../base/mod.ts";

/** A prefix that a command is about to close on hosts. */
export type ClosingPrefix = {
  /** IPv4. */
  readonly prefix: string;
  /** What it becomes. `own-lan`: a route by the interface of the host that is asked. `route`: any other route. `source`: a /32 that is to be the fixed source of a route, which closes nothing. */
  readonly role: "subnet" | "route" | "own-lan" | "pod-range" | "service-range" | "source";
};

/** Something that a host has in such a prefix, and would lose. */
export interface PrefixUse {
  /** The index of that prefix in the request, from 0. */
  readonly index: number;
  /** `connection`: one that is open, or was within the last minutes. A `source` gets one use: `own-address` or `foreign-address`. */
  readonly kind: "route" | "name-server" | "connection" | "own-address" | "foreign-address";
  /** The destination of the route, or the other machine as a /32. */
  readonly prefix: string;
  /** Where a route leads. */
  readonly interfaceName?: string | undefined;
}

/** The part of a command that steers an automatic subnet or device range. */
export interface Avoidance {
  /** IPv4 prefixes that hosts use. The choice overlaps them only if the pool has no other room. */
  readonly avoid?: readonly string[];
}

/** Asks a host what it would lose. */
export interface SurveyOrder {
  /** Its report has the same. */
  readonly orderId: Id;
  /** At most three. */
  readonly prefixes: readonly ClosingPrefix[];
}

/** `POST /v1/self/uses`: the answer to a {@linkcode SurveyOrder}. */
export interface SurveyReport {
  /** Version of the format. */
  readonly v: 1;
  /** That of the order. */
  readonly orderId: Id;
  /** Some of each kind. */
  readonly uses: readonly PrefixUse[];
}
