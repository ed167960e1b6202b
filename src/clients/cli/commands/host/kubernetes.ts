import type { KubernetesStatus } from "../../../../model/mod.ts";
import { AgentClient } from "../../api/client.ts";
import { argument, command, flag, group, option } from "../../command.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client, directory, type Format, text } from "../../options.ts";
import type { Ports } from "../../ports.ts";
import { print } from "../../print.ts";
import { formatFacts } from "../../table.ts";

const NO_POLICY_PROGRAM = "not enforced, as far as nftables shows: install kube-network-policies";

const enable = command("enable", {
  brief: "Enable the pod network on this host.",
  description:
    "Attaches this host to the network, allocates a prefix for its pods, and maintains " +
    "their CNI configuration across reboots. Fails if another pod network is already " +
    "installed. Each run replaces the previous directory settings. Exits with status 5 if " +
    "the node's setup is still incomplete.",
  examples: [
    "agent kubernetes enable pods",
    "agent kubernetes enable pods --plugin-directory /usr/lib/cni",
  ],
  parameters: {
    ...client,
    network: argument(text("NETWORK"), "Name of a network created with --kubernetes."),
    configDirectory: option(
      "--config-directory",
      directory,
      "CNI configuration directory (default: containerd's setting, or /etc/cni/net.d).",
    ),
    pluginDirectory: option(
      "--plugin-directory",
      directory,
      "CNI plugin directory (default: containerd's setting, or /opt/cni/bin).",
    ),
    force: flag(
      "--force",
      "Continue even if this host loses access to addresses that it uses in the network's ranges.",
    ),
  },
  run: async (ports, { runDir, format, force, ...request }) =>
    report(
      ports,
      format,
      await new AgentClient(runDir).enableKubernetes({ ...request, ...(force && { force }) }),
    ),
});

const status = command("status", {
  brief: "Show this host's pod network and any problems with it.",
  examples: ["agent kubernetes status"],
  parameters: client,
  run: async (ports, { runDir, format }) =>
    report(ports, format, await new AgentClient(runDir).kubernetes()),
});

const disable = command("disable", {
  brief: "Remove the pod network from this host.",
  description: "Removes the CNI configuration, the cni0 bridge and the host's interface on the " +
    "network. The node keeps its prefix until you run `agent route rm`.",
  examples: ["agent kubernetes disable", "agent kubernetes disable --force"],
  parameters: {
    ...client,
    force: flag(
      "--force",
      "Continue even if pods are running. They lose their network interfaces.",
    ),
  },
  run: async (ports, { runDir, format, force }) =>
    report(ports, format, await new AgentClient(runDir).disableKubernetes({ force })),
});

/** `agent kubernetes …` */
export const kubernetes = group("kubernetes", {
  brief: "Provide the Kubernetes pod network on this host.",
  examples: ["agent kubernetes enable pods"],
  commands: [enable, status, disable],
});

function report(ports: Ports, format: Format, status: KubernetesStatus): number {
  print(ports, format, status, () => formatStatus(status));
  return status.problems.length === 0 ? EXIT_CODES.ok : EXIT_CODES.notAsWanted;
}

function formatStatus(
  { network, prefix, configuration, policyProgram, problems }: KubernetesStatus,
): string {
  const first = network === null ? "This host has no pod network.\n" : formatFacts([
    ["Pod network", network],
    ["Pods of this node", prefix ?? "-"],
    ["CNI configuration", configuration ?? "-"],
    ...policyProgram === undefined
      ? []
      : [["NetworkPolicy", policyProgram ?? NO_POLICY_PROGRAM] as const],
  ]);
  return first + problems.map((line) => `- ${line}\n`).join("");
}
