import type { Id } from "../../base/mod.ts";
import type { Projection } from "../../model/mod.ts";
import { receivedFrom } from "../../protocol/mod.ts";
import type { NewestProjection } from "../leader/newest_projection.ts";
import type { AttachmentsOptions } from "./attachments_options.ts";

/** How long this host's report may take to come back from the leader: three round trips if it needs a new connection. */
const OWN_REPORT_TIMEOUT_MS = 8_000;
/** How much longer the peers' reports may take. One of the peers may be down. */
const PEER_REPORTS_TIMEOUT_MS = 1_000;

/**
 * Delays the first attachments to an encrypted network until packets can pass. Two hosts send to each other only after the
 * leader has told each that the other has installed its SAs. A packet before that is dropped, which costs TCP a second.
 */
export class KeyWait {
  readonly #projection: NewestProjection;
  readonly #overlay: AttachmentsOptions["overlay"];
  readonly #closing: AbortSignal;
  /** By network. Workloads that start together share one wait, so a peer that is down delays no later workload. */
  readonly #waits = new Map<Id, Promise<void>>();

  constructor(
    { projection, overlay }: Pick<AttachmentsOptions, "projection" | "overlay">,
    closing: AbortSignal,
  ) {
    this.#projection = projection;
    this.#overlay = overlay;
    this.#closing = closing;
  }

  /** Call it as soon as the projection has the new endpoints. It never rejects: a timeout only ends the wait. */
  async forNetworks(networkIds: readonly Id[]): Promise<void> {
    for (const id of networkIds) {
      if (this.#waits.has(id) || !this.#isOwnReportMissing(id)) continue;
      this.#waits.set(id, this.#wait(id).finally(() => this.#waits.delete(id)));
    }
    await Promise.all(networkIds.map((id) => this.#waits.get(id)));
  }

  async #wait(networkId: Id): Promise<void> {
    const until = (condition: () => boolean, deadlineMs: number): Promise<boolean> =>
      this.#projection.until(condition, { deadlineMs, signal: this.#closing });
    try {
      if (!await until(() => !this.#isOwnReportMissing(networkId), OWN_REPORT_TIMEOUT_MS)) return;
      await until(() => this.#missingReports(networkId).length === 0, PEER_REPORTS_TIMEOUT_MS);
      // The kernel sends to a peer only after the round that follows its report.
      await this.#overlay.settled();
    } catch (error) {
      if (!this.#closing.aborted) throw error;
    }
  }

  #isOwnReportMissing(networkId: Id): boolean {
    const ownId = this.#projection.received?.node.id;
    return ownId !== undefined && this.#missingReports(networkId).includes(ownId);
  }

  #missingReports(networkId: Id): readonly Id[] {
    const { received } = this.#projection;
    return received === null ? [] : missingReports(received, networkId);
  }
}

/** The hosts of a network, including this one, that have not reported their SAs since this host joined it. */
function missingReports({ networks, installed, node }: Projection, networkId: Id): readonly Id[] {
  const holders = networks.find(({ id }) => id === networkId)?.encryption?.holders
    .filter(({ state }) => state === "attached") ?? [];
  const own = holders.find(({ nodeId }) => nodeId === node.id);
  if (own === undefined || holders.length === 1) return [];
  const reports = installed.find((one) => one.networkId === networkId)?.members ?? [];
  const reported = new Set(
    reports.filter((one) => receivedFrom(one, own).length > 0).map(({ nodeId }) => nodeId),
  );
  return holders.map(({ nodeId }) => nodeId).filter((nodeId) => !reported.has(nodeId));
}
