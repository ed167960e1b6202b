import { createSocket } from "node:dgram";
import { connect, type Socket } from "node:net";
import type { Bytes } from "../../base/mod.ts";
import { RESOLV_CONF } from "../../lib/sys/mod.ts";
import { DNS_PORT, MessageReader, withLength } from "./dns_stream.ts";
import type { HostResolver } from "./server/name_server.ts";
import { parseResolvConf, type ResolverSettings, withoutZone } from "./server/resolver_settings.ts";

/** One query to one server. */
export type Question = Parameters<HostResolver["ask"]>[0];

/** What the host's `resolv.conf` says. Reads the file each time: DHCP and VPNs change it. */
export function readResolverSettings(): ResolverSettings {
  let text = "";
  try {
    text = Deno.readTextFileSync(RESOLV_CONF);
  } catch {
    // The C library has the same defaults without a file.
  }
  return parseResolvConf(text, Deno.hostname());
}

/** The name servers of the host's `resolv.conf`, asked from the host's own network. */
export const hostResolver: HostResolver = {
  servers: () => readResolverSettings().servers,
  searchDomains: () => readResolverSettings().search,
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
