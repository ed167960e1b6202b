import type { Id } from "../../base/mod.ts";
import type { Network } from "../cluster.ts";
import type { Timestamp } from "../host.ts";

/** Who has switched a network's connection log on, and when. */
export interface ConnectionLogOrigin {
  /** State time. */
  readonly sinceMs: number;
  /** The limited operator that did it. Absent: an administrator, whom no limited operator can overrule. */
  readonly operatorId?: Id;
}

/** A device, as the hosts of a network with a connection log know it. */
export interface NamedDevice {
  /** Identifies it. */
  readonly id: Id;
  /** As in `device:NAME`. */
  readonly name: string;
  /** The group whose rules it has. */
  readonly group: string;
  /** Its IPv4 address on the network. */
  readonly ip: string;
}

/** `lan` is behind a route of the network. `various` stands for all ends whose details were dropped in a flood. */
export type PartyKind = "workload" | "host" | "device" | "lan" | "outside" | "various";

/** `would-refuse`: no rule allows it, but the action is `count`. */
export type ConnectionVerdict = "allowed" | "would-refuse" | "refused";

/** A client or a server, with the names that it had at the time. */
export interface ConnectionEnd {
  /** What it is. */
  readonly kind: PartyKind;
  /** Absent if it is unknown, or was dropped in a flood. */
  readonly ip?: string | undefined;
  /** As a rule would spell it: `web`, `host:edge1`, `device:alice`. For an outside server, the name that was looked up. */
  readonly name?: string | undefined;
  /** Its other names. */
  readonly aliases?: readonly string[] | undefined;
  /** Replaces `name` if the address was given up while the agent was not running: its known holders. It may have had others. */
  readonly candidates?: readonly string[] | undefined;
  /** The node that ran the workload. */
  readonly nodeId?: Id | undefined;
}

/** What the connections of one sum have in common. */
export interface ConnectionKind {
  /** The client. */
  readonly from: ConnectionEnd;
  /** The server. */
  readonly to: ConnectionEnd;
  /** `tcp`, `udp`, `icmp` or a protocol's number. Absent for a refused DNS query, and after a flood. */
  readonly protocol?: string | undefined;
  /** The server's own port, after any translation. */
  readonly port?: number | undefined;
  /** What the rules or the border have decided. */
  readonly verdict: ConnectionVerdict;
  /** Whether it crosses the network's border, and which way. */
  readonly direction: "internal" | "inbound" | "outbound";
  /** The other networks of the workload. Only on connections that cross the border. */
  readonly otherNetworks?: readonly string[] | undefined;
}

/** The connections of one kind in some span of time. Bytes include the IP header. */
export interface ConnectionSum extends ConnectionKind {
  /** Number of connections that began. */
  readonly connections: number;
  /** Bytes from the client. */
  readonly sentBytes: number;
  /** Packets from the client. */
  readonly sentPackets: number;
  /** Bytes from the server. */
  readonly receivedBytes: number;
  /** Packets from the server. */
  readonly receivedPackets: number;
}

/** Why a host's log is incomplete. */
export type GapReason =
  | "reboot"
  | "rejoin"
  | "not-running"
  | "table-lost"
  | "summarized"
  | "set-full"
  | "dropped"
  | "unreadable"
  | "timeout";

/** A time for which a host's log is incomplete. */
export interface LogGap {
  /** The cause. `summarized` loses ports or addresses, but no counts. */
  readonly reason: GapReason;
  /** Its beginning. */
  readonly from: Timestamp;
  /** Its end. */
  readonly to: Timestamp;
}

/** Which connections to show. */
export interface ConnectionQuery {
  /** Search the log from this time on. If omitted, the result is the connections that are open now. */
  readonly since?: Timestamp | undefined;
  /** Search up to this time. The default is now. */
  readonly until?: Timestamp | undefined;
  /** The client: a name, an alias, an address, a prefix, or any other end of a rule. `host:NAME` includes the host's workloads. */
  readonly from?: string | undefined;
  /** The server, in the same forms. */
  readonly to?: string | undefined;
  /** The server's port or a protocol: `5432`, `53/udp`, `8000-8100` or `icmp`. */
  readonly port?: string | undefined;
  /** Only connections with this verdict. */
  readonly verdict?: ConnectionVerdict | undefined;
}

/** The client or the server of a row. */
export interface RowParty {
  /** `lan` is behind a route. `various` stands for ends whose details were dropped. */
  readonly kind: PartyKind;
  /** Its name at the time, or null if it had none. */
  readonly name: string | null;
  /** Up to 8 of the addresses that it used. */
  readonly addresses: readonly string[];
  /** The known holders of an address that was given up while the agent was not running. It may have had others. */
  readonly candidates?: readonly string[] | undefined;
  /** The IDs of up to 8 of the nodes that ran it. Only for workloads and attached hosts. */
  readonly nodeIds?: readonly Id[] | undefined;
  /** The names of those nodes. A node whose name is no longer known appears with its ID. */
  readonly hosts?: readonly string[] | undefined;
}

/** All connections between two parties, to one port, with one verdict. */
export interface ConnectionRow {
  /** The client. */
  readonly from: RowParty;
  /** The server. */
  readonly to: RowParty;
  /** `tcp`, `udp`, `icmp` or a protocol's number. Null for a refused DNS query, and after a flood. */
  readonly protocol: string | null;
  /** The server's own port. Null if the protocol has none, and after a flood. */
  readonly port: number | null;
  /** `would-refuse` means that no rule allows them, but the action is `count`. */
  readonly verdict: ConnectionVerdict;
  /** Number of connections that began, or that are open now. For `refused`, the number of attempts. */
  readonly connections: number;
  /** Bytes from the client, including IP headers. Omitted for open connections. */
  readonly sentBytes?: number | undefined;
  /** Bytes from the server. Omitted for open connections. */
  readonly receivedBytes?: number | undefined;
  /** The start of the first minute with traffic. Omitted for open connections. */
  readonly firstSeen?: Timestamp | undefined;
  /** The end of the last minute with traffic. Omitted for open connections. */
  readonly lastSeen?: Timestamp | undefined;
  /** Up to 8 of the clients' ports. Only for open connections. */
  readonly clientPorts?: readonly number[] | undefined;
}

/** The leader's request to search a host's log. */
export interface ConnectionsOrder {
  /** Identifies the request. */
  readonly orderId: Id;
  /** Whose log to search. */
  readonly networkId: Id;
  /** Part of the name of the log's directory. */
  readonly networkName: string;
  /** Which connections to report. */
  readonly query: Readonly<ConnectionQuery>;
  /** The patterns of a limited operator. Absent: the caller sees all networks. */
  readonly patterns?: readonly string[];
  /** The nodes that `host:NAME` in the query stands for. */
  readonly nodeIds?: Readonly<QueriedNodes>;
  /** The network's subnets, from which a workload's IPv6 address follows. */
  readonly subnets?: Pick<Network, "subnet" | "addedSubnets" | "subnet6">;
}

/** For each end of a query, the present and former nodes with the name that it asks for. */
export interface QueriedNodes {
  /** Those of the client. */
  readonly from: readonly Id[];
  /** Those of the server. */
  readonly to: readonly Id[];
}

/** What a search has found on one host. */
export interface HostConnections {
  /** Those with the most traffic. */
  readonly rows: readonly ConnectionRow[];
  /** Whether further rows were left out. */
  readonly truncated: boolean;
  /** The times in the range for which the log is incomplete. */
  readonly gaps: readonly LogGap[];
}

/** `POST /v1/self/connections`: the answer to a {@linkcode ConnectionsOrder}. */
export interface ConnectionsReport extends HostConnections {
  /** Version of the format. */
  readonly v: 1;
  /** From the request. */
  readonly orderId: Id;
  /** The host's wall clock. */
  readonly nowMs: number;
  /** Why the host could not search, or does not log now. */
  readonly problem?: string | undefined;
}
