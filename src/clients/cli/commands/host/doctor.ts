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

/** Maximum number of notices and notes of one subject in the text. */
const MAX_SHOWN = 10;
/** The sign before a line that is only information. */
const NOTE_MARK = "i";

/** `agent doctor` */
export const doctor = command("doctor", {
  brief: "Diagnose problems and suggest fixes.",
  description:
    "Checks this host or, on a manager, the whole cluster. Prints a result for each area, " +
    "and changes nothing. " +
    "Exits with status 5 if something is broken, and 0 if there are only warnings.",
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
    const text = (columns?: number) => `${formatCheckup(items, columns)}\n${headline}\n`;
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

function formatCheckup(items: readonly CheckupLine[], columns?: number): string {
  const width = Math.max(...items.map(({ subject }) => subject.length));
  return items.flatMap(({ subject, state, summary, hint, notices, notes = [] }) => {
    const label = (mark: string) => `${mark} ${subject.padEnd(width)}`;
    const found = notices.length === 0
      ? [formatFacts([[label(MARKS[state]), summary ?? hint ?? "Not known"]], columns)]
      : [];
    const all = [
      ...notices.map((one) => formatNotice(`${label(MARKS[one.tone])}  `, one, columns)),
      ...notes.map((one) => formatNotice(`${label(NOTE_MARK)}  `, one, columns)),
    ];
    const shown = [...found, ...all.slice(0, MAX_SHOWN)];
    const more = all.length - MAX_SHOWN;
    if (more <= 0) return shown;
    return [...shown, `  ${" ".repeat(width)}  and ${more} more: use --json to see them all\n`];
  }).join("");
}
