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
  brief: "Say what needs a look, and what to do about it.",
  description:
    "Looks at this host, and on a manager at the whole cluster. It prints a line for each subject, and changes nothing. Ends with 5 when something does not work, and with 0 when there are only warnings.",
  examples: ["agent doctor", "agent doctor --json", "agent doctor --offline"],
  parameters: {
    ...client,
    offline: flag(
      "--offline",
      "Say what would not come back on this host after a boot without the managers.",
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
