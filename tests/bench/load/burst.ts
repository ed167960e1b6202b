/**
 * Sends many questions at once, each for a different name and each only once, as a crawler does. Prints how many got no
 * address within the C library's 5 seconds, and when the last answer came.
 *
 * Usage: burst.ts SERVER COUNT
 *
 * @module
 */
import { createSocket } from "node:dgram";
import { makeQuery } from "../../../src/host/names/testing/messages.ts";

const TIMEOUT_MS = 5_000;
/** Few enough for the receive buffer of one socket. */
const QUESTIONS_OF_SOCKET = 50;

const [server = "", count = ""] = Deno.args;
const waiting = new Set(Array.from({ length: Number(count) }, (_, id) => id));
const startMs = performance.now();

function finish(): never {
  console.log(JSON.stringify({ lost: waiting.size, burstMs: performance.now() - startMs }));
  Deno.exit(0);
}

const sockets = Array.from(
  { length: Math.ceil(waiting.size / QUESTIONS_OF_SOCKET) },
  () =>
    createSocket("udp4").on("message", (reply) => {
      if (reply.readUInt16BE(6) > 0) waiting.delete(reply.readUInt16BE(0));
      if (waiting.size === 0) finish();
    }),
);
for (const id of waiting) {
  const query = makeQuery(`far${id}.${Deno.pid}.example`);
  query.set([id >> 8, id & 255]);
  sockets[id % sockets.length]?.send(query, 53, server);
}
setTimeout(finish, TIMEOUT_MS);
