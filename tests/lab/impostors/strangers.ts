/**
 * Strangers that open 1,000 connections a second to a manager, for two minutes at most. Of ten connections, six stay
 * silent, three send a ClientHello, and one shakes hands and idles. Each second, it prints how many it has opened.
 *
 * Arguments: the manager's address, and the start of the source addresses, to which it adds 100 … 109 for IPv4, and
 * a new number each time for IPv6.
 *
 * @module
 */
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { pause } from "../cluster/wait.ts";

const [host = "", sources = ""] = Deno.args;
/** Maximum number of open connections. */
const HELD = 900;
const LIMIT_MS = 120_000;

async function recordClientHello(): Promise<Uint8Array> {
  const server = createServer().listen(7000, "127.0.0.1");
  await once(server, "listening");
  connectTls({ host: "127.0.0.1", port: 7000 }).on("error", () => {});
  const [socket] = await once(server, "connection");
  return (await once(socket, "data"))[0];
}

const hello = await recordClientHello();
const held: Socket[] = [];
let connected = 0;

function open(number: number): void {
  const last = host.includes(":") ? (number % 0xffff + 1).toString(16) : 100 + number % 10;
  const options = { host, port: 7443, localAddress: `${sources}${last}` };
  const kind = Math.floor(number / 10) % 10;
  const socket: Socket = kind === 0
    ? connectTls({ ...options, rejectUnauthorized: false })
    : connect(options);
  socket.on("error", () => {}).on("connect", () => connected++);
  if (kind > 6) socket.write(hello);
  if (held.push(socket) > HELD) held.shift()?.destroy();
}

const beganMs = performance.now();
for (let number = 1; number < LIMIT_MS; number++) {
  if (number % 10 === 0) await pause(Math.max(0, beganMs + number - performance.now()));
  open(number);
  if (number % 1000 === 0) console.log(connected, Math.round(performance.now() - beganMs));
}
Deno.exit();
