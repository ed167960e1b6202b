import { noticesOf } from "../../../../health/mod.ts";
import type { HostStatus, ProxyStatus } from "../../../../model/mod.ts";
import { formatSpares, siteOf } from "../../../../protocol/mod.ts";
import type { ManagersView } from "../../../../protocol/schema/mod.ts";
import { AgentClient } from "../../api/client.ts";
import { observeHost } from "../../api/observe.ts";
import { command } from "../../command.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client } from "../../options.ts";
import { note, print } from "../../print.ts";
import { formatFacts, formatTable } from "../../table.ts";
import { formatDocker } from "./docker.ts";
import { formatInterfaces } from "./interfaces.ts";
import { formatIpsec } from "./ipsec_text.ts";
import { formatNotices } from "./notice_text.ts";
import { formatPaths } from "./path_text.ts";

/** `agent status` */
export const status = command("status", {
  brief: "Show the status of this host.",
  description:
    "On a manager, also lists all managers, how far each lags behind the leader, and how " +
    "many failures the cluster can tolerate.\n\n" +
    "Exits with status 5 if this host cannot reach the leader or is not ready. A host is " +
    "not ready if something is missing from its kernel, or if its workloads cannot reach " +
    "all their peers.",
  examples: ["agent status", "agent status --json"],
  parameters: client,
  run: async (ports, { runDir, format }) => {
    const observation = await observeHost(new AgentClient(runDir));
    const { host: view, managers = null } = observation;
    print(
      ports,
      format,
      view.manager === null ? view : { ...view, managers },
      (columns) =>
        formatStatus(view, columns) + formatManagers(managers) +
        formatNotices(noticesOf(observation), columns),
    );
    return view.ready && view.connected ? EXIT_CODES.ok : EXIT_CODES.notAsWanted;
  },
});

/** `agent plan` */
export const plan = command("plan", {
  brief: "Show pending changes to this host's kernel configuration.",
  description: "Exits with status 0 if the agent has nothing to change, and 5 otherwise.",
  examples: ["agent plan"],
  parameters: client,
  run: async (ports, { runDir, format }) => {
    const view = await new AgentClient(runDir).plan();
    print(ports, format, view, () => view.operations.map((line) => `${line}\n`).join(""));
    if (view.operations.length > 0) return EXIT_CODES.notAsWanted;
    if (format === "text") note(ports, "Nothing to do: the kernel is in the desired state.");
    return EXIT_CODES.ok;
  },
});

function formatStatus(view: HostStatus, columns?: number): string {
  return formatFacts([
    ["Node", `${view.hostname} (${view.nodeId})`],
    ["Cluster", view.clusterId],
    ["Incarnation", formatIncarnation(view)],
    ["Role", view.role],
    ["Ready", view.ready ? "yes" : "no"],
    ["Encryption", view.encryption],
    ["Gateway", view.gateway],
    ["Leader", formatLeader(view)],
    ["Control address", view.controlAddress],
    ["Underlay address", view.vtepAddress],
    ["Site", siteOf(view)],
    ["Certificate until", view.certificateNotAfter],
    ["Agent version", view.agentVersion],
    ...(view.spares === undefined ? [] : [["Spare endpoints", formatSpares(view.spares)] as const]),
    ...(view.proxy === undefined ? [] : [["Proxy", formatProxy(view.proxy)] as const]),
  ], columns) + formatPaths(view.paths) + formatIpsec(view.ipsec) +
    (view.interfaces?.length ? `\n${formatInterfaces(view.interfaces)}` : "") +
    (view.docker === undefined ? "" : `\n${formatDocker({ ...view.docker, problems: [] })}`);
}

function formatProxy({ address, user, problem }: ProxyStatus): string {
  return address + (user === null ? "" : `, as ${user}`) +
    (problem === null ? "" : `; it ${problem}`);
}

function formatIncarnation({ incarnation }: HostStatus): string {
  return incarnation === null ? "-" : `${incarnation.id}, generation ${incarnation.generation}`;
}

function formatManagers(managers: ManagersView | null): string {
  if (managers === null) return "";
  const { term, mayLose, items } = managers;
  if (items.length === 1) return "";
  const rows = items.map(({ hostname, controlAddress, standing, heard, lag }) => [
    hostname,
    controlAddress,
    standing,
    heard ? "yes" : "no",
    lag === null ? "-" : `${lag}`,
  ]);
  return `\n${formatTable(["MANAGER", "ADDRESS", "ROLE", "ALIVE", "LAG"], rows)}\n` +
    `Term ${term}. ${mayLose} of the managers may fail.\n`;
}

function formatLeader({ connected, leaderAddress, aloneSince }: HostStatus): string {
  const address = leaderAddress ?? "unknown";
  const alone = aloneSince === undefined ? "" : `; offline since ${aloneSince}`;
  return connected ? `${address}, connected` : `${address}, no contact${alone}`;
}
