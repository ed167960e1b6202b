import {
  keepServing,
  type LastingServer,
  type Logger,
  messageOf,
  type SocketAddress,
} from "../base/mod.ts";
import type { HostApp } from "../api/mod.ts";
import { systemClock } from "../sys/mod.ts";

/** How long one answer serves all who ask. The listener knows no users, so it must be cheap to ask. */
const SHARED_MS = 1_000;

/** Serves `GET /metrics` of the host's API by plain HTTP, and nothing else of it. Null when it cannot listen. */
export function listenForScrapes(
  { address, host, port }: SocketAddress,
  app: HostApp,
  logger: Logger,
): LastingServer | null {
  let shared: Promise<[string, ResponseInit]> | null = null;
  const scrape = async (): Promise<[string, ResponseInit]> => {
    const answer = await app.fetch(new Request("http://agent/metrics"));
    Deno.unrefTimer(setTimeout(() => shared = null, SHARED_MS));
    return [await answer.text(), { status: answer.status, headers: answer.headers }];
  };
  try {
    return keepServing(
      systemClock,
      () =>
        Deno.serve({ hostname: host, port, onListen: () => {} }, async ({ method, url }) => {
          const isScrape = method === "GET" && URL.parse(url)?.pathname === "/metrics";
          if (!isScrape) return new Response("Only GET /metrics is here\n", { status: 404 });
          return new Response(...await (shared ??= scrape()));
        }),
    );
  } catch (error) {
    // The host's networks matter more than its metrics. Prometheus reports the target as down.
    logger.error("Cannot listen for Prometheus", { address, reason: messageOf(error) });
    return null;
  }
}
