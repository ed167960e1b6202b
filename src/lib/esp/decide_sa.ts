import type { Installation, Journal } from "./journal.ts";

/** What the kernel has at an SA's place: destination, SPI and protocol. */
export type KernelSa = "absent" | "larval" | "present";

/**
 * What to do about an SA that should be there:
 *
 * - `adopt`: it is there, leave it alone;
 * - `install`: write the record, then `NEWSA`;
 * - `fill`: the same with `UPDSA`, because a larval SA is in the way;
 * - `replace`: a different SA of ours is in the way (a peer has rebooted, or this host was away until an
 *   epoch with the same tag had begun). Delete it and wait for the ack, then write the record, then `NEWSA`.
 *   In this order an installed SA is always the last one in the journal;
 * - `closed`: its key was, or may have been, installed before. No packet passes between the two hosts on this
 *   epoch: ask for a rotation.
 *
 * An SA that the kernel has explicitly refused was not installed, so the process that asked may try again. A
 * later process has only the journal, and cannot know that.
 */
export type SaDecision = "adopt" | "install" | "fill" | "replace" | "closed";

/**
 * Decides about one SA.
 *
 * @param present the SA that the kernel has there with our reqid; one with a different reqid is not ours, and
 *   must not be touched
 */
export function decideSa(
  present: KernelSa,
  wanted: Installation,
  journal: Journal,
): SaDecision {
  const installed = journal.has(wanted);
  switch (present) {
    case "absent":
      return installed ? "closed" : "install";
    case "larval":
      return installed ? "closed" : "fill";
    case "present":
      if (!installed) return "replace";
      return journal.latest(wanted)?.context === wanted.context ? "adopt" : "closed";
  }
}
