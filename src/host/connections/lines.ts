/** The lines of a log file. Their fields have the names of the Elastic Common Schema (ECS), where it has one. Pure. */
import type {
  ConnectionEnd,
  ConnectionSum,
  ConnectionVerdict,
  GapReason,
  LogGap,
  Timestamp,
} from "../../model/mod.ts";

/** A sum, with the time in which it was counted. */
export interface TimedSum extends ConnectionSum {
  readonly start: Timestamp;
  readonly end: Timestamp;
}

/** Whose log a line is in. */
export interface Origin {
  readonly network: string;
  readonly host: string;
}

interface EndFields extends Omit<ConnectionEnd, "name" | "nodeId"> {
  readonly node_id?: ConnectionEnd["nodeId"];
  readonly domain?: string | undefined;
  readonly port?: number | undefined;
  readonly bytes: number;
  readonly packets: number;
}

interface Line {
  readonly "@timestamp": Timestamp;
  readonly event: {
    readonly start: Timestamp;
    readonly action: ConnectionVerdict | "gap";
    readonly reason?: GapReason;
  };
  readonly network: {
    readonly name: string;
    readonly transport?: string | undefined;
    readonly direction?: ConnectionSum["direction"];
  };
  readonly source?: EndFields;
  readonly destination?: EndFields;
  readonly connections?: number;
  readonly other_networks?: readonly string[] | undefined;
  readonly host: { readonly name: string };
}

/** One line, with its newline. */
export function formatEntry(entry: TimedSum, { network, host }: Origin): string {
  const end = ({ ip, name, aliases, candidates, kind, nodeId }: ConnectionEnd) => (
    { ip, domain: name, aliases, candidates, kind, node_id: nodeId }
  );
  return format({
    "@timestamp": entry.end,
    event: { start: entry.start, action: entry.verdict },
    network: { name: network, transport: entry.protocol, direction: entry.direction },
    source: { ...end(entry.from), bytes: entry.sentBytes, packets: entry.sentPackets },
    destination: {
      ...end(entry.to),
      port: entry.port,
      bytes: entry.receivedBytes,
      packets: entry.receivedPackets,
    },
    connections: entry.connections,
    other_networks: entry.otherNetworks,
    host: { name: host },
  });
}

/** The same for a gap. */
export function formatGap({ reason, from, to }: LogGap, { network, host }: Origin): string {
  return format({
    "@timestamp": to,
    event: { start: from, action: "gap", reason },
    network: { name: network },
    host: { name: host },
  });
}

/** Null: the line is damaged, as after a power cut. */
export function parseLine(text: string): TimedSum | LogGap | null {
  try {
    const line: Line = JSON.parse(text);
    const { "@timestamp": end, event: { start, action, reason }, source, destination } = line;
    if (typeof start !== "string" || typeof end !== "string") return null;
    if (action === "gap") return reason === undefined ? null : { reason, from: start, to: end };
    const { connections, network: { transport: protocol, direction } } = line;
    if (!source || !destination || !direction || typeof connections !== "number") return null;
    return {
      start,
      end,
      from: partyOf(source),
      to: partyOf(destination),
      protocol,
      port: destination.port,
      verdict: action,
      direction,
      otherNetworks: line.other_networks,
      connections,
      sentBytes: source.bytes,
      sentPackets: source.packets,
      receivedBytes: destination.bytes,
      receivedPackets: destination.packets,
    };
  } catch {
    return null;
  }
}

/** A time as lines have it. Such texts are ordered like their times. */
export function timestampOf(timeMs: number): Timestamp {
  return new Date(timeMs).toISOString();
}

function partyOf({ kind, ip, domain, aliases, candidates, node_id }: EndFields): ConnectionEnd {
  return { kind, ip, name: domain, aliases, candidates, nodeId: node_id };
}

function format(line: Line): string {
  return `${JSON.stringify(line)}\n`;
}
