import { AgentClient } from "../../api/client.ts";
import { command } from "../../command.ts";
import { EXIT_CODES } from "../../exit.ts";
import { runDir } from "../../options.ts";

/** `agent metrics` */
export const metrics = command("metrics", {
  brief: "Print this host's metrics for Prometheus.",
  description:
    "Prints this host's metrics in the text format of Prometheus, for instance for the textfile collector of node_exporter. On the leader it adds those of the cluster.",
  examples: ["agent metrics"],
  parameters: { runDir },
  run: async ({ process }, { runDir }) => {
    process.stdout.write(await new AgentClient(runDir).metrics());
    return EXIT_CODES.ok;
  },
});
