/** The contract between the counting and the files. */
import type { Id } from "../../base/mod.ts";
import type { ConnectionKind, ConnectionSum, GapReason } from "../../model/mod.ts";

/** Identifies a log. */
export interface LoggedNetwork {
  /** A later network of the same name has a different one. */
  readonly id: Id;
  /** It never changes. */
  readonly name: string;
  /** The limited operator whose quota it uses. */
  readonly operatorId?: Id | undefined;
}

/** The endpoint, device or service that has an address. */
export interface Holder {
  /** Tells it from the next one at the address. */
  readonly id: string;
  /** A service counts as a workload. */
  readonly kind: "workload" | "host" | "device";
  /** The first is shown. Empty: it has none. */
  readonly names: readonly string[];
  /** The node that runs it. Devices and services have none. */
  readonly nodeId?: Id | undefined;
}

/** Takes the counts of one network. What it is given survives a restart of the agent. No method throws. */
export interface NetworkSink {
  /** The last `cursor` of the agent before this one. Undefined: no agent has logged the network since the boot. */
  readonly cursor: unknown;
  /** The holders that it was last given, by IPv4 address. */
  readonly holders: ReadonlyMap<string, Holder>;
  /** Stores the counts together with the cursor, which is JSON and says how far the kernel has been read. */
  add(sums: readonly ConnectionSum[], gaps: readonly GapReason[], cursor: unknown): void;
  /** Updates {@linkcode holders}. Null frees an address. */
  setHolders(changes: ReadonlyMap<string, Holder | null>): void;
  /** Moves the log to a different quota. */
  setOperator(operatorId: Id | undefined): void;
  /** The host no longer logs the network. */
  end(): void;
}

/** Takes the counts of all networks. */
export interface LogSink {
  /** The networks that the agent before this one was logging. */
  readonly resumed: readonly LoggedNetwork[];
  /** Opens a log. @param options `isLate`: the network may have had traffic on this host that nobody counted */
  open(network: LoggedNetwork, options: { readonly isLate: boolean }): NetworkSink;
}

/** What the files ask of the kernel. */
export interface ConnectionSource {
  /** Gives the sink all that has been counted, of one network or of all. Never rejects. */
  collect(networkId?: Id): Promise<void>;
  /** Visits the open connections that this host would count. */
  visitOpen(
    networkId: Id,
    visit: (kind: ConnectionKind, clientPort: number) => void,
  ): Promise<void>;
  /** Why some connections of a network are not counted now; null if all are. */
  failureOf(networkId: Id): string | null;
}
