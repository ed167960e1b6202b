import type { DockerStatus } from "../../../../model/mod.ts";
import { AgentClient } from "../../api/client.ts";
import { command, group, severalArguments } from "../../command.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client, text } from "../../options.ts";
import { print } from "../../print.ts";

const enable = command("enable", {
  brief: "Make the cluster's networks appear in this host's Docker.",
  description:
    "Makes the cluster's networks appear in `docker network ls`, and keeps them there, also after a reboot. Each use replaces the earlier choice of networks. Ends with 5 when Docker does not have all of them yet.",
  examples: ["agent docker enable", "agent docker enable shop mail"],
  parameters: {
    ...client,
    networks: {
      ...severalArguments(
        text("NETWORK"),
        "Names; by default all that this host may join, also later ones.",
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
  brief: "Take the cluster's networks out of this host's Docker.",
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
  brief: "Let Docker's containers use the cluster's networks.",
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
