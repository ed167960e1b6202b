import { refusalNotices, roundTripWords, wayWords } from "../../../../health/mod.ts";
import type { CheckedPath, ProbeVerdict } from "../../../../model/mod.ts";
import type { NetworkCheckView, NodeView } from "../../../../protocol/schema/mod.ts";
import type { AgentClient } from "../../api/client.ts";
import { clusterClient } from "../../api/cluster_client.ts";
import { noneIfLimited } from "../../api/limited_operator.ts";
import { pause } from "../../api/poll.ts";
import { argument, command } from "../../command.ts";
import { CommandError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import { formatParagraph } from "../../layout.ts";
import { client, reference } from "../../options.ts";
import { note, print } from "../../print.ts";
import { formatTable } from "../../table.ts";
import { formatNotices, formatUnguarded } from "../host/notice_text.ts";
import { type Names, namesOf } from "./endpoint_rows.ts";

const POLL_MS = 250;
/** How long to wait for a check. It may wait for earlier checks of the network, each some seconds long. */
const PATIENCE_MS = 60_000;

/** `agent network check NETWORK` */
export const check = command("check", {
  brief: "Test connectivity between the hosts of a network.",
  description:
    "Every host sends test frames to every other host, along the same path as workload " +
    "traffic: small frames, MTU-sized frames, and a GSO burst like that of bulk TCP. The " +
    "command reports total or partial loss, and its cause: a route, a firewall, the MTU or, " +
    "on an encrypted network, ESP or the key.\n\n" +
    "For hosts in different sites, it shows the path (direct, or through which relay) and " +
    "the round-trip time. On a network with default deny, it lists recently refused " +
    "connections.\n\n" +
    "The command changes nothing. Exits with status 5 if a frame is lost.",
  examples: ["agent network check shop", "agent network check shop --json"],
  parameters: { ...client, network: argument(reference("NETWORK"), "Network name or ID.") },
  run: async (ports, { runDir, format, network }) => {
    const agent = await clusterClient(ports, runDir);
    const finished = await finish(agent, await agent.checkNetwork(network));
    const { columns } = ports.process.stdout;
    const text = format === "json" ? "" : await describe(agent, finished, columns);
    print(ports, format, finished, () => text);
    const { directions, passed } = finished;
    if (directions === 0 && format === "text") {
      note(ports, "Nothing to check: fewer than two hosts have an endpoint on this network.");
    }
    return passed === directions ? EXIT_CODES.ok : EXIT_CODES.notAsWanted;
  },
});

/** The result of a check as text. */
async function describe(
  agent: AgentClient,
  finished: NetworkCheckView,
  columns?: number,
): Promise<string> {
  const known = await agent.nodes().catch(noneIfLimited);
  const [nodes, names] = [known ?? [], namesOf([], known ?? await agent.nodeNames())];
  const checked = await agent.network(finished.networkId);
  const { id, name, defaultAction } = checked;
  // The frames of a check need no rule.
  const refusals = defaultAction === "deny"
    ? refusalNotices(checked, await agent.ruleCounts(id))
    : [];
  return formatCheck(finished, names, columns) +
    formatUnguardedOn(name, nodes, columns) +
    await describeErrors(agent, finished, nodes, columns) + formatNotices(refusals, columns);
}

/** What the hosts of the network report themselves. No frame shows that a firewall closes the way out. */
async function describeErrors(
  agent: AgentClient,
  { networkId }: NetworkCheckView,
  nodes: readonly NodeView[],
  columns?: number,
): Promise<string> {
  const faulty = nodes.filter(({ lastError }) => lastError !== null);
  if (faulty.length === 0) return "";
  const members = new Set((await agent.endpoints(networkId)).map(({ nodeId }) => nodeId));
  return faulty.filter(({ id }) => members.has(id)).map(({ hostname, lastError }) =>
    "\n" + formatParagraph("", `${hostname}: ${lastError}`, columns)
  ).join("");
}

/** A line for each host that does not guard the network. */
function formatUnguardedOn(network: string, nodes: readonly NodeView[], columns?: number): string {
  return nodes.map(({ hostname, unguarded }) =>
    formatUnguarded({
      hostname,
      unguarded: unguarded.filter(({ networkNames }) => networkNames.includes(network))
        .map(({ reason }) => ({ networkNames: [network], reason })),
    }, columns)
  ).join("");
}

/** The newest check of a network, if this leader knows of one. */
export async function newestCheck(
  agent: AgentClient,
  id: string,
): Promise<NetworkCheckView | null> {
  try {
    return await agent.networkCheck(id);
  } catch (error) {
    // Show the rest of the network without the check.
    if (error instanceof CommandError) return null;
    throw error;
  }
}

/** Known faults between the hosts of a network, or a line that there are none. */
export function formatNewestCheck(
  check: NetworkCheckView | null,
  names: Names,
  columns?: number,
): string {
  if (check === null) return "";
  const { faults, finishedAt } = check;
  if (faults.length === 0) {
    const when = finishedAt === null ? "being checked now" : `last checked ${finishedAt}`;
    const text =
      `No known faults between this network's hosts (${when}); run agent network check to test all pairs`;
    return `\n${formatParagraph("", text, columns)}`;
  }
  const lines = faults.map(({ from, to, small, full }) =>
    formatFault(
      `${names.get(from) ?? from} to ${names.get(to) ?? to}: `,
      small.reason === null ? full : small,
      columns,
    )
  );
  return `\nPackets do not arrive:\n${lines.join("")}`;
}

/** Polls the check until it has finished. */
async function finish(agent: AgentClient, begun: NetworkCheckView): Promise<NetworkCheckView> {
  const { id, networkId } = begun;
  const looks = Math.ceil(PATIENCE_MS / POLL_MS);
  for (let look = 0, now = begun; look < looks; look++, now = await agent.networkCheck(networkId)) {
    if (now.id !== id) {
      throw new CommandError(
        EXIT_CODES.failed,
        "The check was lost or replaced by a newer one: the managers may have elected a new leader. Try again",
      );
    }
    if (now.finishedAt !== null) return now;
    await pause(POLL_MS);
  }
  throw new CommandError(
    EXIT_CODES.failed,
    `The check did not finish within ${
      PATIENCE_MS / 1000
    } s. Fetch the result from the API, or try again`,
  );
}

/** A line for each direction, and one for each reason. */
function formatCheck(
  { directions, passed, verdicts }: NetworkCheckView,
  names: Names,
  columns?: number,
): string {
  const nameOf = (id: string) => names.get(id) ?? id;
  const reasons = new Set(
    verdicts.flatMap(({ small, full }) => [small, full])
      .filter(({ reason }) => reason !== null)
      .map((verdict) => formatFault("", verdict, columns)),
  );
  const hasPaths = verdicts.some(({ path }) => path !== undefined);
  const hasLoss = verdicts.some(({ loss }) => loss !== undefined);
  const pathCells = (path: CheckedPath | undefined): readonly string[] =>
    path === undefined ? ["-", "-"] : [wayWords(path, nameOf), roundTripWords(path) ?? "-"];
  const left = directions - verdicts.length;
  return [
    formatTable(
      [
        "FROM",
        "TO",
        "SMALL",
        "FULL SIZE",
        ...hasPaths ? ["PATH", "ROUND TRIP"] : [],
        ...hasLoss ? ["LOST"] : [],
      ],
      verdicts.map(({ from, to, small, full, path, loss }) => [
        nameOf(from),
        nameOf(to),
        small.outcome,
        full.outcome,
        ...hasPaths ? pathCells(path) : [],
        ...hasLoss ? [loss === undefined ? "-" : `${loss.lost} of ${loss.sent}`] : [],
      ]),
    ),
    left > 0 ? `(and ${left} more)\n` : "",
    `${passed} of ${directions} directions work\n`,
    ...reasons,
  ].join("");
}

/** A list item with a verdict's reason. On a terminal, its command gets its own line and is never wrapped. */
function formatFault(prefix: string, { reason, command }: ProbeVerdict, columns?: number): string {
  const text = `${prefix}${reason}`;
  if (command === undefined) return formatParagraph("- ", text, columns);
  if (columns === undefined) return `- ${text}: ${command}\n`;
  return `${formatParagraph("- ", text, columns)}  → ${command}\n`;
}
