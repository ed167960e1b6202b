import type { Id } from "../../base/mod.ts";

/** The manager in this process, as far as addresses concern it. */
export interface LocalManager {
  /** Starts the manager again with this control address; null stops it. Rejects when it cannot start. */
  setAddress(address: string | null): Promise<void>;
  /** Null while this host does not act as a manager. */
  readonly running: {
    /** A different manager has answered at this address. */
    relocate(id: Id, address: string): void;
    /** Control addresses of all members; with `silent`, of those that may have no leader. */
    memberAddresses(which: "all" | "silent"): Promise<readonly string[]>;
  } | null;
}
