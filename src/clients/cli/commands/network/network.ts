import { formatSwitchover } from "../../../../health/mod.ts";
import { DEFAULT_KUBERNETES_RANGES, hasLabel, labelWarnings } from "../../../../protocol/mod.ts";
import type { AllowedNodesRequest, EndpointView } from "../../../../protocol/schema/mod.ts";
import type { AgentClient } from "../../api/client.ts";
import { clusterClient } from "../../api/cluster_client.ts";
import { noneIfLimited } from "../../api/limited_operator.ts";
import { argument, command, flag, group, option, repeatedOption } from "../../command.ts";
import { CommandError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client, duration, integer, labelOptions, reference, text } from "../../options.ts";
import { note, print } from "../../print.ts";
import { formatRecords } from "../record/record_text.ts";
import { formatLabels, formatTable } from "../../table.ts";
import { dockerOptions, mergeDriverOptions } from "./docker_options.ts";
import { ENDPOINT_HEADINGS, endpointRow, namesOf } from "./endpoint_rows.ts";
import { ensureNetwork } from "./existing.ts";
import { check, formatNewestCheck, newestCheck } from "./network_check.ts";
import { connectionLogNotes, extensionOptions, extensionsOf } from "./network_extensions.ts";
import { rm } from "./network_rm.ts";
import { rotate } from "./network_rotate.ts";
import { formatNetwork, formatWithoutWayOut } from "./network_text.ts";
import { allowUnguarded, idsOf, update } from "./network_update.ts";
import { formatRoutes } from "./route_text.ts";

const create = command("create", {
  brief: "Create a network.",
  description:
    "Workloads on the network can reach each other across hosts, and are isolated from " +
    "workloads on other networks.",
  examples: [
    "agent network create shop",
    "agent network create vault --encrypted --internal --rotation-interval 1h",
    "agent network create bank --subnet 10.64.7.0/24 --label tier=db --allow-node host2",
    "agent network create lab --ipv6 --multicast --default count",
    "agent network create pods --kubernetes --encrypted",
  ],
  parameters: {
    ...client,
    name: argument(
      text("NAME"),
      "Network name: 1 to 63 lowercase letters, digits, hyphens or underscores.",
    ),
    subnet: option(
      "--subnet",
      text("CIDR"),
      "Subnet of the network (default: the next free /24).",
    ),
    mtuBytes: option(
      "--mtu",
      integer("BYTES", 1),
      "MTU of the network (default: the largest that the underlying network allows).",
    ),
    labels: labelOptions("--label", "Set a label."),
    allowedNodes: repeatedOption(
      "--allow-node",
      reference("NODE"),
      "Restrict the network to the given nodes.",
    ),
    allowedLabels: labelOptions(
      "--allow-label",
      "Require this label on nodes that attach, except those listed with --allow-node.",
    ),
    unguardedNodes: allowUnguarded,
    internal: flag(
      "--internal",
      "Block all egress. Workloads can reach only each other and the network's routed prefixes.",
    ),
    encrypted: flag("--encrypted", "Encrypt all traffic between hosts."),
    rotationIntervalMs: option(
      "--rotation-interval",
      duration,
      "Key rotation interval of an encrypted network, from 5s to 30d (default: the cluster " +
        "setting).",
    ),
    ...extensionOptions,
    kubernetes: flag(
      "--kubernetes",
      "Create a Kubernetes pod network. Each allowed node can get a prefix for its pods.",
    ),
    podRange: option(
      "--pod-range",
      text("CIDR"),
      `Address range for all pods (default: ${DEFAULT_KUBERNETES_RANGES.podRange}).`,
    ),
    serviceRange: option(
      "--service-range",
      text("CIDR"),
      `Service address range, as configured on the Kubernetes API server (default: ${DEFAULT_KUBERNETES_RANGES.serviceRange}).`,
    ),
    force: flag(
      "--force",
      "Continue even if hosts lose access to addresses that they use in the network's subnet " +
        "or ranges.",
    ),
    ifNotExists: flag(
      "--if-not-exists",
      "Succeed if the network already exists and matches the other options.",
    ),
    ...dockerOptions,
  },
  run: async (ports, options) => {
    const { format, name, subnet, labels, internal, rotationIntervalMs } = options;
    const { encrypted, mtuBytes } = mergeDriverOptions(options);
    if (rotationIntervalMs !== undefined && !encrypted) {
      throw new CommandError(
        EXIT_CODES.usage,
        "--rotation-interval applies only to encrypted networks. Add --encrypted",
      );
    }
    const { kubernetes, podRange, serviceRange, force } = options;
    if ((podRange ?? serviceRange) !== undefined && !kubernetes) {
      throw new CommandError(
        EXIT_CODES.usage,
        "--pod-range and --service-range apply only to pod networks. Add --kubernetes",
      );
    }
    const agent = await clusterClient(ports, options.runDir);
    const request = {
      name,
      subnet,
      mtuBytes,
      labels,
      internal,
      encrypted,
      rotationIntervalMs,
      ...(kubernetes && { kubernetes: { podRange, serviceRange } }),
      ...extensionsOf(options),
      allowedNodes: await allowed(agent, options.allowedNodes, options.allowedLabels),
      ...(options.unguardedNodes.length === 0
        ? {}
        : { unguardedNodes: await idsOf(agent, options.unguardedNodes) }),
    };
    const network = await (options.ifNotExists
      ? ensureNetwork(agent, request, { force })
      : agent.createNetwork(request, { force }));
    print(ports, format, network, (columns) =>
      formatNetwork(network, new Map(), columns));
    for (const warning of network.warnings ?? []) note(ports, warning);
    for (const warning of labelWarnings(network, labels)) note(ports, warning);
    if (options.logConnections) {
      for (const text of connectionLogNotes(network)) note(ports, text);
    }
    if (kubernetes) note(ports, `On each Kubernetes node, run: agent kubernetes enable ${name}`);
    if (encrypted && !internal) {
      note(
        ports,
        "Traffic between this network's workloads is encrypted. " +
          "External traffic is not; use --internal to block it.",
      );
    }
    return EXIT_CODES.ok;
  },
});

const ls = command("ls", {
  brief: "List networks.",
  examples: ["agent network ls", "agent network ls --label team=shop --json"],
  parameters: {
    ...client,
    filters: repeatedOption(
      "--label",
      text("KEY[=VALUE]"),
      "List only networks that have this label.",
    ),
  },
  run: async (ports, { runDir, format, filters }) => {
    const agent = await clusterClient(ports, runDir);
    const networks = (await agent.networks())
      .filter(({ labels }) => filters.every((filter) => hasLabel(labels, filter)));
    print(ports, format, { items: networks, next: null }, () =>
      formatTable(
        ["ID", "NAME", "SUBNET", "VNI", "MTU", "ENCRYPTED", "LABELS"],
        networks.map((
          {
            id,
            name,
            subnet,
            addedSubnets = [],
            subnet6,
            vni,
            mtuBytes,
            effectiveMtuBytes,
            encrypted,
            labels,
            kubernetes,
          },
        ) => [
          id,
          name,
          [subnet, addedSubnets, subnet6 ?? [], kubernetes ? `pods ${kubernetes.podRange}` : []]
            .flat().join(
              ", ",
            ),
          String(vni),
          String(effectiveMtuBytes ?? mtuBytes ?? "-"),
          encrypted ? "yes" : "no",
          formatLabels(labels),
        ]),
      ));
    for (const { name, switchover } of format === "text" ? networks : []) {
      if (switchover) note(ports, `Encryption status of ${name}: ${formatSwitchover(switchover)}.`);
    }
    return EXIT_CODES.ok;
  },
});

const inspect = command("inspect", {
  brief: "Show a network, its endpoints, routes and DNS records.",
  examples: ["agent network inspect shop"],
  parameters: { ...client, network: argument(reference("NETWORK"), "Network name or ID.") },
  run: async (ports, options) => {
    const agent = await clusterClient(ports, options.runDir);
    const network = await agent.network(options.network);
    const endpoints = await agent.endpoints(network.id);
    const routes = network.routeCount === undefined ? [] : await agent.routes(network.id);
    const records = (network.records ?? []).map((one) => ({ ...one, networkId: network.id }));
    const nodes = options.format === "json" ? [] : await agent.nodes().catch(noneIfLimited);
    const names = namesOf([network], nodes ?? await agent.nodeNames());
    const check = options.format === "json" ? null : await newestCheck(agent, network.id);
    print(
      ports,
      options.format,
      { ...network, endpoints, ...(routes.length > 0 && { routes }) },
      (columns) =>
        formatNetwork(network, names, columns) +
        formatWithoutWayOut(network, endpoints, nodes ?? [], columns) +
        formatNewestCheck(check, names, columns) + "\n" + formatTable(
          ENDPOINT_HEADINGS,
          endpoints.map((endpoint: EndpointView) => endpointRow(endpoint, names)),
        ) + (routes.length === 0 ? "" : `\n${formatRoutes(routes, names)}`) +
        (records.length === 0 ? "" : `\n${formatRecords(records, names)}`),
    );
    return EXIT_CODES.ok;
  },
});

/** `agent network …` */
export const network = group("network", {
  brief: "Manage networks.",
  examples: ["agent network create shop", "agent network ls"],
  commands: [create, ls, inspect, update, rotate, check, rm],
});

async function allowed(
  agent: AgentClient,
  names: readonly string[],
  labels: Readonly<Record<string, string>>,
): Promise<AllowedNodesRequest | undefined> {
  // The default depends on the caller: a limited operator's networks allow only its own hosts.
  if (names.length === 0 && Object.keys(labels).length === 0) return undefined;
  return { ids: await idsOf(agent, names), labels };
}
