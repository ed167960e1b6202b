import { createSocket } from "node:dgram";
import { connect, isIP, type Socket } from "node:net";
import { type Bytes, IpAddress } from "../../base/mod.ts";
import { RESOLV_CONF } from "../../lib/sys/mod.ts";
import { DNS_PORT, MessageReader, withLength } from "./dns_stream.ts";
import type { HostResolver } from "./server/forwarder.ts";

/** One query to one server. */
export type Question = Parameters<HostResolver["ask"]>[0];

/** The name servers of the host's `resolv.conf`, asked from the host's own network. */
export const hostResolver: HostResolver = {
  /** Reads the file each time: DHCP and VPNs change it. */
  servers(): readonly string[] {
    let text: string;
    try {
      text = Deno.readTextFileSync(RESOLV_CONF);
    } catch {
      return [];
    }
    const servers = [...text.matchAll(/^\s*nameserver\s+(\S+)/gm)].map(([, server = ""]) => server);
    return servers.filter((server) => isIP(server) !== 0);
  },

  ask: (question) =>
    question.transport === "udp"
      ? askByUdp(question)
      : askByTcp(connect({ host: question.server, port: DNS_PORT }), question),
};

function askByUdp({ server, query, isReply, signal }: Question): Promise<Bytes> {
  const { promise, resolve, reject } = Promise.withResolvers<Bytes>();
  const socket = createSocket(server.includes(":") ? "udp6" : "udp4");
  socket.on("error", reject);
  socket.on("message", (message: Uint8Array, { address, port }) => {
    if (port !== DNS_PORT || !withoutZone(address).equals(withoutZone(server))) return;
    const reply = new Uint8Array(message);
    if (isReply(reply)) resolve(reply);
  });
  const onAbort = () => reject(signal.reason);
  signal.addEventListener("abort", onAbort);
  socket.send(query, DNS_PORT, server, (error) => {
    if (error) reject(error);
  });
  return promise.finally(() => {
    signal.removeEventListener("abort", onAbort);
    socket.close();
  });
}

/** A link-local address of IPv6 has a zone, `fe80::1%eth0`, which can be written in two ways. */
function withoutZone(address: string): IpAddress {
  return IpAddress.parse(address.replace(/%.*/, ""));
}

/** Asks over a new connection, and closes it. */
export function askByTcp(socket: Socket, { query, isReply, signal }: Question): Promise<Bytes> {
  const { promise, resolve, reject } = Promise.withResolvers<Bytes>();
  const reader = new MessageReader();
  socket.on("error", reject);
  socket.on("close", () => reject(new Error("The name server has closed the connection")));
  socket.on("data", (part: Uint8Array) => {
    for (const message of reader.push(part)) if (isReply(message)) resolve(message);
  });
  const onAbort = () => reject(signal.reason);
  signal.addEventListener("abort", onAbort);
  socket.write(withLength(query));
  return promise.finally(() => {
    signal.removeEventListener("abort", onAbort);
    socket.destroy();
  });
}
