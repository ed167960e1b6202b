import type { CardRules, CountRow, Excerpt } from "../summary.ts";
import { Command, More, Prose } from "./parts.tsx";

/** The rules of a network, and the connections that none has allowed. */
export function Rules({ allowed, refusedTitle, refused, note, hint }: CardRules) {
  return (
    <>
      <Counts title="Allowed" list={allowed} hint={hint} />
      <Counts title={refusedTitle} list={refused} hint={hint} />
      {note !== "" && (
        <p class="note">
          <Prose text={note} />
        </p>
      )}
    </>
  );
}

function Counts({ title, list, hint }: {
  readonly title: string;
  readonly list: Excerpt<CountRow>;
  readonly hint: string;
}) {
  if (list.total === 0) return null;
  return (
    <div class="counts">
      <h4>{title}</h4>
      <ul aria-label={title}>
        {list.items.map(({ text, count, command, advice, trace }, at) => (
          <li key={at}>
            <span>{text}</span> <small>{count}</small>{" "}
            {command && <Command kind="command" text={command} />}
            {advice && <small class="wide">{advice}</small>}
            {trace && <Command kind="command" text={trace} />}
          </li>
        ))}
      </ul>
      <More list={list} hint={hint} />
    </div>
  );
}
