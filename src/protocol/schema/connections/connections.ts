/** Shapes of `agent connections`. */
import * as z from "zod";
import type { ConnectionsReport } from "../../../model/mod.ts";
import { CONNECTION_SEARCH } from "../../mod.ts";
import { addressText, id, lineOfText, listOf, timestamp, wholeNumber } from "../parts.ts";
import { modelShape, named, shape } from "../shape.ts";

const { samples, rows: maxRows, gaps: maxGaps } = CONNECTION_SEARCH;
const text = lineOfText(1, 400);
const port = z.int().min(0).max(65535);
const verdict = z.enum(["allowed", "would-refuse", "refused"]);
const time = z.iso.datetime({ offset: true }).optional();

const party = named(
  "ConnectionParty",
  modelShape("RowParty", {
    kind: z.enum(["workload", "host", "device", "lan", "outside", "various"]),
    name: text.nullable(),
    addresses: listOf(addressText, 0, samples),
    candidates: listOf(text, 0, samples).optional(),
    nodeIds: listOf(id, 0, samples).optional(),
    hosts: listOf(text, 0, samples).optional(),
  }),
);

const row = named(
  "ConnectionRow",
  modelShape("ConnectionRow", {
    from: party,
    to: party,
    protocol: lineOfText(1, 8).nullable(),
    port: port.nullable(),
    verdict,
    connections: wholeNumber,
    sentBytes: wholeNumber.optional(),
    receivedBytes: wholeNumber.optional(),
    firstSeen: timestamp.optional(),
    lastSeen: timestamp.optional(),
    clientPorts: listOf(port, 0, samples).optional(),
  }),
);

const gapFields = {
  reason: z.enum([
    "reboot",
    "rejoin",
    "not-running",
    "table-lost",
    "summarized",
    "set-full",
    "dropped",
    "unreadable",
    "timeout",
  ]),
  from: timestamp,
  to: timestamp,
};

export const connectionsRequest = modelShape("ConnectionQuery", {
  since: time,
  until: time,
  from: text.optional(),
  to: text.optional(),
  port: text.optional(),
  verdict: verdict.optional(),
});

export const connectionsView = shape({
  items: [z.array(row), `Up to ${maxRows} rows, those with the most bytes first.`],
  truncated: [z.boolean(), "Whether rows were left out. A narrower query shows them."],
  unanswered: [
    z.array(shape({
      host: [z.string(), "The host's name."],
      reason: [z.string(), "Why its connections are missing."],
    })),
    "Hosts whose connections may be missing.",
  ],
  gaps: [
    z.array(modelShape("LogGap", { host: [z.string(), "The host's name."], ...gapFields })),
    "Times in the range for which a host's log is incomplete.",
  ],
  warnings: [z.array(z.string()), "Other reasons why the result may be incomplete."],
});

/** The result of a search. */
export type ConnectionsView = z.output<typeof connectionsView>;

export const connectionsReport: z.ZodType<ConnectionsReport> = modelShape("ConnectionsReport", {
  v: z.literal(1),
  orderId: id,
  nowMs: wholeNumber,
  rows: listOf(row, 0, maxRows),
  truncated: z.boolean(),
  gaps: listOf(modelShape("LogGap", gapFields), 0, maxGaps),
  problem: text.optional(),
});
