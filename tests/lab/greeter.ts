/**
 * Programs that show who reaches whom, for processes in namespaces:
 *
 * ```
 * greeter.ts serve NAME PORT      over TCP and UDP, tells each client: NAME sees ADDRESS
 * greeter.ts ask tcp ADDRESS PORT prints what the server tells
 * greeter.ts load ADDRESS PORT    asks over TCP again and again, and prints "ready" after the first answer; on SIGTERM
 *                                 prints: ASKED asked, FAILED failed
 * greeter.ts flow ADDRESS PORT    asks over UDP from one port, and prints each answer, or - for none
 * greeter.ts survey tcp ADDRESS PORT   asks many times, and prints each different answer once
 * greeter.ts each PORT ADDRESS…   asks each address over UDP from one port, and prints the addresses that answer
 * greeter.ts echo PORT            over TCP and UDP, sends back what it receives
 * greeter.ts bounce ADDRESS PORT  sends a datagram of several fragments to `echo`, and prints the size of the answer;
 *                                 with a further argument `patiently`, it waits long for that
 * greeter.ts hold ADDRESS PORT    exchanges a megabyte with `echo` over TCP and prints "ready"; on SIGTERM does that again
 *                                 on the same connection, and prints "done"
 * ```
 *
 * `serve` and `echo` listen at 0.0.0.0, or at an address that follows the port. `::` is for both families.
 *
 * @module
 */
import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { fileURLToPath } from "node:url";

/** The command line that runs this program. */
export function greeter(...args: readonly (string | number)[]): readonly string[] {
  // It would look for updates of itself, which is traffic that no test expects.
  const deno = ["env", "DENO_NO_UPDATE_CHECK=1", Deno.execPath()];
  const flags = ["run", "-A", "--no-check", "--no-lock", "--quiet"];
  return [...deno, ...flags, fileURLToPath(import.meta.url), ...args.map(String)];
}

/** How long a client waits for an answer. */
const PATIENCE_MS = 2_000;

/** The same where only a fault keeps the answer away. */
const LONG_PATIENCE_MS = 30_000;

function udpSocketFor(address: string): Socket {
  return createSocket(address.includes(":") ? "udp6" : "udp4");
}

async function serve(name: string, port: number, hostname = "0.0.0.0"): Promise<void> {
  const tell = (address: string) =>
    new TextEncoder().encode(`${name} sees ${address.replace("::ffff:", "")}`);
  const datagrams = udpSocketFor(hostname);
  datagrams.on("message", (_, { address, port }) => datagrams.send(tell(address), port, address));
  datagrams.bind(port, hostname);
  const listener = Deno.listen({ hostname, port });
  console.log("ready");
  for await (const connection of listener) {
    connection.write(tell(connection.remoteAddr.hostname)).catch(() => {}).finally(() =>
      connection.close()
    );
  }
}

function askTcp(host: string, port: number): Promise<string> {
  return new Promise((resolve, reject) => {
    let text = "";
    const socket = connect({ host, port });
    socket.setTimeout(PATIENCE_MS, () => socket.destroy(new Error("no answer")));
    socket.on("data", (data) => text += data);
    socket.on("end", () => resolve(text));
    socket.on("error", reject);
  });
}

function askUdp(hostname: string, port: number, socket = udpSocketFor(hostname)): Promise<string> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error("no answer")), PATIENCE_MS);
    socket.once("message", (answer) => {
      clearTimeout(timer);
      resolve(answer.toString());
    });
    socket.send("?", port, hostname);
  });
}

async function load(hostname: string, port: number): Promise<void> {
  let [asked, failed] = [0, 0];
  Deno.addSignalListener("SIGTERM", () => {
    console.log(`${asked} asked, ${failed} failed`);
    Deno.exit();
  });
  for (;; asked++) {
    try {
      await askTcp(hostname, port);
      if (asked === 0) console.log("ready");
    } catch {
      failed++;
    }
  }
}

async function flow(hostname: string, port: number): Promise<void> {
  const socket = udpSocketFor(hostname);
  for (;;) {
    console.log(await askUdp(hostname, port, socket).catch(() => "-"));
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

/** Number of connections after which each of two servers has surely had one: else a chance of 2⁻³¹. */
const ENOUGH = 32;

async function survey(ask: () => Promise<string>): Promise<string> {
  const answers = await Promise.all(Array.from({ length: ENOUGH }, () => ask().catch(() => "-")));
  return [...new Set(answers)].sort().join("\n");
}

async function each(port: number, hostnames: readonly string[]): Promise<string> {
  const socket = udpSocketFor(hostnames[0] ?? "");
  const senders: string[] = [];
  socket.on("message", (_, { address }) => senders.push(address));
  for (const hostname of hostnames) await askUdp(hostname, port, socket);
  return senders.join(" ");
}

function echo(port: number, hostname = "0.0.0.0"): void {
  const datagrams = udpSocketFor(hostname);
  datagrams.on("message", (data, { address, port }) => datagrams.send(data, port, address));
  datagrams.bind(port, hostname);
  createServer((socket) => socket.on("error", () => {}).pipe(socket))
    .listen(port, hostname, () => console.log("ready"));
}

async function bounce(hostname: string, port: number, patienceMs: number): Promise<string> {
  const socket = udpSocketFor(hostname);
  socket.send(new Uint8Array(4_000), port, hostname);
  const [answer] = await once(socket, "message", { signal: AbortSignal.timeout(patienceMs) });
  return `${answer.length}`;
}

async function hold(host: string, port: number): Promise<string> {
  const socket = connect({ host, port });
  const chunks = socket[Symbol.asyncIterator]();
  const exchange = async () => {
    const timer = setTimeout(() => socket.destroy(new Error("no answer")), LONG_PATIENCE_MS);
    const data = new Uint8Array(1_000_000);
    socket.write(data);
    for (let bytes = 0; bytes < data.length;) bytes += (await chunks.next()).value.length;
    clearTimeout(timer);
  };
  const told = new Promise<void>((resolve) => Deno.addSignalListener("SIGTERM", resolve));
  await exchange();
  console.log("ready");
  await told;
  await exchange();
  return "done";
}

if (import.meta.main) {
  const [mode, ...rest] = Deno.args;
  const [first = "", second = "", third = ""] = rest;
  if (mode === "serve") await serve(first, Number(second), rest[2]);
  else if (mode === "load") await load(first, Number(second));
  else if (mode === "flow") await flow(first, Number(second));
  else if (mode === "echo") echo(Number(first), rest[1]);
  else {
    const ask = () => (first === "tcp" ? askTcp : askUdp)(second, Number(third));
    if (mode === "survey") console.log(await survey(ask));
    else if (mode === "each") console.log(await each(Number(first), rest.slice(1)));
    else if (mode === "bounce") {
      console.log(
        await bounce(first, Number(second), third === "patiently" ? LONG_PATIENCE_MS : PATIENCE_MS),
      );
    } else if (mode === "hold") console.log(await hold(first, Number(second)));
    else console.log(await ask());
    Deno.exit();
  }
}
