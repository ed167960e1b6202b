/** Sends one query to one name server. Each has a socket of its own, so that its port cannot be guessed (RFC 5452). */
import { createSocket } from "node:dgram";
import type { Socket } from "node:net";
import { type Bytes, socketAddress } from "../../base/mod.ts";
import type { LocalAddress, Watcher } from "../../lib/sys/mod.ts";
import { DNS_PORT } from "../../protocol/mod.ts";
import { MessageReader, withLength } from "./dns_stream.ts";
import { withoutZone } from "./server/resolver_settings.ts";
import type { Resolver } from "./server/upstream.ts";

/** One query to one server. */
export type Question = Parameters<Resolver["ask"]>[0];

/** How long to wait before a datagram is sent again; it doubles each time. A server may drop a part of a burst. */
const RESEND_MS = 1_000;

/** Asks a server with an IPv4 address. */
export function askByUdp(watcher: Watcher, from: LocalAddress, question: Question): Promise<Bytes> {
  const { server, query, isReply } = question;
  const to = socketAddress(server, DNS_PORT);
  const outcome = Promise.withResolvers<Bytes>();
  const channel = watcher.openDatagrams(from, (reply, sender) => {
    if (sender.address === to.address && isReply(reply)) outcome.resolve(reply);
  });
  const send = () => {
    if (!channel.send(query, to)) outcome.reject(new Error(`Cannot send to ${server}`));
  };
  return sendUntil(outcome, question, send).finally(() => channel.close());
}

/** Asks a server with an IPv6 address, from the host's own network. The runtime's sockets take several times as long. */
export function askByUdp6(question: Question): Promise<Bytes> {
  const { server, query, isReply } = question;
  const outcome = Promise.withResolvers<Bytes>();
  const socket = createSocket("udp6");
  socket.on("error", outcome.reject);
  socket.on("message", (message: Uint8Array, { address, port }) => {
    if (port !== DNS_PORT || !withoutZone(address).equals(withoutZone(server))) return;
    const reply = new Uint8Array(message);
    if (isReply(reply)) outcome.resolve(reply);
  });
  const send = () =>
    socket.send(query, DNS_PORT, server, (error) => error && outcome.reject(error));
  return sendUntil(outcome, question, send).finally(() => socket.close());
}

function sendUntil(
  { promise, reject }: PromiseWithResolvers<Bytes>,
  { signal }: Question,
  send: () => void,
): Promise<Bytes> {
  let timer: ReturnType<typeof setTimeout>;
  const repeat = (delayMs: number) => {
    send();
    timer = setTimeout(() => repeat(2 * delayMs), delayMs);
  };
  signal.addEventListener("abort", () => reject(signal.reason));
  repeat(RESEND_MS);
  return promise.finally(() => clearTimeout(timer));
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
