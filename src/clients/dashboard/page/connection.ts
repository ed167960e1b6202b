import { useEffect, useState } from "preact/hooks";
import type { Summary } from "../summary.ts";

/** How often the page asks. */
const POLL_MS = 2_000;
/** How long a search waits for the next key. */
const TYPING_MS = 120;
/** How long an answer may take before the page no longer calls itself live. */
const SLOW_MS = 4_000;
/** How long an answer may take at all. The server answers within 30 s even when its agent does not. */
const TIMEOUT_MS = 35_000;

/** `lost`: the server does not answer. `refused`: it does not know this page. */
export type Contact = "waiting" | "live" | "lost" | "refused";

function request(method: string, path: string, secret: string): Promise<Response> {
  const headers = { authorization: `Bearer ${secret}` };
  // deno-lint-ignore agent/no-fetch -- A browser asks the server of its own page.
  return fetch(path, { method, headers, signal: AbortSignal.timeout(TIMEOUT_MS) });
}

/** Exchanges the code of the link for a session. Only this tab keeps the session, and only for this port. */
export async function redeemLink(): Promise<void> {
  const code = location.hash.slice(1);
  if (code === "") return;
  history.replaceState(null, "", "/");
  const response = await request("POST", "/session", code).catch(() => null);
  if (response?.ok) sessionStorage.setItem("session", await response.text());
}

async function readSummary(search: string): Promise<Summary | "lost" | "refused"> {
  const session = sessionStorage.getItem("session");
  if (session === null) return "refused";
  try {
    const response = await request("GET", `/summary?${new URLSearchParams({ search })}`, session);
    if (response.status === 403) return "refused";
    return response.ok ? await response.json() : "lost";
  } catch {
    return "lost";
  }
}

/** The newest summary. While the page is paused, it asks once for each search. */
export function useSummary(
  { search, isPaused }: { readonly search: string; readonly isPaused: boolean },
): { readonly summary: Summary | null; readonly contact: Contact } {
  const [summary, setSummary] = useState<Summary | null>(null);
  const [contact, setContact] = useState<Contact>("waiting");
  useEffect(() => {
    let isCurrent = true;
    const ask = async () => {
      timer = setTimeout(() => setContact((was) => was === "live" ? "waiting" : was), SLOW_MS);
      const answer = await readSummary(search);
      if (!isCurrent) return;
      clearTimeout(timer);
      setContact(typeof answer === "string" ? answer : "live");
      if (typeof answer !== "string") setSummary(answer);
      if (answer !== "refused" && !isPaused) timer = setTimeout(ask, POLL_MS);
    };
    let timer = setTimeout(ask, search === "" ? 0 : TYPING_MS);
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, [search, isPaused]);
  return { summary, contact };
}
