import type { Talk, TalkMap } from "../summary.ts";
import { colourClass, Dot, More, Section, shortName } from "./parts.tsx";

/** Half the width and half the height of the ring, in units of the drawing. */
const RING = { x: 128, y: 112 };
/** Distance between the control points of lines that join the same two hosts. */
const LINE_GAP = 24;

/** Space between the dots of a dotted line. */
const DOT_GAP = 3.5;

interface Point {
  readonly x: number;
  readonly y: number;
}

export function Talks(map: TalkMap) {
  const empty = "No traffic between hosts to show. The first rates take about 15 seconds.";
  return (
    <Section title="Who talks to whom" total={map.talks.total} empty={empty}>
      <div class="card talks">
        <Ring {...map} />
        <ul>
          {map.talks.items.map((talk, at) => (
            <li key={at} class="dotted">
              <Dot kind={classOf(talk)} />
              <div class="split">
                <span>
                  {talk.who} <small>on {talk.network}</small>
                </span>{" "}
                <span class={talk.kind === "fault" ? "quiet" : ""}>{talk.what}</span>
              </div>
            </li>
          ))}
        </ul>
      </div>
      <More list={map.talks} />
      {map.talks.items.some(({ kind }) => kind === "shared") && (
        <p class="note">
          Plain networks have no per-pair counters. Dotted lines connect the hosts that are active
          on the same plain network.
        </p>
      )}
    </Section>
  );
}

function classOf({ kind, colour }: Talk): string {
  return `${kind} ${kind === "fault" ? "bad" : colourClass(colour)}`;
}

function widthOf({ weight }: Talk): number {
  return 1.5 + 4 * Math.sqrt(weight);
}

function Ring({ hosts, talks }: TalkMap) {
  const placed = hosts.map((host, at) => {
    // Two hosts are side by side. Of more, the first is at the top.
    const angle = 2 * Math.PI * (at / hosts.length - (hosts.length === 2 ? 0.25 : 0));
    return {
      ...host,
      x: Math.round(RING.x * Math.sin(angle)),
      y: Math.round(-RING.y * Math.cos(angle)),
    };
  });
  const lines = placed.flatMap((from, at) =>
    placed.slice(at + 1).flatMap((to) =>
      talks.items.filter(({ hosts }) => hosts.includes(from.name) && hosts.includes(to.name))
        // A dotted line is drawn only where there is no other line.
        .filter(({ kind }, lane) => kind !== "shared" || lane === 0)
        .map((talk, lane) => ({ talk, path: curve(from, to, lane) }))
    )
  );
  return (
    <svg viewBox="-230 -160 460 320" role="img" aria-label="Diagram of the traffic listed below">
      {lines.map(({ talk, path }) => (
        <path
          key={path}
          d={path}
          class={classOf(talk)}
          stroke-width={widthOf(talk)}
          stroke-dasharray={talk.kind === "shared" ? `0 ${widthOf(talk) + DOT_GAP}` : undefined}
        />
      ))}
      {placed.map(({ name, state, x, y }) => (
        <g key={name} class={state.tone} transform={`translate(${x} ${y})`}>
          <title>{`${name}: ${state.text}`}</title>
          <circle r="7" />
          <text
            x={15 * Math.sign(x)}
            y={x === 0 ? 22 * Math.sign(y) : y / 16}
            text-anchor={x === 0 ? "middle" : x > 0 ? "start" : "end"}
          >
            {shortName(name)}
          </text>
        </g>
      ))}
    </svg>
  );
}

/** A line that bends towards the centre. Each further lane lies beside the one before. */
function curve(from: Point, to: Point, lane: number): string {
  const shift = LINE_GAP * lane / Math.hypot(to.x - from.x, to.y - from.y);
  const x = 0.33 * (from.x + to.x) + shift * (to.y - from.y);
  const y = 0.33 * (from.y + to.y) - shift * (to.x - from.x);
  return `M${from.x} ${from.y}Q${x} ${y} ${to.x} ${to.y}`;
}
