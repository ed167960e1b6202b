/**
 * The dashboard's HTTP. Every local user and every web site in the operator's browser can reach a port of 127.0.0.1:
 *
 * 1. `Host` must name the loopback. A site that rebinds its name to 127.0.0.1 still has that name in `Host`.
 * 2. `Origin`, if there is one, must be the page's own.
 * 3. The code of the link buys one session. It is in the fragment, which browsers do not send or pass on.
 * 4. The session travels in a header. A cookie would go to every port of 127.0.0.1, also to those of other users.
 * 5. The page may run only its own script and style, and connect only to this server.
 *
 * @module
 */
import {
  type Clock,
  encodeBase64url,
  encodeUtf8,
  equalBytes,
  type Random,
} from "../../base/mod.ts";
import type { PageAssets } from "./assets.ts";
import type { Summary } from "./summary.ts";

/** How long the dashboard runs without a request of its page. */
const IDLE_MS = 30 * 60_000;
const SECRET_BYTES = 18;
/** With any port, because `ssh -L` can change it. */
const LOOPBACK = /^(127\.0\.0\.1|localhost|\[::1\])(:[0-9]{1,5})?$/;

/** What {@linkcode createDashboardApp} needs. */
export interface DashboardAppOptions {
  readonly assets: PageAssets;
  readonly summary: (search: string) => Promise<Summary>;
  readonly clock: Clock;
  readonly random: Random;
}

/** The server without its socket. */
export interface DashboardApp {
  /** The secret of the link. */
  readonly code: string;
  /** Resolves when the page has not asked for a long time. Requests of strangers do not count. */
  readonly idle: Promise<void>;
  readonly fetch: (request: Request) => Promise<Response>;
}

/** Draws the secrets, and begins to wait for the page. */
export async function createDashboardApp(
  { assets, summary, clock, random }: DashboardAppOptions,
): Promise<DashboardApp> {
  const headers = await headersOf(assets);
  const answer = (status: number, body: string, type = "text/plain") =>
    new Response(body, {
      status,
      headers: { ...headers, "content-type": `${type}; charset=utf-8` },
    });
  const code = encodeBase64url(random.bytes(SECRET_BYTES));
  let session: string | null = null;
  const idle = Promise.withResolvers<void>();
  let cancelIdle = clock.schedule(IDLE_MS, idle.resolve);

  const fetch = async (request: Request) => {
    const host = request.headers.get("host") ?? "";
    if (!LOOPBACK.test(host)) return answer(421, "Open the link that `agent dashboard` printed.");
    const origin = request.headers.get("origin");
    if (origin !== null && origin !== `http://${host}`) {
      return answer(403, "Cross-site requests are not allowed.");
    }
    const url = URL.parse(request.url);
    switch (`${request.method} ${url?.pathname}`) {
      case "GET /":
        return answer(200, htmlOf(assets), "text/html");
      case "POST /session":
        if (session !== null || !shows(request, code)) return answer(403, "The link is not valid.");
        session = encodeBase64url(random.bytes(SECRET_BYTES));
        return answer(200, session);
      case "GET /summary": {
        if (session === null || !shows(request, session)) return answer(403, "No session.");
        cancelIdle();
        cancelIdle = clock.schedule(IDLE_MS, idle.resolve);
        const found = await summary(url?.searchParams.get("search") ?? "");
        return answer(200, JSON.stringify(found), "application/json");
      }
      default:
        return answer(404, "Not found.");
    }
  };
  return { code, idle: idle.promise, fetch };
}

function shows({ headers }: Request, secret: string): boolean {
  return equalBytes(encodeUtf8(headers.get("authorization") ?? ""), encodeUtf8(`Bearer ${secret}`));
}

function htmlOf({ script, style }: PageAssets): string {
  return `<!doctype html><html lang="en"><meta charset="utf-8"><title>agent</title>
<meta name="viewport" content="width=device-width, initial-scale=1"><link rel="icon" href="data:,">
<style>${style}</style><script type="module">${script}</script>
<body><noscript>This page needs JavaScript.</noscript></body></html>`;
}

async function headersOf({ script, style }: PageAssets): Promise<Record<string, string>> {
  const hashOf = async (text: string) =>
    new Uint8Array(await crypto.subtle.digest("SHA-256", encodeUtf8(text))).toBase64();
  return {
    "content-security-policy": [
      "default-src 'none'",
      `script-src 'sha256-${await hashOf(script)}'`,
      `style-src 'sha256-${await hashOf(style)}'`,
      "connect-src 'self'",
      "img-src data:",
      "base-uri 'none'",
      "form-action 'none'",
      "frame-ancestors 'none'",
      "require-trusted-types-for 'script'",
    ].join("; "),
    "cache-control": "no-store",
    "cross-origin-opener-policy": "same-origin",
    "cross-origin-resource-policy": "same-origin",
    // With `no-referrer`, some browsers send `Origin: null` in the page's own POST.
    "referrer-policy": "same-origin",
    "x-content-type-options": "nosniff",
  };
}
