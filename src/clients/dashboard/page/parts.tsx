import { type ComponentChildren, createContext } from "preact";
import { useContext, useId } from "preact/hooks";
import type { Excerpt, ShownTime } from "../summary.ts";

/** Number of colours for networks in `page.css`. */
const COLOURS = 6;

/** Maximum length of a host's name where there is little room. */
const MAX_SHORT_NAME = 11;

/** Replaces the text of the search field. */
export const SetSearch = createContext((_search: string) => {});

/** Whether the lists have only what a search has found. */
export const IsSearched = createContext(false);

/** The class of a network's colour. */
export function colourClass(colour: number): string {
  return `colour${colour % COLOURS}`;
}

/** Keeps both ends of the name before its domain, because hosts often differ only in a number. */
export function shortName(hostname: string): string {
  const [name = ""] = hostname.split(".");
  return name.length > MAX_SHORT_NAME ? `${name.slice(0, 5)}…${name.slice(-5)}` : name;
}

/** A decoration in the colour of a tone or a network. */
export function Dot({ kind }: { readonly kind: string }) {
  return <span class={`dot ${kind}`} />;
}

/** A command. A line breaks before an option rather than inside it. */
export function Command({ text, kind }: { readonly text: string; readonly kind?: "command" }) {
  const [start, ...options] = text.split(/ (?=-)/);
  return (
    <code class={kind}>
      {start}
      {options.flatMap((option, at) => [" ", <span key={at}>{option}</span>])}
    </code>
  );
}

/** Text with commands between backticks. */
export function Prose({ text }: { readonly text: string }) {
  return <>{text.split("`").map((part, at) => at % 2 ? <Command key={at} text={part} /> : part)}</>;
}

/** A time, with the exact one as its tooltip. */
export function When({ text, exact }: ShownTime) {
  return <span title={exact}>{text}</span>;
}

/** The name of a host or a network, as a button that searches for it. */
export function Name({ name }: { readonly name: string }) {
  const setSearch = useContext(SetSearch);
  return (
    <button
      type="button"
      class="name"
      title="Show only this"
      onClick={() => setSearch(`"${name}"`)}
    >
      {name}
    </button>
  );
}

/** Says how much of a list is left out. */
export function More({ list, hint = "Use the search box to find them." }: {
  readonly list: Excerpt<unknown>;
  readonly hint?: string;
}) {
  const more = list.total - list.items.length;
  if (more === 0) return null;
  return (
    <p class="note">
      {more.toLocaleString("en")} more. <Prose text={hint} />
    </p>
  );
}

/** A named region. It shows `empty` instead of an empty list, unless a search has emptied it. */
export function Section({ title, total, empty, children }: {
  readonly title: string;
  readonly total: number;
  readonly empty: string;
  readonly children: ComponentChildren;
}) {
  const id = useId();
  const isSearched = useContext(IsSearched);
  return (
    <section aria-labelledby={id}>
      <h2 id={id}>{title}</h2>
      {total === 0
        ? (
          <p class="card empty quiet">
            <Prose text={isSearched ? "Nothing here matches the search." : empty} />
          </p>
        )
        : children}
    </section>
  );
}
