/** Runs `agent connections`. No other command loads this. */
import type { ConnectionQuery } from "../../../../model/mod.ts";
import { clusterClient } from "../../api/cluster_client.ts";
import { CommandError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import type { Format } from "../../options.ts";
import type { Ports } from "../../ports.ts";
import { note, print } from "../../print.ts";
import { formatConnections, notesOf } from "./connection_text.ts";
import { parseTime } from "./times.ts";

/** The command's options. Its times are as they were typed. */
interface Options extends ConnectionQuery {
  readonly runDir: string;
  readonly format: Format;
  readonly network: string;
}

export async function showConnections(ports: Ports, options: Options): Promise<number> {
  const { runDir, format, network, from, to, port, verdict } = options;
  const now = Temporal.Now.zonedDateTimeISO();
  for (const name of ["until", "verdict"] as const) {
    if (options[name] === undefined || options.since !== undefined) continue;
    throw new CommandError(EXIT_CODES.usage, `--${name} requires --since, such as --since 24h`);
  }
  const since = timeOf("since", options.since, now);
  const until = timeOf("until", options.until, now, since);
  const [start, end] = [since, until].map((one) =>
    one && new Date(one.epochMilliseconds).toISOString()
  );
  const query = { since: start, until: end, from, to, port, verdict };
  const agent = await clusterClient(ports, runDir);
  const found = await agent.connections(network, query);
  print(ports, format, found, () => formatConnections(found.items, query, now));
  for (const text of notesOf(found, query, now)) note(ports, text);
  return EXIT_CODES.ok;
}

function timeOf(
  option: string,
  text: string | undefined,
  now: Temporal.ZonedDateTime,
  after?: Temporal.ZonedDateTime,
): Temporal.ZonedDateTime | undefined {
  try {
    return text === undefined ? undefined : parseTime(text, now, after);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw new CommandError(EXIT_CODES.usage, `--${option}: ${error.message}`);
  }
}
