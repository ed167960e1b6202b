import { AgentClient } from "../../api/client.ts";
import { command } from "../../command.ts";
import { EXIT_CODES } from "../../exit.ts";
import { runDir } from "../../options.ts";

/** `agent metrics` */
export const metrics = command("metrics", {
  brief: "Print this host's metrics for Prometheus.",
  description:
    "Uses the Prometheus text format, suitable for node_exporter's textfile collector. On " +
    "the leader, the output also includes cluster metrics.",
  examples: ["agent metrics"],
  parameters: { runDir },
  run: async ({ process }, { runDir }) => {
    process.stdout.write(await new AgentClient(runDir).metrics());
    return EXIT_CODES.ok;
  },
});
