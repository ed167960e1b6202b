import {
  type BootKeyPair,
  type Installation,
  Journal,
  type LiveEpochs,
} from "../../lib/esp/mod.ts";

/** This host's boot key, and the journal of the SAs installed with it. Both are files in `/run`. */
export interface KeyRing {
  /**
   * Null while no SA may be installed: there is no key yet, or no manager has confirmed to this process that
   * the key is committed. A new key is a new object: then all SAs in the kernel are useless.
   */
  readonly pair: BootKeyPair | null;
  /** The SAs installed with it, including those that {@linkcode record} adds. */
  readonly journal: Journal;
  /**
   * Appends records. They are written when this returns: call it before the `NEWSA`.
   *
   * @throws when they could not be written: then nothing may be installed
   */
  record(installations: readonly Installation[]): void;
  /** Drops records of retired epochs. */
  compact(live: LiveEpochs): void;
}

/** For a host that installs no SAs: its networks are all in the clear, or the agent is leaving it. */
export const NO_KEYS: KeyRing = {
  pair: null,
  journal: new Journal(),
  record() {
    throw new Error("there is no boot key");
  },
  compact() {},
};
