import type { DashboardSource } from "../../../dashboard/mod.ts";
import type { AgentClient } from "../../api/client.ts";
import { clusterClient } from "../../api/cluster_client.ts";
import { observe } from "../../api/observe.ts";
import { command, optionWithDefault } from "../../command.ts";
import { CommandError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import { integer, runDir } from "../../options.ts";
import { note } from "../../print.ts";

/** Maximum number of events that the page searches. */
const MAX_EVENTS = 200;

/** `agent dashboard` */
export const dashboard = command("dashboard", {
  brief: "View the cluster in your browser.",
  description:
    "Serves a read-only dashboard on 127.0.0.1, and prints a single-use link. To open it " +
    "from another machine, run:\n\n" +
    "ssh -t -L 7480:127.0.0.1:7480 root@HOST agent dashboard",
  examples: ["agent dashboard", "agent dashboard --port 9000"],
  parameters: {
    runDir,
    port: optionWithDefault(
      "--port",
      integer("PORT", 0),
      "Port to listen on, or 0 for any free port.",
      "7480",
    ),
  },
  run: async (ports, { runDir, port }) => {
    if (port > 65_535) throw new CommandError(EXIT_CODES.usage, "--port must be at most 65535");
    const source = sourceOf(await clusterClient(ports, runDir));
    // Without an agent, this fails as other commands do.
    await source.observe();
    const { serveDashboard } = await import("../../../dashboard/mod.ts");
    const { link, ended } = await serveDashboard(source, port).catch((cause) => {
      if (!(cause instanceof Deno.errors.AddrInUse)) throw cause;
      const message = `Port ${port} is in use. Choose a different one with --port`;
      throw new CommandError(EXIT_CODES.failed, message, { cause });
    });
    // No browser is started, because every local user can read the arguments of a program.
    ports.process.stdout.write(`${link}\n`);
    note(ports, "Open this single-use link in a browser. Press Ctrl-C to stop the dashboard.");
    await ended;
    note(ports, "Stopping the dashboard: no page has been open for 30 minutes.");
    return EXIT_CODES.ok;
  },
});

function sourceOf(agent: AgentClient): DashboardSource {
  return {
    observe: () => observe(agent),
    endpoints: () => agent.allEndpoints(),
    checks: () => agent.checks(),
    paths: () => agent.paths(),
    traffic: () => agent.traffic(),
    rules: async (id) => {
      const [rules, counts] = await Promise.all([agent.rules(id), agent.ruleCounts(id)]);
      return { rules, counts };
    },
    events: async () => (await agent.events({ limit: MAX_EVENTS })).items,
  };
}
