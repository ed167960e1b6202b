import * as z from "zod";
import type { EventQuery, EventsView, EventView } from "./event_types.ts";
import { id, inQuery, listLimit, named, timestamp, wholeNumber } from "./parts.ts";

export const eventQuery: z.ZodType<EventQuery> = z.strictObject({
  after: inQuery(wholeNumber).optional(),
  limit: inQuery(listLimit).optional(),
});

const value = z.string().nullable();

const eventView: z.ZodType<EventView> = named(
  "Event",
  z.strictObject({
    revision: wholeNumber,
    at: timestamp,
    text: z.string(),
    actor: z.strictObject({
      kind: z.enum(["node", "operator", "cluster"]),
      id: id.nullable(),
      name: z.string(),
      user: value,
    }),
    action: z.string(),
    object: z.strictObject({ kind: z.string(), id, name: z.string() }),
    changes: z.array(z.strictObject({ field: z.string(), from: value, to: value })),
    omittedChanges: wholeNumber,
    routine: z.boolean(),
  }),
);

export const eventsView: z.ZodType<EventsView> = z.strictObject({
  items: z.array(eventView),
  incarnation: id,
});
