/** What a trace reads from the files below `/proc/net` of a namespace. Pure. */
import { IpAddress } from "../../base/mod.ts";
import type { KernelCount } from "../../model/mod.ts";
import { TRACE_LIMITS } from "../../protocol/trace/mod.ts";
import { refusalOf } from "../counters/mod.ts";

/** Reads one file; null: there is none. */
export type ReadNetFile = (name: string) => string | null;

/** The counters of lost packets, by the names of `nstat`. Those of IPv6 have a 6 after the protocol. */
const MEANINGS: Readonly<Record<string, string>> = {
  IpInHdrErrors: "a packet had an invalid header or an expired TTL",
  IpInAddrErrors: "a packet was for a different machine, and forwarding is off",
  IpInNoRoutes: "a received packet had no route",
  IpExtInNoRoutes: "a received packet had no route",
  IpOutNoRoutes: "an outgoing packet had no route",
  IpInDiscards: "a received packet was discarded",
  IpOutDiscards: "an outgoing packet was discarded",
  IpFragFails: "a packet was too large for its link",
  IpInTooBigErrors: "a packet was too large for its link",
  TcpExtIPReversePathFilter:
    "rp_filter dropped a packet because the return route uses a different interface",
  TcpExtListenOverflows: "a server was not accepting connections",
  TcpExtListenDrops: "a listening socket dropped a SYN",
  TcpInErrs: "a TCP segment was corrupt",
  UdpNoPorts: "a datagram arrived for a closed port",
  UdpRcvbufErrors: "a socket's queue was full",
  UdpInCsumErrors: "a UDP datagram was corrupt",
};

/** The present values of the counters of lost packets. Those of links are called `eth0/tx_dropped`. */
export function readCounters(read: ReadNetFile): ReadonlyMap<string, number> {
  const values = new Map<string, number>();
  const linesOf = (name: string) => (read(name) ?? "").split("\n").map((line) => line.trim());
  // A line of names, then a line of their values, both after the protocol.
  const rows = [...linesOf("snmp"), ...linesOf("netstat")].filter((line) => line !== "")
    .map((line) => line.split(/:? +/));
  for (let at = 0; at + 1 < rows.length; at += 2) {
    const [protocol, ...names] = rows[at] ?? [];
    names.forEach((name, column) =>
      values.set(protocol + name, Number(rows[at + 1]?.[column + 1]))
    );
  }
  for (const line of [...linesOf("snmp6"), ...linesOf("xfrm_stat")]) {
    const [name = "", value] = line.split(/\s+/);
    values.set(name, Number(value));
  }
  for (const line of linesOf("dev").slice(2)) {
    const [link, ...columns] = line.split(/:\s*|\s+/);
    values.set(`${link}/tx_errors`, Number(columns[10]));
    values.set(`${link}/tx_dropped`, Number(columns[11]));
  }
  return new Map([...values].filter(([name]) => meaningOf(name) !== undefined));
}

function meaningOf(name: string): string | undefined {
  if (name.startsWith("Xfrm")) return refusalOf(name, 0).meaning;
  if (name.endsWith("/tx_errors")) return "the link could not send a packet";
  if (name.endsWith("/tx_dropped")) return "the link dropped an outgoing packet";
  return MEANINGS[name.replace(/^(Ip|Udp)6/, "$1")];
}

/** The counters that have grown, those of IPsec first. */
export function grownCounters(
  before: ReadonlyMap<string, number>,
  after: ReadonlyMap<string, number>,
): readonly KernelCount[] {
  const isIpsec = ({ name }: KernelCount) => Number(name.startsWith("Xfrm"));
  return [...after]
    .map(([name, now]) => (
      { name, packets: now - (before.get(name) ?? now), meaning: meaningOf(name) ?? "" }
    ))
    .filter(({ packets }) => packets > 0)
    .sort((one, other) => isIpsec(other) - isIpsec(one))
    .slice(0, TRACE_LIMITS.counts);
}

/** The states of a TCP socket that listens, and of a UDP socket without a peer (net/tcp_states.h). */
const WAITING = { tcp: "0A", udp: "07" } as const;

/** The address of each socket that waits on a port, and its `rx_queue`. */
function waitingSockets(
  read: ReadNetFile,
  protocol: "tcp" | "udp",
  port: number,
): readonly RegExpExecArray[] {
  const hex = port.toString(16).toUpperCase().padStart(4, "0");
  const line = new RegExp(
    `^ *[0-9]+: ([0-9A-F]+):${hex} \\S+ ${WAITING[protocol]} (?:\\w+:(\\w+))?`,
    "gm",
  );
  return [protocol, `${protocol}6`].flatMap((name) => [...(read(name) ?? "").matchAll(line)]);
}

/** What the servers of a port have not taken yet: connections for TCP, bytes for UDP. */
export function readQueued(read: ReadNetFile, protocol: "tcp" | "udp", port: number): number {
  return waitingSockets(read, protocol, port).reduce(
    (sum, [, , queue = "0"]) => sum + parseInt(queue, 16),
    0,
  );
}

/** The addresses at which sockets wait on a port, in both families. */
export function readListeners(
  read: ReadNetFile,
  protocol: "tcp" | "udp",
  port: number,
): readonly string[] {
  const found = waitingSockets(read, protocol, port)
    .map(([, words = ""]) => {
      // The kernel prints each word in the machine's order of bytes, which is little-endian on all that run the agent.
      const bytes = (words.replace(/^0{16}FFFF0000/, "").match(/.{8}/g) ?? [])
        .flatMap((word) => [...Uint8Array.fromHex(word).reverse()]);
      return `${IpAddress.fromBytes(Uint8Array.from(bytes))}`;
    });
  return [...new Set(found)].slice(0, TRACE_LIMITS.listeners);
}
