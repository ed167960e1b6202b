import type { KnownFault } from "../model/mod.ts";

/** A part of a running host, as the composition sees it. */
export interface HostPart {
  /** Called after each round of the kernel. */
  update?(): void;
  /** What the part knows to be wrong now. */
  faults?(): readonly KnownFault[];
  /** Stops the part. The kernel goes on forwarding. */
  close?(): void | Promise<void>;
}

/** The parts of a host, in the one order in which they are updated, asked for faults, and closed. */
export class HostParts {
  readonly #parts: readonly HostPart[];

  constructor(
    parts: readonly HostPart[],
    addFaults: (source: () => readonly KnownFault[]) => void,
  ) {
    this.#parts = parts;
    for (const part of parts) if (part.faults) addFaults(part.faults.bind(part));
  }

  /** The kernel has had a round. */
  update(): void {
    for (const part of this.#parts) part.update?.();
  }

  /** Closes each part after the one before it has closed. */
  async close(): Promise<void> {
    for (const part of this.#parts) await part.close?.();
  }
}
