/** How the leader's questions and the hosts' answers travel. A host ignores a frame that it does not know. */
import type { OrderOf, QuestionKind, ReportOf } from "../model/mod.ts";
import { StreamFrame } from "./wire.ts";

/** The way of one kind of question. */
export interface QuestionWay<Kind extends QuestionKind> {
  /** The frame whose header is the order. It is sent once. */
  readonly frame: number;
  /** The route that takes the report. */
  readonly path: `/v1/self/${string}`;
  /** How long a host tries to send its report. The leader does not wait much longer. */
  readonly reportMs: number;
  /**
   * What happens to the order while the host has not read the earlier frames. It is dropped, or sent nevertheless. Or it
   * waits, and replaces a waiting one of the same subject: the leader no longer expects that one's report.
   */
  readonly whileBehind: "drop" | "send" | { subjectOf(order: OrderOf<Kind>): string };
  /** What an order and its report have in common. */
  idOf(message: OrderOf<Kind> | ReportOf<Kind>): string;
}

/** Each question. */
export const QUESTIONS: { readonly [Kind in QuestionKind]: QuestionWay<Kind> } = {
  check: {
    frame: StreamFrame.check,
    path: "/v1/self/check",
    reportMs: 20_000,
    whileBehind: { subjectOf: ({ networkId }) => networkId },
    idOf: ({ networkId, checkId }) => `${networkId} ${checkId}`,
  },
  probe: {
    frame: StreamFrame.probe,
    path: "/v1/self/probe",
    reportMs: 5_000,
    // Strangers with a token cause these, and they ask again.
    whileBehind: "drop",
    idOf: ({ probeId }) => probeId,
  },
  echo: {
    frame: StreamFrame.echo,
    path: "/v1/self/echo",
    reportMs: 3_000,
    // A new stream is behind while it brings the first projection. Only the newest order counts on the host.
    whileBehind: { subjectOf: () => "" },
    idOf: ({ probeId }) => probeId,
  },
  transport: {
    frame: StreamFrame.transport,
    path: "/v1/self/transport",
    reportMs: 3_000,
    // Only hosts that have proved their address and commands cause these, and each waits for the answer.
    whileBehind: "send",
    idOf: ({ orderId }) => orderId,
  },
  dial: {
    frame: StreamFrame.dial,
    path: "/v1/self/dials",
    reportMs: 3_000,
    // Trials take turns, and only those who may make managers cause them.
    whileBehind: "send",
    idOf: ({ orderId }) => orderId,
  },
  count: {
    frame: StreamFrame.count,
    path: "/v1/self/counts",
    reportMs: 8_000,
    whileBehind: { subjectOf: ({ networkId }) => networkId },
    idOf: ({ orderId }) => orderId,
  },
  survey: {
    frame: StreamFrame.survey,
    path: "/v1/self/uses",
    reportMs: 8_000,
    // Each cause waits for the answer: a manager, an operator, or the leader as it stores a block..
    whileBehind: "send",
    idOf: ({ orderId }) => orderId,
  },
  ports: {
    frame: StreamFrame.ports,
    path: "/v1/self/ports",
    reportMs: 8_000,
    // Only managers and operators cause these, and each waits for the answers.
    whileBehind: "send",
    idOf: ({ orderId }) => orderId,
  },
  drain: {
    frame: StreamFrame.drain,
    path: "/v1/self/drains",
    reportMs: 8_000,
    whileBehind: { subjectOf: ({ ip, resets }) => `${ip} ${resets}` },
    idOf: ({ orderId }) => orderId,
  },
  trace: {
    frame: StreamFrame.trace,
    path: "/v1/self/sightings",
    reportMs: 3_000,
    // Each cause waits for the answer: a manager, an operator, or the leader as it stores a block.
    whileBehind: "send",
    idOf: ({ orderId }) => orderId,
  },
  devices: {
    frame: StreamFrame.devices,
    path: "/v1/self/devices",
    reportMs: 8_000,
    // Each cause waits for the answer: a manager, an operator, or the leader as it stores a block.
    whileBehind: "send",
    idOf: ({ orderId }) => orderId,
  },
  liveness: {
    frame: StreamFrame.liveness,
    path: "/v1/self/liveness",
    reportMs: 5_000,
    whileBehind: { subjectOf: ({ networkId }) => networkId },
    idOf: ({ orderId }) => orderId,
  },
  connections: {
    frame: StreamFrame.connections,
    path: "/v1/self/connections",
    reportMs: 8_000,
    // Only managers and operators cause these, and each waits for the answers.
    whileBehind: "send",
    idOf: ({ orderId }) => orderId,
  },
  log: {
    frame: StreamFrame.log,
    path: "/v1/self/log",
    reportMs: 8_000,
    // Each cause waits for the answer: a manager, an operator, or the leader as it stores a block.
    whileBehind: "send",
    idOf: ({ orderId }) => orderId,
  },
};

/** Limits of the log that a host sends. `bytes` is the size of all lines as JSON. */
export const LOG_LIMITS = {
  defaultLines: 100,
  lines: 1_000,
  lineLength: 2_000,
  bytes: 131_072,
} as const;

/** Limits of a search of the connection logs. */
export const CONNECTION_SEARCH = {
  /** The route that clients call. */
  path: /^\/v1\/networks\/[^/]+\/connections$/,
  /** Maximum number of rows, and of gaps, from one host. */
  rows: 1_000,
  gaps: 50,
  /** Maximum number of addresses or client ports that a row lists. */
  samples: 8,
  /** How long a host searches, the leader waits for the hosts, and a client waits for the leader. */
  hostMs: 12_000,
  leaderMs: 15_000,
  clientMs: 20_000,
} as const;

/** Maximum number of hosts in one order to probe hosts. Their replies must fit into a socket's buffer. */
export const MAX_PROBED_HOSTS = 128;

/** The question that a frame asks; undefined: none. */
export function questionIn(frame: number): QuestionKind | undefined {
  return Object.keys(QUESTIONS).filter((kind): kind is QuestionKind => kind in QUESTIONS)
    .find((kind) => QUESTIONS[kind].frame === frame);
}
