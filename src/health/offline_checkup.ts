/** The words of `agent doctor --offline`. */
import type { OfflineOutlook, OfflineRiskCode } from "../model/mod.ts";
import type { CheckupLine } from "./checkup.ts";
import type { HealthSubject, Notice } from "./notice.ts";
import { listed, sentence } from "./wording.ts";

type Words = (items: readonly string[]) => Notice;

const RISKS: Readonly<Record<string, Words>> = {
  "switched-off": () => ({
    subject: "managers",
    tone: "bad",
    title: "No workload would start",
    text:
      "The work-alone setting is off, so this host saves no state for booting without a leader.",
    command: "agent settings set work-alone=on",
  }),
  "no-projection": ([reason = ""]) => ({
    subject: "disk",
    tone: "bad",
    title: "No workload would start, because this host has no copy of its desired state",
    text: sentence(reason),
    command: "agent doctor",
  }),
  "overlay-root": () => ({
    subject: "disk",
    tone: "warn",
    title: "The state directory is on an overlay file system",
    text: "If a reboot discards changes to it, this host loses its kept endpoints. After two " +
      "certificate renewals, it also loses its membership. Mount a persistent partition there.",
  }),
  "no-kept-places": (workloads) => ({
    subject: "workloads",
    tone: "bad",
    title: `After a clean shutdown, ${listed(workloads)} would need a spare endpoint to start`,
    text: "Stopped workloads keep their endpoints only if all managers run 0.4.0 or later. " +
      "Upgrade them.",
  }),
  "nameless": (addresses) => ({
    subject: "workloads",
    tone: "warn",
    title: `An unnamed workload is running at ${listed(addresses)}`,
    text: "Its address is released when it stops, so it could not restart without a leader. " +
      "Start this workload with --name.",
  }),
  "new-addresses": (containers) => ({
    subject: "workloads",
    tone: "warn",
    title: `After a reboot with the leader reachable, ${listed(containers)} would change addresses`,
    text: "Docker before version 29 does not tell the agent which container is starting. " +
      "Hosts that miss the change and then boot offline keep using the old addresses. " +
      "Use --ip, or upgrade Docker.",
  }),
  "no-spares": (networks) => ({
    subject: "workloads",
    tone: "warn",
    title: `No new workload would start on ${listed(networks)}`,
    text: "This host has no free spare endpoint on those networks. Without a leader, it can only " +
      "restart workloads that have run here before.",
    command: `agent network update ${networks[0]} --spare 4`,
  }),
  "local-ingress": (ports) => ({
    subject: "ports",
    tone: "warn",
    title: `After a clean shutdown, only this host would serve ${listed(ports)}`,
    text: "With encryption or IPv6, only the leader can open an ingress port on the other " +
      "hosts. Point local clients at this host.",
  }),
  "far-names": (names) => ({
    subject: "peers",
    tone: "warn",
    title: `Only hosts in other sites run ${listed(names)}`,
    text: "This host can reach them only while it has a path to those sites. " +
      "If local workloads depend on one of them, run a replica in this site.",
  }),
  "silent-peers": (addresses) => ({
    subject: "peers",
    tone: "bad",
    title: `No agent responds over UDP at ${listed(addresses)}`,
    text: "Without a leader, hosts exchange keys and workloads over the control port " +
      "(default: UDP 7443). Open it in both directions, and check that those agents are " +
      "running.",
  }),
} satisfies Record<OfflineRiskCode, Words>;

const LOCKED: Notice = {
  subject: "managers",
  tone: "warn",
  title: "After a reboot, this manager cannot start workloads until it is unlocked",
  text:
    "Autolock is on. Keep the key at hand for `agent unlock`, or run the workloads on a worker.",
};

/** A line for each subject that matters offline. @param locks whether this host is a manager with autolock */
export function offlineCheckupOf(
  { workloads, risks }: OfflineOutlook,
  locks: boolean,
): readonly CheckupLine[] {
  const all = [
    ...risks.flatMap(({ code, items }) => RISKS[code]?.(items) ?? []),
    ...locks ? [LOCKED] : [],
  ];
  const isKnown = !risks.some(({ code }) => code === "switched-off" || code === "no-projection");
  const summaries: readonly (readonly [HealthSubject, string])[] = [
    ["managers", "This host can start without the managers"],
    ["disk", "The latest desired state is saved on disk"],
    [
      "workloads",
      workloads.length === 0
        ? "No workload has an endpoint here"
        : `Workloads with an endpoint here: ${listed(workloads)}`,
    ],
    ["ports", "Published ports are restored with their workloads"],
    ["peers", "No host in this site is known to be unreachable over UDP"],
  ];
  return summaries.map(([subject, well]) => {
    const notices = all.filter((notice) => notice.subject === subject)
      .sort((one, other) => Number(other.tone === "bad") - Number(one.tone === "bad"));
    const summary = notices.length === 0 && isKnown ? well : null;
    return { subject, state: notices[0]?.tone ?? (isKnown ? "ok" : "unknown"), summary, notices };
  });
}
