/**
 * The rules for lists of faults: their limits, and the older fields of the API that follow from a list.
 *
 * @module
 */
import { oneLine, plainBytes, safeReason, truncate } from "../base/mod.ts";
import type {
  Attachment,
  Fault,
  FaultArguments,
  FaultCode,
  HostResources,
  HostStatus,
  KnownFault,
} from "../model/mod.ts";

/** Maximum sizes of a host's list. The leader refuses a report that exceeds one. */
export const FAULT_LIMITS = { faults: 32, arguments: 6, characters: 1024 } as const;

/** Minimum of free space that is no fault. A manager's snapshot of a large state has about 30 MB. */
const MIN_FREE_BYTES = { state: 100_000_000, run: 1_000_000 } as const;
/** Maximum share of its descriptors that an agent uses without a fault. */
const MAX_DESCRIPTOR_SHARE = 0.8;

/** The codes whose only argument is a reason. */
export type ReasonCode = {
  [Code in FaultCode]: [FaultArguments[Code], "reason"] extends ["reason", FaultArguments[Code]]
    ? Code
    : never;
}[
  FaultCode
];

/** The faults that `lastError` shows, the most serious first. */
const ERRORS: readonly FaultCode[] = [
  "copy",
  "copied",
  "wrong-address",
  "interface-down",
  "reports-refused",
  "no-contact",
  "no-boot-key",
  "cleartext-dropped",
  "host-incomplete",
  "network-incomplete",
  "endpoint-incomplete",
  "port-unpublished",
  "firewall-drops",
  "error",
  "objection",
];

/** One fault of the host as a whole; none without a reason. */
export function faultIf(code: ReasonCode, reason: string | null | undefined): KnownFault[] {
  // The compiler matches a union of codes with a union of objects only up to 25 members.
  return typeof reason === "string"
    ? [{ code, subject: null, arguments: { reason } } as KnownFault]
    : [];
}

/** The reason of the most serious fault that keeps a host from doing what the cluster wants; or null. */
export function lastErrorOf(faults: readonly Fault[]): string | null {
  return reasonOf(faults, ERRORS) ?? null;
}

/** The fields of a host's status that name one fault each. */
export function singleFaultsOf(
  faults: readonly Fault[],
): Pick<HostStatus, "lastError" | "addressFault" | "managerFault" | "metricsFault"> {
  return {
    lastError: lastErrorOf(faults),
    addressFault: reasonOf(faults, ["copy", "wrong-address"]),
    managerFault: reasonOf(faults, ["store-unusable"]),
    metricsFault: reasonOf(faults, ["no-metrics"]),
  };
}

/** A host's list, and its `lastError` if the list does not explain that. An older agent sends no list. */
export function reportedFaults(
  { hostFaults = [], lastError }: Pick<HostStatus, "hostFaults" | "lastError">,
): readonly Fault[] {
  const faults = hostFaults.map(withSafeReason);
  if (lastErrorOf(faults) !== null) return faults;
  return [...faultIf("error", lastError), ...faults];
}

/** A host that has fallen back to 0.7.0 quotes its log unfiltered when it refuses the release. */
function withSafeReason(fault: Fault): Fault {
  const { reason } = fault.arguments;
  if (fault.code !== "upgrade-refused" || reason === undefined) return fault;
  return { ...fault, arguments: { ...fault.arguments, reason: safeReason(reason) } };
}

/**
 * Cuts a list to {@linkcode FAULT_LIMITS}. The kinds take turns, so that many faults of one kind do not push out the
 * only one of a different kind. A last fault counts those that are left out.
 */
export function limitFaults(faults: readonly Fault[]): readonly Fault[] {
  if (faults.length <= FAULT_LIMITS.faults) return faults.map(limitTexts);
  const kept = [...Map.groupBy(faults, ({ code }) => code).values()]
    .flatMap((ofKind) => ofKind.map((fault, turn) => ({ fault, turn })))
    .sort((a, b) => a.turn - b.turn)
    .slice(0, FAULT_LIMITS.faults - 1)
    .map(({ fault }) => limitTexts(fault));
  const count = `${faults.length - kept.length}`;
  return [...kept, { code: "more", subject: null, arguments: { count } } satisfies KnownFault];
}

/** What an agent is about to run out of. */
export function resourceFaults(resources: HostResources | undefined): KnownFault[] {
  if (resources === undefined) return [];
  const faults = resources.directories
    .filter(({ purpose, freeBytes }) => freeBytes < MIN_FREE_BYTES[purpose])
    .map(({ purpose, path, freeBytes }): KnownFault => ({
      code: `${purpose}-directory-full`,
      subject: null,
      arguments: { path, free: plainBytes(freeBytes) },
    }));
  const used = resources.openFiles / resources.maxOpenFiles;
  if (used <= MAX_DESCRIPTOR_SHARE) return faults;
  const share = `${Math.round(100 * used)}%`;
  return [...faults, { code: "few-descriptors", subject: null, arguments: { share } }];
}

/** A fault for each workload that forwards packets between its networks. */
export function joiningFaults(attachments: readonly Attachment[]): KnownFault[] {
  // A container has an attachment for each of its networks.
  const joining = attachments.filter(({ joinsNetworks }) => joinsNetworks);
  return [...Map.groupBy(joining, ({ netns, pid }) => netns ?? pid)].map(([place, all]) => ({
    code: "joins-networks",
    // The path of a container's namespace tells a person nothing.
    subject: all.find(({ container, name }) => container !== null && name !== null)?.name ??
      (typeof place === "string" ? place : `of process ${place}`),
    arguments: {
      networks: all.map(({ interfaces }) => interfaces.map((one) => one.networkName).join(", "))
        .sort()
        .join(", "),
      netns: typeof place === "string" ? place : `/proc/${place}/ns/net`,
    },
  }));
}

/** A fault for each problem that Docker has with the cluster's networks. */
export function dockerFaults(docker: HostStatus["docker"]): KnownFault[] {
  const { problems = [], warnings = [], faults = [] } = docker ?? {};
  return [
    ...problems.map((reason): KnownFault => {
      const kind = faults.find(({ problem }) => problem === reason)?.code ?? "";
      return { code: "docker", subject: null, arguments: { reason, kind } };
    }),
    ...warnings.flatMap((warning) => faultIf("container-names", warning)),
  ];
}

/** The reason of a fault with the first of these codes that has one. */
function reasonOf(faults: readonly Fault[], codes: readonly FaultCode[]): string | undefined {
  return codes.flatMap((code) => faults.filter((fault) => fault.code === code))
    .map((fault) => fault.arguments.reason).find(Boolean);
}

function limitTexts({ code, subject, arguments: all }: Fault): Fault {
  // One character is for the ellipsis.
  const limit = (text: string): string => truncate(oneLine(text), FAULT_LIMITS.characters - 1);
  const kept = Object.entries(all).slice(0, FAULT_LIMITS.arguments);
  return {
    code,
    subject: subject === null ? null : limit(subject),
    arguments: Object.fromEntries(kept.map(([name, text]) => [name, limit(text)])),
  };
}
