import {
  type CheckupLine,
  checkupOf,
  headlineOf,
  offlineCheckupOf,
} from "../../../../health/mod.ts";
import { AgentClient } from "../../api/client.ts";
import { clusterClient } from "../../api/cluster_client.ts";
import { observeWithCounts } from "../../api/observe.ts";
import { command, flag } from "../../command.ts";
import { EXIT_CODES } from "../../exit.ts";
import { client } from "../../options.ts";
import { print } from "../../print.ts";
import { formatFacts } from "../../table.ts";
import { formatNotice, MARKS } from "./notice_text.ts";

/** Maximum number of notices of one subject in the text. */
const MAX_SHOWN = 10;

/** `agent doctor` */
export const doctor = command("doctor", {
  brief: "Diagnose problems and suggest fixes.",
  description:
    "Checks this host or, on a manager, the whole cluster. Prints one line per subject, and " +
    "changes nothing. Exits with status 5 if something is broken, and 0 if there are only " +
    "warnings.",
  examples: ["agent doctor", "agent doctor --json", "agent doctor --offline"],
  parameters: {
    ...client,
    offline: flag(
      "--offline",
      "Report what would fail to start if this host rebooted while the managers were unreachable.",
    ),
  },
  run: async (ports, { runDir, format, offline }) => {
    const items = offline
      ? await lookAhead(new AgentClient(runDir))
      : checkupOf(await observeWithCounts(await clusterClient(ports, runDir)));
    const headline = headlineOf(items.flatMap(({ notices }) => notices));
    const text = () => `${formatFacts(items.flatMap(rowsOf))}\n${headline}\n`;
    print(ports, format, { headline, items }, text);
    return items.some(({ state }) => state === "bad") ? EXIT_CODES.notAsWanted : EXIT_CODES.ok;
  },
});

async function lookAhead(agent: AgentClient): Promise<readonly CheckupLine[]> {
  const [outlook, { role, connected }] = await Promise.all([
    agent.offlineOutlook(),
    agent.status(),
  ]);
  const autolock = role === "manager" && connected ? (await agent.managers()).autolock : undefined;
  return offlineCheckupOf(outlook, typeof autolock?.lockKey === "string");
}

function rowsOf({ subject, state, summary, notices }: CheckupLine): [string, string][] {
  if (notices.length === 0) return [[`${MARKS[state]} ${subject}`, summary ?? "Not known"]];
  const rows = notices.slice(0, MAX_SHOWN)
    .map((one): [string, string] => [`${MARKS[one.tone]} ${subject}`, formatNotice(one)]);
  const more = notices.length - rows.length;
  return more === 0 ? rows : [...rows, ["", `and ${more} more: --json has all`]];
}
