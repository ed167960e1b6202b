import type {
  EventRow,
  Excerpt,
  HostRow,
  NetworkCard,
  NoticeRow,
  PathRow,
  SiteRow,
} from "../summary.ts";
import {
  colourClass,
  Command,
  Dot,
  More,
  Name,
  Prose,
  Section,
  shortName,
  When,
} from "./parts.tsx";
import { Rules } from "./rules.tsx";

/** Maximum number of notices that are shown without a click. */
const OPEN_NOTICES = 4;

export function Notices(notices: Excerpt<NoticeRow>) {
  if (notices.total === 0) return null;
  const rows = notices.items.map(({ tone, title, text, command }, at) => (
    <li key={at} class="dotted">
      <Dot kind={tone} />
      <div>
        <b>
          <span class="spoken">{tone === "bad" ? "Fault: " : "Warning: "}</span>
          {title}
        </b>
        <p class="quiet">
          <Prose text={text} />
        </p>
        {command && <Command kind="command" text={command} />}
      </div>
    </li>
  ));
  return (
    <section aria-label="Needs attention" class="card notices">
      <ul class="rows">{rows.slice(0, OPEN_NOTICES)}</ul>
      {rows.length > OPEN_NOTICES && (
        <details>
          <summary>Show more</summary>
          <ul class="rows">{rows.slice(OPEN_NOTICES)}</ul>
          <More list={notices} hint="`agent doctor --json` lists them all." />
        </details>
      )}
    </section>
  );
}

export function Hosts(hosts: Excerpt<HostRow>) {
  return (
    <Section title="Hosts" total={hosts.total} empty="No hosts to show.">
      <table class="card" aria-label="Hosts">
        <thead>
          <tr>
            {["Host", "State", "Role", "Endpoints", "Agent", "Certificate"].map((heading) => (
              <th key={heading} scope="col">{heading}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {hosts.items.map((
            { name, address, site, state, role, labels, workloads, version, certificate },
          ) => (
            <tr key={name}>
              <th scope="row">
                <Name name={name} />{" "}
                <small>{site === undefined ? address : `${address} in ${site}`}</small>
              </th>
              <td>
                <span class="dotted">
                  <Dot kind={state.tone} />
                  {state.text}
                </span>
              </td>
              <td>
                {role} <small class="labels">{labels.join(" · ")}</small>
              </td>
              <td>{workloads}</td>
              <td class="quiet" data-label="agent">{version}</td>
              <td class="quiet" data-label="certificate:">
                {certificate && <When {...certificate} />}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
      <More list={hosts} />
    </Section>
  );
}

export function Sites(sites: Excerpt<SiteRow>) {
  return (
    <Section title="Sites" total={sites.total} empty="No sites to show.">
      <ul class="card rows">
        {sites.items.map(({ name, kind, state, lastContact, line }) => (
          <li key={name} class="dotted">
            <Dot kind={state.tone} />
            <span class="split">
              <Name name={name} />{" "}
              <small>
                {`${kind}, ${state.text}`}
                {line && `; line: ${line}`}
                {lastContact && ", last seen "}
                {lastContact && <When {...lastContact} />}
              </small>
            </span>
          </li>
        ))}
      </ul>
      <More list={sites} />
    </Section>
  );
}

export function Paths(paths: Excerpt<PathRow>) {
  return (
    <Section title="Between sites" total={paths.total} empty="No paths to show.">
      <ul class="card rows">
        {paths.items.map(({ who, way, roundTrip }) => (
          <li key={who} class="dotted">
            <Dot kind={way.tone} />
            <span class="split">
              <span>{who}</span>{" "}
              <small>{roundTrip === null ? way.text : `${way.text}, ${roundTrip}`}</small>
            </span>
          </li>
        ))}
      </ul>
      <More list={paths} />
    </Section>
  );
}

export function Networks(networks: Excerpt<NetworkCard>) {
  const empty = "No networks to show. Create one with `agent network create NAME`.";
  return (
    <Section title="Networks" total={networks.total} empty={empty}>
      <div class="networks">
        {networks.items.map((card) => <Network key={card.name} {...card} />)}
      </div>
      <More list={networks} />
    </Section>
  );
}

function Network({ name, colour, traits, endpoints, rules, remarks }: NetworkCard) {
  return (
    <article class="card" aria-label={name}>
      <h3 class="dotted">
        <Dot kind={colourClass(colour)} />
        <Name name={name} />
      </h3>
      <small>{traits.join(" · ")}</small>
      <ul class="endpoints" aria-label="Endpoints">
        {endpoints.items.map(({ name, ip, host, notes }) => (
          <li key={ip}>
            <span>{name}</span> <small>{ip}</small>{" "}
            <small class="host" title={host}>{shortName(host)}</small>
            {notes.map((note) => <small key={note} class="wide">{note}</small>)}
          </li>
        ))}
      </ul>
      {endpoints.total === 0 && <p class="note">No endpoints yet.</p>}
      <More list={endpoints} />
      {rules && <Rules {...rules} />}
      {remarks.length > 0 && (
        <ul class="remarks" aria-label="Keys and checks">
          {remarks.map(({ tone, text }, at) => (
            <li key={at} class="dotted">
              <Dot kind={tone} />
              {text}
            </li>
          ))}
        </ul>
      )}
    </article>
  );
}

export function Events({ items, total }: Excerpt<EventRow>) {
  return (
    <Section title="Recent events" total={total} empty="No events to show.">
      <ol class="card rows">
        {items.map(({ revision, text, when }) => (
          <li key={revision} class="split">
            <EventText text={text} />{" "}
            <small>
              <When {...when} />
            </small>
          </li>
        ))}
      </ol>
      {total > items.length && (
        <p class="note">
          <code>agent events</code> shows earlier ones.
        </p>
      )}
    </Section>
  );
}

/** The fields that follow the sentence get a quiet line of their own. */
function EventText({ text }: Pick<EventRow, "text">) {
  const [sentence, ...fields] = text.split(": ");
  return (
    <span>
      {sentence} <small>{fields.join(": ")}</small>
    </span>
  );
}
