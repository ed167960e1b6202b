import type { Incarnation } from "../model/mod.ts";

/**
 * Kinds of frames on the node stream, `GET /v1/self/projection`. One projection is outstanding at
 * a time: the next is sent after a report that names its digest as received.
 */
export const StreamFrame = {
  /** Header {@linkcode ProjectionHeader}; body: a part of the news for a `PieceReader`. */
  projection: 1,
  /** Header {@linkcode HeartbeatHeader}; no body. At the node's pace: silence means a dead link. */
  heartbeat: 2,
  /** Header {@linkcode CheckOrder}; no body. Sent once: a node that misses it does not take part. */
  check: 3,
  /** Header {@linkcode ProbeOrder}; no body. Sent once, and only to nodes of the format level of sites. */
  probe: 4,
  /** Header {@linkcode DialOrder}; no body. Sent once; an older node ignores it. */
  dial: 5,
  /** Header {@linkcode CountOrder}; no body. Sent once; an older node ignores it. */
  count: 6,
  /** Header {@linkcode ProbeOrder}; no body. Sent once, and only to nodes of the format level `edge`. */
  echo: 7,
  /** Header {@linkcode SurveyOrder}; no body. Sent once, and only to nodes of the format level `edge`. */
  survey: 8,
  /** Header {@linkcode TraceOrder}; no body. Sent once, and only to nodes of the format level `edge`. */
  trace: 9,
  /** Header {@linkcode DrainOrder}; no body. Sent once, and only to nodes of the format level of services. */
  drain: 10,
  /** Header {@linkcode LogOrder}; no body. Sent once, and only to nodes of the format level `unattended`. */
  log: 11,
  /** Header {@linkcode DeviceOrder}; no body. Sent once, and only to nodes of the format level `unattended`. */
  devices: 12,
  /** Header {@linkcode PortOrder}; no body. Sent once, and only to nodes of the format level `tenants`. */
  ports: 13,
  /** Header {@linkcode TransportOrder}; no body. Sent once, and only to nodes of the format level `tenants`. */
  transport: 14,
  /** Header {@linkcode LivenessOrder}; no body. Sent once, and only to nodes of the format level `applications`. */
  liveness: 15,
  /** Header {@linkcode NetworksHeader}; no body. Sent after each change of the node's list; a node below the level `applications` ignores it. */
  networks: 16,
  /** Header {@linkcode ConnectionsOrder}; no body. Sent once, and only to nodes of the format level `workloads`. */
  connections: 17,
} as const;

/** Headers between nodes and managers. */
export const Header = {
  /** In answers of managers that do not lead: the leader's address. */
  leader: "agent-leader",
  /** Beside it: the leader's id, then its public addresses, with commas. */
  leaderPlace: "agent-leader-place",
  /** In answers to reads, and of managers that do not lead: the keys of all managers, with commas. */
  managerKeys: "agent-manager-keys",
  /**
   * `<id>;from=<ms>`, in requests that a node forwards: the id by which a repeated request is recognized, and the
   * steady time at which the node drew it.
   */
  request: "agent-request",
  /** The client's own id of a request (IETF draft "The Idempotency-Key HTTP Header Field"). */
  idempotencyKey: "idempotency-key",
  /** In requests of the command line: the login name of the person who is root. */
  user: "agent-user",
  /** `<generation>.<id>`, in all requests of a node: the newest incarnation that it knows. */
  incarnation: "agent-incarnation",
  /** In all requests of a node: names this boot of this machine. */
  boot: "agent-boot",
  /** In all requests of a machine that differs from the known one: a {@linkcode MachineChange}. */
  machine: "agent-machine",
  /** In all requests of a host that roams, until the cluster has its new address: names this move. */
  move: "agent-move",
  /**
   * In the request for a stream: `1;` and the names of the pieces that the node has. It also says that the node reads edits
   * and packed reports, and keeps the managers of an earlier frame. An older leader ignores it, and sends everything.
   */
  pieces: "agent-pieces",
  /** In the request for a stream, since 0.9.0: the node's format level. After a downgrade, the stored one is too high until the node reports. */
  level: "agent-level",
  /** In requests of a host that knows that it is unlisted: its hostname, which its certificate lacks. */
  hostname: "agent-hostname",
  /** In status 503 from a leader whose incarnation has never listed the caller. An older host just stays offline. */
  unlisted: "agent-unlisted",
} as const;

/**
 * Statuses after which a request is sent again. 421: a different manager leads. 503: no manager leads now, or
 * the leader does not know whether the request was done. A leader recognizes a request that was done already.
 */
export const NOT_LEADING: readonly number[] = [421, 503];

/** The incarnation that a request names; null if it names none, or is malformed. */
export function incarnationIn(headers: Headers): Incarnation | null {
  const text = headers.get(Header.incarnation) ?? "";
  const [, generation, id] = /^([0-9]{1,15})\.([a-z2-7]{26})$/.exec(text) ?? [];
  return generation === undefined || id === undefined
    ? null
    : { generation: Number(generation), id };
}

/** The header by which a request names this incarnation, if there is one. */
export function incarnationHeader(known: Incarnation | null): Readonly<Record<string, string>> {
  return known === null ? {} : { [Header.incarnation]: `${known.generation}.${known.id}` };
}

const PIECES_FORMAT = "1;";

/** The value of the header `pieces`. */
export function formatPiecesHeader(names: string): string {
  return PIECES_FORMAT + names;
}

/** The names in the header `pieces`; null: there is none, or it has a different format. */
export function parsePiecesHeader(value: string | null): string | null {
  return value?.startsWith(PIECES_FORMAT) ? value.slice(PIECES_FORMAT.length) : null;
}
