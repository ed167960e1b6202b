import { render } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Summary } from "../summary.ts";
import { type Contact, redeemLink, useSummary } from "./connection.ts";
import { Dot, IsSearched, Prose, SetSearch } from "./parts.tsx";
import { Events, Hosts, Networks, Notices, Paths, Sites } from "./sections.tsx";
import { Talks } from "./talks.tsx";

type Head = Pick<Summary, "headline" | "lead">;

const LOADING: Head = { headline: { tone: "neutral", text: "Looking…" }, lead: "" };

/** These replace the whole summary: an old "All is well." must not stay on the screen. */
const WITHOUT_CONTACT: Partial<Record<Contact, Head>> = {
  lost: {
    headline: { tone: "neutral", text: "The dashboard is not responding." },
    lead: "`agent dashboard` or the ssh connection may have ended. This page will keep retrying.",
  },
  refused: {
    headline: { tone: "neutral", text: "This link is no longer valid." },
    lead: "Each link works only once. Restart `agent dashboard` to get a new one.",
  },
};

function Page() {
  const [search, setSearch] = useState("");
  const [isPaused, setPaused] = useState(false);
  const { summary: newest, contact } = useSummary({ search, isPaused });
  const summary = contact in WITHOUT_CONTACT ? null : newest;
  const { headline, lead } = summary ?? WITHOUT_CONTACT[contact] ?? LOADING;
  useEffect(() => void (document.title = `${headline.text} – agent`), [headline.text]);
  const state = isPaused ? "Paused" : contact === "live" ? "Live" : "Waiting";
  return (
    <SetSearch.Provider value={setSearch}>
      <header>
        <p class="place">
          <b>agent</b> <span class="quiet">{summary?.place}</span>
        </p>
        {contact !== "refused" && (
          <>
            <p class="quiet">
              <Dot kind={state === "Live" ? "ok" : "neutral"} />
              {state}
            </p>
            <button type="button" class="pill" onClick={() => setPaused(!isPaused)}>
              {isPaused ? "Resume" : "Pause"}
            </button>
          </>
        )}
      </header>
      <main>
        <div aria-live="polite" aria-atomic="true">
          <h1>
            <Dot kind={headline.tone} />
            {headline.text}
          </h1>
        </div>
        <p class="lead">
          <Prose text={lead} />
        </p>
        {summary && <Notices {...summary.notices} />}
        {summary?.hosts && (
          <search>
            <input
              type="search"
              aria-label="Find"
              placeholder="Find a host, network, name or port"
              maxLength={260}
              spellcheck={false}
              value={search}
              onInput={({ currentTarget }) => setSearch(currentTarget.value)}
            />
            <p role="status" class="quiet">{summary.found}</p>
          </search>
        )}
        <IsSearched.Provider value={Boolean(summary?.found)}>
          {summary?.map && <Talks {...summary.map} />}
          {summary?.hosts && <Hosts {...summary.hosts} />}
          {summary?.sites && <Sites {...summary.sites} />}
          {summary?.paths && <Paths {...summary.paths} />}
          {summary?.networks && <Networks {...summary.networks} />}
          {summary?.events && <Events {...summary.events} />}
        </IsSearched.Provider>
      </main>
      {summary && (
        <footer class="note">
          As of {summary.asOf}. In a terminal: <code>agent doctor</code>
        </footer>
      )}
    </SetSearch.Provider>
  );
}

// A new link in the same tab differs only in its fragment, so the browser would not load it.
addEventListener("hashchange", () => location.reload());
await redeemLink();
render(<Page />, document.body);
