import { type Id, isSameJson } from "../../base/mod.ts";
import type {
  Fault,
  NodeFacts,
  NodeReport,
  ReportedEpochs,
  ReportedIpsec,
} from "../../model/mod.ts";
import { lastErrorOf, Level, limitFaults } from "../../protocol/mod.ts";
import type { BootKeys } from "../keys/boot_keys.ts";
import type { OverlayStatus } from "../ports.ts";

/** Maximum length of `lastError` in characters: the leader refuses a report with a longer one. */
const MAX_ERROR_LENGTH = 1024;
/** Maximum number of endpoints that one report calls gone. Each failed start of a long time without a leader leaves one. */
const MAX_GONE = 10_000;

/** Inputs of a report. */
export interface ReportParts {
  /** Digest of the newest projection. */
  readonly received: string | null;
  /** State of the data plane. */
  readonly status: OverlayStatus;
  /** All present faults. */
  readonly faults: readonly Fault[];
  /** The format level that the leader accepts. */
  readonly level: number;
  /** Endpoints that the leader should delete. */
  readonly gone: readonly Id[];
  /** Gives the report its number. Never keep a report to send it after a newer one. */
  readonly bootKeys: Pick<BootKeys, "pair" | "nextReport">;
  /** IPsec traffic and errors. */
  readonly ipsec: ReportedIpsec | null;
  /** Changes whenever something changes that affects packets to other hosts. */
  readonly pathRevision: number;
  /** Facts about the host. */
  readonly facts: NodeFacts;
}

/** Makes a report of the present state. */
export function reportOf(parts: ReportParts): NodeReport {
  const { received, status, faults, level, gone, bootKeys, ipsec, pathRevision, facts } = parts;
  return {
    v: 1,
    received,
    applied: status.applied,
    attached: [...status.attached],
    gone: gone.slice(0, MAX_GONE),
    lastError: lastErrorOf(faults)?.slice(0, MAX_ERROR_LENGTH) ?? null,
    ...(level >= Level.faults && { hostFaults: limitFaults(faults) }),
    ...bootKeys.nextReport(),
    epochs: epochsOf(status, bootKeys, level),
    ipsec,
    unguarded: status.unguarded,
    pathRevision,
    facts,
  };
}

/**
 * The part of a report of which the leader hears each change at once. Counters and the figures in faults change all the
 * time, so they wait for the next report.
 */
export function outlineOf(report: NodeReport): string {
  const {
    received,
    applied,
    attached,
    epochs,
    unguarded,
    pathRevision,
    facts,
    credentials,
    ipsec,
  } = report;
  const faults = report.hostFaults?.map(({ code, subject }) => [code, subject]);
  const refusals = [
    ipsec?.unreadable ?? null,
    ipsec?.refused.map(({ name, networkName, isRecent }) => [name, networkName, isRecent]) ?? [],
    ipsec?.networks.flatMap(({ networkId, faulty }) => faulty.length > 0 ? [networkId] : []) ?? [],
  ];
  return JSON.stringify(
    [
      received,
      applied,
      attached,
      report.verdicts ?? report.unready,
      epochs,
      unguarded,
      pathRevision,
      facts,
      credentials,
      faults,
      refusals,
      report.upgrade?.keys,
    ],
  );
}

/** Whether two statuses of the data plane are equal. */
export function isSameStatus(one: OverlayStatus, other: OverlayStatus): boolean {
  return one.bootKey === other.bootKey && isSameJson(comparable(one), comparable(other));
}

function comparable(status: OverlayStatus): unknown {
  const { attached, gone, problems, encryption, projection, bootKey: _, ...plain } = status;
  return [plain, projection?.digest, [...attached], [...gone], [...problems], [...encryption]];
}

/** Null until the data plane has checked its SAs with the present boot key. */
function epochsOf(
  { encryption, bootKey }: OverlayStatus,
  { pair }: Pick<BootKeys, "pair">,
  level: number,
): readonly ReportedEpochs[] | null {
  if (bootKey === null || bootKey !== pair) return null;
  return [...encryption].map(([networkId, { wantsFor, ...status }]) => ({
    networkId,
    ...status,
    ...(wantsFor && level >= Level.fleets && { wantsFor }),
  }));
}
