import { plainDuration } from "../../../../base/mod.ts";
import {
  lackingNotices,
  nodeFaultNotices,
  tcpNotices,
  upgradeNotices,
} from "../../../../health/mod.ts";
import { hubWarning, siteOf } from "../../../../protocol/mod.ts";
import type { NodeView } from "../../../../protocol/schema/mod.ts";
import type { AgentClient } from "../../api/client.ts";
import { clusterClient } from "../../api/cluster_client.ts";
import { repeatOnConflict } from "../../api/conflicts.ts";
import { isUnknownToAgent } from "../../api/version_mismatch.ts";
import {
  argument,
  command,
  flag,
  group,
  option,
  repeatedOption,
  severalArguments,
} from "../../command.ts";
import { RefusedError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client, labelOptions, reference, text } from "../../options.ts";
import { publicOption, requireAtMostOne, siteChoice, siteName } from "../../place_options.ts";
import { note, print } from "../../print.ts";
import { removeEach } from "../../remove.ts";
import { formatFacts, formatLabels, formatTable } from "../../table.ts";
import { noteLostDeviceHost } from "../device/device_notes.ts";
import { lostSourceWarnings } from "../network/route_sources.ts";
import { formatIpsec } from "../host/ipsec_text.ts";
import { formatNotices, formatUnguarded } from "../host/notice_text.ts";
import { noteOpenTokens, tokensAdmitting, warnOfGroupTokens } from "./admitting_tokens.ts";
import { keepRoot, noteDeparture } from "./ca_text.ts";
import { logs } from "./node_logs.ts";

const ls = command("ls", {
  brief: "List nodes with their status and problems.",
  examples: ["agent node ls", "agent node ls --json"],
  parameters: {
    ...client,
    unlisted: flag(
      "--unlisted",
      "List the running hosts that a restored cluster has no record of, instead of its nodes.",
    ),
  },
  run: async (ports, { runDir, format, unlisted }) => {
    const agent = await clusterClient(ports, runDir);
    if (unlisted) {
      const items = await agent.unlistedHosts();
      const rows = items.map(({ nodeId, hostname = "-", address }) => [nodeId, hostname, address]);
      print(ports, format, { items }, () => formatTable(["ID", "HOSTNAME", "ADDRESS"], rows));
      return EXIT_CODES.ok;
    }
    const nodes = await agent.nodes();
    print(ports, format, { items: nodes, next: null }, (columns) => formatNodes(nodes, columns));
    return EXIT_CODES.ok;
  },
});

const inspect = command("inspect", {
  brief: "Show details of a node.",
  examples: ["agent node inspect host2"],
  parameters: { ...client, node: argument(reference("NODE"), "Node hostname or ID.") },
  run: async (ports, { runDir, format, node }) => {
    const agent = await clusterClient(ports, runDir);
    const view = await agent.node(node);
    print(ports, format, view, (columns) => formatNode(view, columns));
    return EXIT_CODES.ok;
  },
});

const rm = command("rm", {
  brief: "Remove nodes and their endpoints from the cluster.",
  description:
    "The nodes are disconnected immediately. Removing a manager also rotates the root CA. " +
    "To remove a node and clean it up as well, run `agent leave` on that node.\n\n" +
    "Also keeps a host from rejoining that was removed automatically, or that a restored " +
    "cluster has no record of.",
  examples: ["agent node rm host2", "agent node rm box7 --revoke-tokens"],
  parameters: {
    ...client,
    keepRoot,
    revokeTokens: flag(
      "--revoke-tokens",
      "First revoke the token that the node joined with, and the tokens for its site. Tokens " +
        "that require approval stay valid.",
    ),
    nodes: severalArguments(reference("NODE"), "Node hostnames or IDs."),
  },
  run: async (ports, { runDir, format, keepRoot, revokeTokens, nodes }) => {
    const agent = await clusterClient(ports, runDir);
    return removeEach(ports, format, nodes, async (node) => {
      const before = await readIfAllowed(agent, node);
      const admitting = () => tokensAdmitting(agent, before === null ? [] : [before]);
      for (const { id, isEphemeral } of revokeTokens ? await admitting() : []) {
        await agent.deleteToken(id);
        const cost = isEphemeral ? " Its scaling group needs a new token to grow." : "";
        note(ports, `The token ${id} is revoked.${cost}`);
      }
      // A host that removes itself can read nothing afterwards. A manager's departure revokes all tokens.
      const open = before?.role === "manager" && !keepRoot ? [] : await admitting();
      if (before?.fixedSources !== undefined) {
        for (const one of lostSourceWarnings(before, await agent.routes())) note(ports, one);
      }
      if (before?.role === "manager") await warnOfGroupTokens(ports, agent, { keepRoot });
      await repeatOnConflict(() => agent.removeNode(node, { keepRoot }));
      noteOpenTokens(ports, node, open);
      if (before === null && revokeTokens) {
        note(
          ports,
          `Warning: No token was revoked, because the token of ${node} is not known. ` +
            "Find it with `agent token ls`, and run `agent token rm`.",
        );
      }
      if (before !== null) noteLostDeviceHost(ports, before);
      if (before?.role === "manager") noteDeparture(ports, node, { keepRoot });
      if (before?.ruleCount !== undefined) {
        note(
          ports,
          `Removed ${node} from the rules that referred to it (${before.ruleCount}). ` +
            "Rules for its own interface, and rules that trusted no other host, were deleted. " +
            "Remove it from your rule files too.",
        );
      }
    });
  },
});

const update = command("update", {
  brief: "Change a node's labels, site, public addresses or relay role.",
  description: "Within a site, plain networks are not encrypted, and hosts must reach each other " +
    "directly. A move into a site tests ESP first, and warns if it is blocked. " +
    "Verify the result with `agent network check`. A host in a spoke can move only to " +
    "another spoke, and the move rotates its keys.",
  examples: [
    "agent node update host2 --label zone=a --rm-label old",
    "agent node update host2 --site office",
    "agent node update host2 --new-site shop --public shop.example.com --relay",
  ],
  parameters: {
    ...client,
    node: argument(reference("NODE"), "Node hostname or ID."),
    labels: labelOptions("--label", "Add or update a label."),
    removed: repeatedOption(
      "--rm-label",
      text("KEY"),
      "Remove a label.",
    ),
    site: option("--site", siteName, "Move the node to an existing site."),
    newSite: option("--new-site", siteName, "Move the node to a new site."),
    publicAddresses: publicOption(
      "Replace the public addresses that other sites use to reach the node.",
    ),
    noPublic: flag("--no-public", "Remove the node's public addresses."),
    relay: flag("--relay", "Relay traffic between hosts that have no direct path."),
    noRelay: flag("--no-relay", "Never relay traffic, even if the node is a manager."),
    defaultRelay: flag("--default-relay", "Relay traffic only while the node is a manager."),
  },
  run: async (ports, { runDir, format, node, labels, removed, ...place }) => {
    const { site, newSite, publicAddresses, noPublic, relay, noRelay, defaultRelay } = place;
    const hasPublic = publicAddresses.length > 0;
    requireAtMostOne({ "--public": hasPublic, "--no-public": noPublic });
    requireAtMostOne({ "--relay": relay, "--no-relay": noRelay, "--default-relay": defaultRelay });
    const moved = {
      ...siteChoice(site, newSite),
      ...((hasPublic || noPublic) && { publicAddresses }),
      ...((relay || noRelay) && { relay }),
      ...(defaultRelay && { relay: null }),
    };
    const gone = Object.fromEntries(removed.map((key) => [key, null]));
    const agent = await clusterClient(ports, runDir);
    const warned = site === undefined ? [] : await warningsOfMove(agent, node, site);
    for (const warning of warned) note(ports, `Warning: ${warning}`);
    const view = await repeatOnConflict(() =>
      agent.updateNode(node, { labels: { ...labels, ...gone }, ...moved })
    );
    for (const warning of view.warnings ?? []) {
      if (!warned.includes(warning)) note(ports, `Warning: ${warning}`);
    }
    print(ports, format, view, (columns) => formatNode(view, columns));
    if (newSite !== undefined && !view.isSpoke) {
      // The move is done, so the command must not fail now.
      const made = (await agent.sites().catch(() => [])).find(({ name }) => name === newSite);
      if (made?.confirmation === "wanted") note(ports, hubWarning(newSite));
    }
    return EXIT_CODES.ok;
  },
});

const promote = command("promote", {
  brief: "Promote a node to manager.",
  description:
    "The node receives the full cluster state, including all keys, and becomes a voter once " +
    "it has caught up. Three or four managers tolerate one failure, and five tolerate two.",
  examples: ["agent node promote host2"],
  parameters: { ...client, node: argument(reference("NODE"), "Node hostname or ID.") },
  run: async (ports, { runDir, format, node }) => {
    const agent = await clusterClient(ports, runDir);
    const view = await agent.updateNode(node, { role: "manager" });
    print(ports, format, view, (columns) => formatNode(view, columns));
    if (format === "text") {
      note(
        ports,
        "The new manager can vote once it has caught up. Check its progress with agent status.",
      );
    }
    return EXIT_CODES.ok;
  },
});

const demote = command("demote", {
  brief: "Demote a manager to worker.",
  description:
    "Also rotates the root CA. The node's workloads and networks keep running. Fails if the " +
    "remaining managers would not have a quorum.",
  examples: ["agent node demote host2"],
  parameters: { ...client, keepRoot, node: argument(reference("NODE"), "Node hostname or ID.") },
  run: async (ports, { runDir, format, keepRoot, node }) => {
    const agent = await clusterClient(ports, runDir);
    const wasManager = (await readIfAllowed(agent, node))?.role === "manager";
    if (wasManager) await warnOfGroupTokens(ports, agent, { keepRoot });
    const view = await agent.updateNode(node, { role: "worker" }, { keepRoot });
    if (wasManager) noteDeparture(ports, node, { keepRoot });
    print(ports, format, view, (columns) => formatNode(view, columns));
    return EXIT_CODES.ok;
  },
});

/** `agent node …` */
export const node = group("node", {
  brief: "Manage the cluster's nodes.",
  examples: ["agent node ls"],
  commands: [ls, inspect, logs, rm, update, promote, demote],
});

/** An older leader tests nothing. If the caller may not move nodes, the update itself says so. */
async function warningsOfMove(
  agent: AgentClient,
  node: string,
  site: string,
): Promise<readonly string[]> {
  try {
    return (await agent.testNodeMove(node, site)).warnings;
  } catch (error) {
    const isForbidden = error instanceof RefusedError && error.problem.code === "not-permitted";
    if (isForbidden || isUnknownToAgent(error)) return [];
    throw error;
  }
}

/** Null also when this host may not read nodes: a worker may still remove itself. */
async function readIfAllowed(agent: AgentClient, node: string): Promise<NodeView | null> {
  try {
    return await agent.node(node);
  } catch (error) {
    if (error instanceof RefusedError && error.exitCode === EXIT_CODES.failed) return null;
    throw error;
  }
}

function formatNodes(nodes: readonly NodeView[], columns?: number): string {
  const hasSpokes = nodes.some(({ isSpoke }) => isSpoke);
  const table = formatTable(
    [
      "ID",
      "HOSTNAME",
      "ROLE",
      "ALIVE",
      "ADDRESS",
      "VERSION",
      "ENCRYPTION",
      "GATEWAY",
      "SITE",
      "LABELS",
      ...(hasSpokes ? ["SPOKE"] : []),
      ...(nodes.some(({ removeAfterMs }) => removeAfterMs) ? ["EPHEMERAL"] : []),
    ],
    nodes.map((one) => [
      one.id,
      one.hostname,
      one.role,
      one.alive ? "yes" : "no",
      one.controlAddress,
      one.agentVersion,
      one.encryption === "ok" ? "ok" : "no",
      one.gateway === "ok" ? "ok" : "no",
      siteOf(one),
      formatNodeLabels(one),
      ...(hasSpokes ? [one.isSpoke ? "yes" : ""] : []),
      ...(one.removeAfterMs ? ["yes"] : []),
    ]),
  );
  const faults = nodes.flatMap(({ hostname, lastError }) =>
    lastError === null ? [] : [`\n${hostname}: ${lastError}\n`]
  );
  const notices = [
    lackingNotices("encryption", nodes),
    lackingNotices("gateway", nodes),
    upgradeNotices(nodes),
    tcpNotices(nodes),
  ].map((group) => formatNotices(group, columns));
  return table + faults.join("") + notices.join("") +
    nodes.map((node) => formatUnguarded(node, columns)).join("");
}

function formatNodeLabels({ labels, claimedLabels }: NodeView): string {
  return formatLabels(labels) +
    (claimedLabels ? ` (only claimed: ${claimedLabels.join(", ")})` : "");
}

function formatNode(node: NodeView, columns?: number): string {
  return formatFacts([
    ["Node", node.hostname],
    ["Id", node.id],
    ["Role", node.role],
    ...(node.removeAfterMs === undefined ? [] : [
      ["Ephemeral", `removed if unreachable for ${plainDuration(node.removeAfterMs)}`] as const,
    ]),
    [
      "Alive",
      node.alive ? "yes" : `no, last seen ${node.lastSeenAt ?? "before the leader was elected"}`,
    ],
    ...(node.reportIntervalMs === undefined
      ? []
      : [["Reports every", plainDuration(node.reportIntervalMs)] as const]),
    ["Last error", node.lastError ?? "-"],
    ["Control address", node.controlAddress],
    ["Underlay address", node.vtepAddress],
    ["Site", siteOf(node) + (node.isSpoke ? " (a spoke)" : "")],
    ["Public addresses", node.publicAddresses?.join(", ") || "-"],
    ["Relay", node.relay ? "yes" : "no"],
    ["Underlay MTU", String(node.underlayMtuBytes)],
    ["Host routes", node.hostRoutes.length === 0 ? "-" : node.hostRoutes.join(", ")],
    ["Encryption", node.encryption],
    ["Gateway", node.gateway],
    ["Certificate until", node.certificates[0]?.notAfter ?? "-"],
    ["Agent version", node.agentVersion],
    ["Labels", formatNodeLabels(node)],
    ["Joined", node.joinedAt],
    ...(node.machine?.serialNumber === undefined
      ? []
      : [["Claimed serial number", node.machine.serialNumber] as const]),
  ], columns) + formatIpsec(node.ipsec) + formatUnguarded(node, columns) +
    formatNotices(nodeFaultNotices(node), columns);
}
