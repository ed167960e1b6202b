import * as z from "zod";
import { MAX_RECORDS } from "../../mod.ts";
import { id, inQuery, lineOfText, listLimit, listOf } from "../parts.ts";
import { named, shape } from "../shape.ts";

/** A name or an address. The state parses it, and reports what is wrong with it. */
const text = lineOfText(1, 320);

const recordFields = {
  name: [
    text,
    "A DNS name, or a wildcard such as `*.shop.example`. Letter case and a final dot are ignored.",
  ],
  to: [
    listOf(
      text,
      1,
      MAX_RECORDS.addresses,
      `A record has at most ${MAX_RECORDS.addresses} addresses`,
    ).readonly(),
    "IPv4 and IPv6 addresses, or the name of one workload, service or other record on the network.",
  ],
} as const;

export const recordRequest = named("RecordRequest", shape(recordFields));
export type RecordRequest = z.output<typeof recordRequest>;

/** All records of a network. */
export const recordList: z.ZodType<readonly RecordRequest[]> = listOf(
  recordRequest,
  0,
  MAX_RECORDS.network,
  `A network has at most ${MAX_RECORDS.network} DNS records. Replace some with a wildcard`,
);

export const recordView = named(
  "DnsRecord",
  shape({
    ...recordFields,
    networkId: [id, "The network whose workloads and devices resolve the record."],
    missingTarget: [
      text.optional(),
      "The name that the record leads to, if no workload or service has it. Only in lists.",
    ],
    warnings: [
      z.array(z.string()).optional(),
      "Effects of the change that may be unexpected. Only in responses to a `POST`, and omitted if empty.",
    ],
  }),
);
export type RecordView = z.output<typeof recordView>;

export const recordPageQuery = shape({
  limit: [inQuery(listLimit.default(100)), "Maximum number of items in the response."],
  after: [text.optional(), "The value of `next` from the previous page."],
});

export const recordPage = shape({
  items: [z.array(recordView), "At most `?limit` items, ordered by network and name."],
  next: [text.nullable(), "Value of `?after` for the next page; null when this is the last one."],
});

export const recordQuery = shape({ name: [text, "The record's name, such as `*.shop.example`."] });
