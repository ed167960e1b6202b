import type { NodeReport } from "../../model/mod.ts";

/** Maximum size of a report that is sent at the usual pace when only its traffic counters have changed. */
const SMALL_REPORT_BYTES = 3_000;
/** How long such a report waits for each further byte. Large ones then cost about 50 bytes a second. */
const WAIT_MS_PER_BYTE = 20;
/** Maximum of that wait. */
const MAX_WAIT_MS = 600_000;

const NO_TRAFFIC = { sentPackets: 0, sentBytes: 0, receivedPackets: 0, receivedBytes: 0 } as const;

/**
 * The last whole report that the leader has taken.
 *
 * Each routine check of an encrypted network moves the traffic counters, and a whole report grows with the host's networks and
 * workloads. So those counters alone renew a large report less often. Counters of errors never wait.
 */
export class WholeReport {
  readonly number: number;
  readonly #report: NodeReport;
  readonly #content: string;
  readonly #countersDueAtMs: number;

  constructor(report: NodeReport, nowMs: number) {
    this.number = report.number;
    this.#report = report;
    this.#content = contentOf(report);
    const waitMs = (this.#content.length - SMALL_REPORT_BYTES) * WAIT_MS_PER_BYTE;
    this.#countersDueAtMs = nowMs + Math.min(waitMs, MAX_WAIT_MS);
  }

  /** Whether an unchanged report can be sent in place of this newer one. */
  standsFor(report: NodeReport, nowMs: number): boolean {
    if (report.paths !== undefined) return false;
    if (contentOf(report) === this.#content) return true;
    return nowMs < this.#countersDueAtMs &&
      contentOf(withoutTraffic(report)) === contentOf(withoutTraffic(this.#report));
  }
}

/** All of a report that an unchanged one does not repeat. Without paths, the leader keeps the earlier ones. */
function contentOf(report: NodeReport): string {
  const measurements = { paths: undefined, line: undefined, roundTripMs: undefined };
  return JSON.stringify({ ...report, number: 0, nowMs: 0, ...measurements });
}

/** Also drops the order of the networks, which follows their traffic. */
function withoutTraffic(report: NodeReport): NodeReport {
  if (report.ipsec === null) return report;
  const networks = report.ipsec.networks.map((network) => ({ ...network, ...NO_TRAFFIC }))
    .sort((a, b) => a.networkId < b.networkId ? -1 : 1);
  return { ...report, ipsec: { ...report.ipsec, networks } };
}
