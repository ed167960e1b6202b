/**
 * The name server of a host, as systemd-resolved would be: on the host's 127.0.0.1, where no workload reaches it.
 * Names have the address 203.0.113.5. Names with `nobody` or `nas.` in them do not exist, nor do single labels except `nas`.
 * By UDP, names with `big` get a truncated answer.
 *
 * @module
 */
import { createSocket } from "node:dgram";
import { createServer } from "node:net";

const ADDRESS = "127.0.0.1";
const NXDOMAIN = 3;

function nameOf(query: Uint8Array): string {
  const labels: string[] = [];
  for (let at = 12; query[at]; at += 1 + (query[at] ?? 0)) {
    labels.push(String.fromCharCode(...query.subarray(at + 1, at + 1 + (query[at] ?? 0))));
  }
  return labels.join(".");
}

/** The question with one A record, or without it when the answer is truncated. */
function replyTo(query: Uint8Array, transport: "udp" | "tcp"): Uint8Array {
  const nameEnd = query.indexOf(0, 12);
  const question = query.subarray(0, nameEnd + 5);
  const name = nameOf(query);
  const isTruncated = transport === "udp" && name.includes("big");
  const exists = name.includes(".") ? !/nobody|nas\./.test(name) : name === "nas";
  const count = exists && !isTruncated ? 1 : 0;
  const record = [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4, 203, 0, 113, 5];
  const reply = Uint8Array.of(...question, ...(count === 0 ? [] : record));
  const flags = [0x81 | (isTruncated ? 2 : 0), 0x80 | (exists ? 0 : NXDOMAIN)];
  reply.set([...flags, 0, 1, 0, count, 0, 0, 0, 0], 2);
  return reply;
}

const socket = createSocket("udp4");
socket.on("message", (query: Uint8Array, { address, port }) => {
  socket.send(replyTo(query, "udp"), port, address);
});
socket.bind(53, ADDRESS);
createServer((connection) => {
  // Each query comes in one piece, because it is short.
  connection.on("data", (part: Uint8Array) => {
    const reply = replyTo(part.subarray(2), "tcp");
    connection.write(Uint8Array.of(reply.length >> 8, reply.length & 255, ...reply));
  });
  connection.on("error", () => connection.destroy());
}).listen(53, ADDRESS);
