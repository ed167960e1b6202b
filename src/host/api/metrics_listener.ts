import { createServer } from "node:http";
import {
  keepAccepting,
  type Logger,
  messageOf,
  RepeatingTask,
  type SocketAddress,
} from "../../base/mod.ts";
import { systemClock } from "../../lib/sys/mod.ts";
import { FairPlaces } from "../../lib/tls/mod.ts";
import type { HostApp } from "./host_app.ts";

/** How long one answer serves all who ask. The listener knows no users, so it must be cheap to ask. */
const SHARED_MS = 1_000;
/** Maximum number of open connections. Strangers must not use up the agent's descriptors. */
const MAX_CONNECTIONS = 32;
const BACKLOG = 511;
/** How soon the listener tries again. At boot, its address may come later than the agent. */
const RETRY_MS = 2_000;

type Answer = readonly [status: number, type: string, text: string];
const NOT_FOUND: Answer = [404, "text/plain", "Only GET /metrics is supported\n"];

/** The listener for Prometheus. */
export interface ScrapeListener {
  /** Why it does not listen at present. */
  fault(): string | undefined;
  /** Ends it, and its connections. */
  close(): void;
}

/** Serves `GET /metrics` of the host's API by plain HTTP, and nothing else of it. */
export function listenForScrapes(
  { address, host, port }: SocketAddress,
  app: HostApp,
  logger: Logger,
): ScrapeListener {
  let shared: Promise<Answer> | null = null;
  const scrape = async (): Promise<Answer> => {
    const answer = await app.fetch(new Request("http://agent/metrics"));
    Deno.unrefTimer(setTimeout(() => shared = null, SHARED_MS));
    return [answer.status, answer.headers.get("content-type") ?? "", await answer.text()];
  };
  const served = new WeakSet<object>();
  const server = createServer(async ({ method, url = "", socket }, response) => {
    // Answers to pipelined requests would pile up in memory.
    if (served.has(socket)) return void socket.destroy();
    served.add(socket);
    const isScrape = method === "GET" && url.split("?")[0] === "/metrics";
    const [status, type, text] = isScrape ? await (shared ??= scrape()) : NOT_FOUND;
    response.writeHead(status, { "content-type": type, connection: "close" }).end(text);
  });
  const places = new FairPlaces(() => MAX_CONNECTIONS);
  server.on("connection", (socket) => places.take(socket, socket.remoteAddress ?? ""));
  const listening = new RepeatingTask(systemClock, () => void server.listen(port, host, BACKLOG));
  let fault: string | undefined;
  // The agent goes on: the host's networks matter more than its metrics.
  server.on("error", (error) => {
    if (server.listening) return;
    const reason = messageOf(error);
    if (reason !== fault) logger.error("Cannot serve Prometheus metrics", { address, reason });
    fault = reason;
    listening.later(RETRY_MS);
  });
  server.once("listening", () => {
    fault = undefined;
    server.once("close", keepAccepting(systemClock, server, BACKLOG));
  });
  void listening.want();
  return {
    fault: () => fault,
    close: () => {
      listening.close();
      server.close();
      places.closeAll();
    },
  };
}
