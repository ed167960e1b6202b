import { formatSwitchover } from "../../../../health/mod.ts";
import { DEFAULT_KUBERNETES_RANGES } from "../../../../protocol/mod.ts";
import type { AllowedNodesRequest, EndpointView } from "../../../../protocol/schema/mod.ts";
import type { AgentClient } from "../../api/client.ts";
import { clusterClient } from "../../api/cluster_client.ts";
import {
  argument,
  command,
  flag,
  group,
  option,
  repeatedOption,
  severalArguments,
} from "../../command.ts";
import { CommandError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client, duration, integer, labelOptions, reference, text } from "../../options.ts";
import { note, print } from "../../print.ts";
import { removeEach } from "../../remove.ts";
import { formatLabels, formatTable } from "../../table.ts";
import { ENDPOINT_HEADINGS, endpointRow, namesOf } from "./endpoint_rows.ts";
import { ensureNetwork } from "./existing.ts";
import { check, formatNewestCheck, newestCheck } from "./network_check.ts";
import { extensionOptions, extensionsOf } from "./network_extensions.ts";
import { rotate } from "./network_rotate.ts";
import { formatNetwork, formatWithoutWayOut } from "./network_text.ts";
import { allowUnguarded, idsOf, update } from "./network_update.ts";
import { formatRoutes } from "./route_text.ts";

const create = command("create", {
  brief: "Make a network.",
  description:
    "Makes a network. Workloads on it reach each other across hosts, and no workloads of other networks.",
  examples: [
    "agent network create shop",
    "agent network create vault --encrypted --internal --rotation-interval 1h",
    "agent network create bank --subnet 10.64.7.0/24 --label tier=db --allow-node host2",
    "agent network create lab --ipv6 --multicast --default count",
    "agent network create pods --kubernetes --encrypted",
  ],
  parameters: {
    ...client,
    name: argument(text("NAME"), "1 to 63 of a-z, 0-9, hyphens and underscores."),
    subnet: option(
      "--subnet",
      text("CIDR"),
      "The network's address range; by default the next free /24.",
    ),
    mtuBytes: option(
      "--mtu",
      integer("BYTES", 1),
      "Largest packet; by default what the hosts' network carries.",
    ),
    labels: labelOptions("--label", "A label; can be given several times."),
    allowedNodes: repeatedOption(
      "--allow-node",
      reference("NODE"),
      "A node that may attach, if not all may; can be given several times.",
    ),
    allowedLabels: labelOptions(
      "--allow-label",
      "A label that nodes must have to attach, unless --allow-node names them.",
    ),
    unguardedNodes: allowUnguarded,
    internal: flag(
      "--internal",
      "Block all egress of the network's workloads: they reach only each other, and what is behind its routes.",
    ),
    encrypted: flag("--encrypted", "Encrypt all its packets between hosts."),
    rotationIntervalMs: option(
      "--rotation-interval",
      duration,
      "How often an encrypted network gets a new key, 5s to 30d; by default as the cluster's setting says.",
    ),
    ...extensionOptions,
    kubernetes: flag(
      "--kubernetes",
      "Make it a pod network: each node that may attach can get a prefix for its pods.",
    ),
    podRange: option(
      "--pod-range",
      text("CIDR"),
      `The addresses of all pods; ${DEFAULT_KUBERNETES_RANGES.podRange} by default.`,
    ),
    serviceRange: option(
      "--service-range",
      text("CIDR"),
      `The addresses of Services, as the API server has them; ${DEFAULT_KUBERNETES_RANGES.serviceRange} by default.`,
    ),
    force: flag(
      "--force",
      "Also if hosts use machines in its subnet or its ranges. They lose them.",
    ),
    ifNotExists: flag(
      "--if-not-exists",
      "It is no error if the network exists, unless it contradicts the other options.",
    ),
  },
  run: async (ports, options) => {
    const { format, name, subnet, mtuBytes, labels } = options;
    const { internal, encrypted, rotationIntervalMs } = options;
    if (rotationIntervalMs !== undefined && !encrypted) {
      throw new CommandError(
        EXIT_CODES.usage,
        "--rotation-interval is for encrypted networks: add --encrypted",
      );
    }
    const { kubernetes, podRange, serviceRange, force } = options;
    if ((podRange ?? serviceRange) !== undefined && !kubernetes) {
      throw new CommandError(
        EXIT_CODES.usage,
        "--pod-range and --service-range are for pod networks: add --kubernetes",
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
    print(ports, format, network, () =>
      formatNetwork(network, new Map()));
    if (kubernetes) note(ports, `On each node of Kubernetes, run: agent kubernetes enable ${name}`);
    if (encrypted && !internal) {
      note(
        ports,
        "Packets between its workloads are encrypted. What they exchange with the outside is not: --internal closes that way.",
      );
    }
    return EXIT_CODES.ok;
  },
});

const ls = command("ls", {
  brief: "List the networks.",
  examples: ["agent network ls", "agent network ls --json"],
  parameters: client,
  run: async (ports, { runDir, format }) => {
    const agent = await clusterClient(ports, runDir);
    const networks = await agent.networks();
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
      if (switchover) note(ports, `The encryption of ${name}: ${formatSwitchover(switchover)}.`);
    }
    return EXIT_CODES.ok;
  },
});

const inspect = command("inspect", {
  brief: "Show a network, its endpoints and its routes.",
  examples: ["agent network inspect shop"],
  parameters: { ...client, network: argument(reference("NETWORK"), "Id or name.") },
  run: async (ports, options) => {
    const agent = await clusterClient(ports, options.runDir);
    const network = await agent.network(options.network);
    const endpoints = await agent.endpoints(network.id);
    const routes = network.routeCount === undefined ? [] : await agent.routes(network.id);
    const nodes = options.format === "json" ? [] : await agent.nodes();
    const names = namesOf([network], nodes);
    const check = options.format === "json" ? null : await newestCheck(agent, network.id);
    print(
      ports,
      options.format,
      { ...network, endpoints, ...(routes.length > 0 && { routes }) },
      () =>
        formatNetwork(network, names) + formatWithoutWayOut(network, endpoints, nodes) +
        formatNewestCheck(check, names) + "\n" + formatTable(
          ENDPOINT_HEADINGS,
          endpoints.map((endpoint: EndpointView) => endpointRow(endpoint, names)),
        ) + (routes.length === 0 ? "" : `\n${formatRoutes(routes, names)}`),
    );
    return EXIT_CODES.ok;
  },
});

const rm = command("rm", {
  brief: "Delete networks that have no endpoints, with their routes.",
  examples: ["agent network rm shop"],
  parameters: { ...client, networks: severalArguments(reference("NETWORK"), "Ids or names.") },
  run: async (ports, { runDir, format, networks }) => {
    const agent = await clusterClient(ports, runDir);
    return removeEach(ports, format, networks, (network) => agent.deleteNetwork(network));
  },
});

/** `agent network …` */
export const network = group("network", {
  brief: "Make, show, change, re-key, check and delete networks.",
  examples: ["agent network create shop", "agent network ls"],
  commands: [create, ls, inspect, update, rotate, check, rm],
});

async function allowed(
  agent: AgentClient,
  names: readonly string[],
  labels: Readonly<Record<string, string>>,
): Promise<AllowedNodesRequest> {
  if (names.length === 0 && Object.keys(labels).length === 0) return "any";
  return { ids: await idsOf(agent, names), labels };
}
