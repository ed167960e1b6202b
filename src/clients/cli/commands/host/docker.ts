import type { DockerStatus } from "../../../../model/mod.ts";
import { AgentClient } from "../../api/client.ts";
import { command, group, severalArguments } from "../../command.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client, text } from "../../options.ts";
import { print } from "../../print.ts";

const enable = command("enable", {
  brief: "Make the cluster's networks available to Docker on this host.",
  description: "The networks appear in `docker network ls`, and persist across reboots. Each run " +
    "replaces the previous selection of networks. Exits with status 5 if some are not yet " +
    "available in Docker.",
  examples: ["agent docker enable", "agent docker enable shop mail"],
  parameters: {
    ...client,
    networks: {
      ...severalArguments(
        text("NETWORK"),
        "Network names (default: all current and future networks that this host may join).",
      ),
      times: "any",
    },
  },
  run: async (ports, { runDir, format, networks }) => {
    const status = await new AgentClient(runDir).enableDocker(networks);
    print(ports, format, status, () => formatDocker(status));
    return exitCodeOf(status);
  },
});

const disable = command("disable", {
  brief: "Remove the cluster's networks from Docker on this host.",
  examples: ["agent docker disable"],
  parameters: client,
  run: async (ports, { runDir, format }) => {
    const status = await new AgentClient(runDir).disableDocker();
    print(ports, format, status, () => formatDocker(status));
    return exitCodeOf(status);
  },
});

/** `agent docker …` */
export const docker = group("docker", {
  brief: "Connect Docker containers to the cluster's networks.",
  examples: ["agent docker enable"],
  commands: [enable, disable],
});

/** One line with the networks, and one for each problem. */
export function formatDocker({ networks, problems, warnings = [] }: DockerStatus): string {
  return `Networks in Docker: ${networks.join(", ") || "none"}\n` +
    [...problems, ...warnings].map((line) => `- ${line}\n`).join("");
}

function exitCodeOf({ problems }: DockerStatus): number {
  return problems.length === 0 ? EXIT_CODES.ok : EXIT_CODES.notAsWanted;
}
