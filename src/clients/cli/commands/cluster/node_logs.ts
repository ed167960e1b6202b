import { oneLine, parseLogLine, visible } from "../../../../base/mod.ts";
import { LOG_LIMITS } from "../../../../protocol/mod.ts";
import { clusterClient } from "../../api/cluster_client.ts";
import { argument, command, optionWithDefault } from "../../command.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client, integer, reference } from "../../options.ts";
import { note, print } from "../../print.ts";

export const logs = command("logs", {
  brief: "Show the recent log of a node's agent.",
  description: "The leader fetches the log from the node, which must be connected. Tokens and " +
    "passwords are redacted. Viewers and workers cannot read logs.",
  examples: ["agent node logs box7", "agent node logs box7 --tail 500"],
  parameters: {
    ...client,
    node: argument(reference("NODE"), "Node hostname or ID."),
    tail: optionWithDefault(
      "--tail",
      integer("N", 1, LOG_LIMITS.lines),
      `Number of lines to show, up to ${LOG_LIMITS.lines}.`,
      `${LOG_LIMITS.defaultLines}`,
    ),
  },
  run: async (ports, { runDir, format, node, tail }) => {
    const agent = await clusterClient(ports, runDir);
    const log = await agent.nodeLog(node, tail);
    print(ports, format, log, () => log.lines.map((line) => `${formatLine(line)}\n`).join(""));
    if (log.truncated) note(ports, `Only the last ${log.lines.length} lines fit the size limit.`);
    return EXIT_CODES.ok;
  },
});

function formatLine(line: string): string {
  const entry = parseLogLine(line);
  // Parsing turns JSON escapes back into control characters.
  return entry === null ? visible(line) : oneLine(`${entry.time} ${entry.level} ${entry.text}`);
}
