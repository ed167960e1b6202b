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
  brief: "Give this host's pods a network.",
  description:
    "Puts this host on the network, gets a prefix for its pods, and keeps their CNI configuration right, also after a reboot. " +
    "Refuses beside an earlier pod network. Each use replaces the earlier choice of directories. Ends with 5 when the node still lacks something.",
  examples: [
    "agent kubernetes enable pods",
    "agent kubernetes enable pods --plugin-directory /usr/lib/cni",
  ],
  parameters: {
    ...client,
    network: argument(text("NETWORK"), "Name of a network that was made with `--kubernetes`."),
    configDirectory: option(
      "--config-directory",
      directory,
      "Where the runtime reads CNI configurations; by default as in containerd's settings, or /etc/cni/net.d.",
    ),
    pluginDirectory: option(
      "--plugin-directory",
      directory,
      "Where the runtime finds CNI plugins; by default as in containerd's settings, or /opt/cni/bin.",
    ),
    force: flag(
      "--force",
      "Also if this host uses machines in the network's ranges. It loses them.",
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
  brief: "Show this host's pod network, and what it lacks.",
  examples: ["agent kubernetes status"],
  parameters: client,
  run: async (ports, { runDir, format }) =>
    report(ports, format, await new AgentClient(runDir).kubernetes()),
});

const disable = command("disable", {
  brief: "Take the pod network off this host.",
  description:
    "Removes the CNI configuration, the bridge cni0 and the host's interface on the network. The node keeps its prefix until `agent route rm`.",
  examples: ["agent kubernetes disable", "agent kubernetes disable --force"],
  parameters: {
    ...client,
    force: flag("--force", "Also if pods run. They lose their interfaces."),
  },
  run: async (ports, { runDir, format, force }) =>
    report(ports, format, await new AgentClient(runDir).disableKubernetes({ force })),
});

/** `agent kubernetes …` */
export const kubernetes = group("kubernetes", {
  brief: "Be the pod network of Kubernetes on this host.",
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
