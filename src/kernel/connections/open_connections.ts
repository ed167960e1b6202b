/** Reads the connections that are open now from a place's connection table. */
import type { Slicer } from "../../base/mod.ts";
import { Connection, dumpFlowStates, type FlowState, IPPROTO } from "../../lib/netlink/mod.ts";
import { CLIENT_PORTS } from "../../protocol/mod.ts";
import { type Host, isLack, type Namespace } from "../access/mod.ts";
import { CONNECTIONS_TABLE } from "../round/mod.ts";
import { readElements } from "../rules/mod.ts";
import { type AddressKind, hasPorts, type TableFamily } from "./counters.ts";
import { pickedUpSet } from "./table.ts";

const ESTABLISHED_TIMEOUT = "net/netfilter/nf_conntrack_tcp_timeout_established";
/** Maximum timeout of an entry in any other state. */
const OTHER_TIMEOUT_SECONDS = 3600;

/** One open connection. */
export interface TrackedConnection extends AddressKind {
  readonly clientPort: number;
  /** How long it has had no packet, at least. */
  readonly idleMs: number;
}

/**
 * Visits the TCP connections that neither end has closed, and the UDP flows that have not timed out. It has a socket of its own.
 *
 * @param family that of the table, in a sandbox; elsewhere, no connection is older than conntrack
 * @throws {NetlinkError}
 */
export async function visitOpenConnections(
  { host, slicer }: { readonly host: Host; readonly slicer: Slicer },
  { namespace, family }: { readonly namespace: Namespace; readonly family: TableFamily | null },
  visit: (connection: TrackedConnection) => void,
): Promise<void> {
  const established = host.readSysctls(namespace, [ESTABLISHED_TIMEOUT]).get(ESTABLISHED_TIMEOUT);
  const connection = new Connection(host.openNftTransport(namespace));
  try {
    const servers = family === null ? null : readPickedUp(connection, family);
    const isReversed = ({ protocol, source, sourcePort, destinationPort }: FlowState): boolean =>
      servers !== null && destinationPort >= CLIENT_PORTS.first &&
      sourcePort < CLIENT_PORTS.first &&
      (protocol === IPPROTO.udp || servers.has(`${source} ${sourcePort}`));
    const dump = dumpFlowStates(({ protocol }) => hasPorts(protocol));
    await connection.dumpInParts({
      ...dump,
      decode(message) {
        const flow = dump.decode(message);
        if (flow?.phase !== "open" && flow?.phase !== "stateless") return null;
        const { protocol, timeoutSeconds } = flow;
        const [first, second] = [
          { address: `${flow.source}`, port: flow.sourcePort },
          { address: `${flow.answeredBy}`, port: flow.answeredByPort },
        ];
        const [client, server] = isReversed(flow) ? [second, first] : [first, second];
        const isEstablished = timeoutSeconds > OTHER_TIMEOUT_SECONDS;
        visit({
          client: client.address,
          server: server.address,
          protocol,
          port: server.port,
          clientPort: client.port,
          idleMs: isEstablished ? 1000 * (Number(established ?? 0) - timeoutSeconds) : 0,
        });
        return null;
      },
    }, () => slicer.pause());
  } finally {
    connection.close();
  }
}

function readPickedUp(connection: Connection, family: TableFamily): ReadonlySet<string> {
  return new Set(([4, 6] as const).flatMap((version) => {
    try {
      return readElements(connection, { family, name: CONNECTIONS_TABLE }, pickedUpSet(version))
        .map(({ key }) => key.join(" "));
    } catch (error) {
      // The network has only IPv4.
      if (isLack(error)) return [];
      throw error;
    }
  }));
}
