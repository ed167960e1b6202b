/** The life of an endpoint on its host. Records of attachments and of spares change their phase only by this table. */
import { present } from "../../base/mod.ts";

/** The phases of the endpoints of an attachment. */
export type AttachmentPhase = "asking" | "present" | "kept" | "cut-off" | "leaving" | "abandoned";
/** The phases of a spare. A workload that runs on one has a `present` attachment beside it. */
export type SparePhase = "spare" | "offered" | "claimed";

/** What happens to an endpoint. */
export type LifeEvent =
  /** The leader has it as the workload asked, or the host has given the workload a kept place or a spare. */
  | "granted"
  /** It is unknown whether the leader has done a request. */
  | "unanswered"
  /** The workload has stopped, and may start again. */
  | "stopped"
  /** The host has no further use for it. */
  | "ended"
  /** The leader has deleted it while the host could not know. */
  | "revoked"
  /** The leader is about to be asked to name a spare, or to delete it. */
  | "offered"
  /** The leader has it as a spare, perhaps after a restore. */
  | "unclaimed";

interface Row<Phase> {
  /** What the host tells the leader of it. */
  readonly report?: "stopped" | "gone";
  /** True when the host holds on to the workload's namespace. */
  readonly hasWorkload?: true;
  readonly next: Partial<Readonly<Record<LifeEvent, Phase>>>;
}

/** A record is deleted when the leader no longer has its endpoints, or a new attachment has taken them. */
export const LIFE:
  & Readonly<Record<AttachmentPhase, Row<AttachmentPhase>>>
  & Readonly<Record<SparePhase, Row<SparePhase>>> = {
    // It may or may not exist at the leader.
    "asking": {
      hasWorkload: true,
      next: { granted: "present", unanswered: "abandoned", ended: "leaving" },
    },
    // It belongs into the kernel.
    "present": {
      hasWorkload: true,
      next: { stopped: "kept", ended: "leaving", revoked: "cut-off" },
    },
    // No report has called it gone, so a workload may take it without asking.
    "kept": { report: "stopped", next: { ended: "leaving" } },
    // The workload runs on without it, which is a fault.
    "cut-off": { hasWorkload: true, next: { ended: "leaving" } },
    "leaving": { report: "gone", next: {} },
    // As `leaving`, but the request that creates it may still be on its way.
    "abandoned": { report: "gone", next: {} },
    // Only in this phase may a workload take a spare.
    "spare": { next: { offered: "offered", unclaimed: "spare" } },
    // These two are gone as soon as no attachment has them.
    "offered": { report: "gone", next: { granted: "claimed", unclaimed: "offered" } },
    // An ordinary endpoint. The record stays for peers that have not heard of that.
    "claimed": { report: "gone", next: { granted: "claimed", unclaimed: "offered" } },
  };

/** The record of an attachment after an event. @throws {InvariantError} if the event cannot happen in its phase */
export function after<Life extends { readonly phase: AttachmentPhase }>(
  record: Life,
  event: LifeEvent,
): Life {
  return {
    ...record,
    phase: present(LIFE[record.phase].next[event], `The phase after ${record.phase} and ${event}`),
  };
}
