import type { ManagersView } from "../../api/mod.ts";
import type { Attachment, HostStatus } from "../../model/mod.ts";
import { AgentClient } from "../client.ts";
import { command } from "../command.ts";
import { CommandError } from "../errors.ts";
import { EXIT_CODES } from "../exit.ts";
import { client } from "../options.ts";
import { note, print } from "../print.ts";
import { formatFacts, formatTable } from "../table.ts";
import { formatDocker } from "./docker.ts";
import { formatIpsec } from "./ipsec_text.ts";
import { formatUnguarded } from "./unguarded_text.ts";

/** `agent status` */
export const status = command("status", {
  brief: "Show the state of this host.",
  description:
    "Shows the state of this host. On a manager it also shows all managers, how far each is behind the leader, and how many may fail. Ends with 5 when this host has no contact to the leader, or when its kernel lacks something that the cluster wants there.",
  examples: ["agent status", "agent status --json"],
  parameters: client,
  run: async (ports, { runDir, format }) => {
    const agent = new AgentClient(runDir);
    const view = await agent.status();
    const managers = view.manager === null ? null : await managersOf(agent);
    const attachments = await agent.attachments();
    print(
      ports,
      format,
      view.manager === null ? view : { ...view, managers },
      () => formatStatus(view) + formatJoined(attachments) + formatManagers(view, managers),
    );
    return view.ready && view.connected ? EXIT_CODES.ok : EXIT_CODES.notAsWanted;
  },
});

/** `agent plan` */
export const plan = command("plan", {
  brief: "Show what the agent would change in this host's kernel now.",
  description:
    "Shows what the agent would change in this host's kernel now. Ends with 0 when that is nothing, with 5 otherwise.",
  examples: ["agent plan"],
  parameters: client,
  run: async (ports, { runDir, format }) => {
    const view = await new AgentClient(runDir).plan();
    print(ports, format, view, () => view.operations.map((line) => `${line}\n`).join(""));
    if (view.operations.length > 0) return EXIT_CODES.notAsWanted;
    if (format === "text") note(ports, "Nothing to do: the kernel is as it should be.");
    return EXIT_CODES.ok;
  },
});

function formatStatus(view: HostStatus): string {
  return formatFacts([
    ["Node", `${view.hostname} (${view.nodeId})`],
    ["Cluster", view.clusterId],
    ["Incarnation", formatIncarnation(view)],
    ["Role", view.role],
    ["Ready", view.ready ? "yes" : "no"],
    ["Last error", view.lastError ?? "-"],
    ["Encryption", view.encryption],
    ["Gateway", view.gateway],
    ["Leader", formatLeader(view)],
    ["Control address", view.controlAddress],
    ["Overlay address", view.vtepAddress],
    ["Certificate until", view.certificateNotAfter],
    ["Agent version", view.agentVersion],
  ]) + formatFaults(view.faults) + formatIpsec(view.ipsec) + formatUnguarded(view) +
    (view.docker === undefined ? "" : `\n${formatDocker(view.docker)}`);
}

function formatFaults(faults: readonly string[]): string {
  if (faults.length === 0) return "";
  return `\nPackets do not arrive:\n${faults.map((line) => `- ${line}\n`).join("")}`;
}

function formatIncarnation({ incarnation }: HostStatus): string {
  return incarnation === null ? "-" : `${incarnation.id}, generation ${incarnation.generation}`;
}

/** Null when no manager leads. */
async function managersOf(agent: AgentClient): Promise<ManagersView | null> {
  try {
    return await agent.managers();
  } catch (error) {
    if (error instanceof CommandError) return null;
    throw error;
  }
}

/** A line for each workload that forwards packets between networks. */
function formatJoined(attachments: readonly Attachment[]): string {
  return attachments.filter(({ joinsNetworks }) => joinsNetworks)
    .map(({ netns, pid, interfaces }) => {
      const names = interfaces.map(({ networkName }) => networkName).join(" and ");
      const enter = `nsenter --net=${netns ?? `/proc/${pid}/ns/net`}`;
      return `\nThe workload ${
        netns ?? `of process ${pid}`
      } forwards packets between ${names}. To end that: ` +
        `${enter} sysctl net.ipv4.ip_forward=0 net.ipv6.conf.all.forwarding=0\n`;
    }).join("");
}

function formatManagers(
  { role, manager: own }: HostStatus,
  managers: ManagersView | null,
): string {
  if (own === null) {
    if (role === "worker") return "";
    return "\nThis host is a manager but does not work as one. Either it has only just started, or its disk has lost " +
      "confirmed data; its log says which. If data is lost: remove it with `agent node rm` on a different " +
      "manager, then run `agent leave --force` and `agent join` here.\n";
  }
  if (managers === null) {
    return `\nThis host reaches no leader. More than half of the ${own.voters.length} managers with a vote must run ` +
      "and reach each other.\n";
  }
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
    `Term ${term}. ${survival(mayLose)}\n`;
}

function survival(mayLose: number): string {
  if (mayLose === 0) return "If one more manager fails, nothing can be changed until it is back.";
  return `${mayLose} of the managers may fail, and the others continue.`;
}

function formatLeader({ connected, leaderAddress }: HostStatus): string {
  const address = leaderAddress ?? "unknown";
  return connected ? `${address}, connected` : `${address}, no contact`;
}
