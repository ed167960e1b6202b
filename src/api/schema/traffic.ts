import * as z from "zod";
import type { TrafficView } from "../types.ts";
import { id, named, wholeNumber } from "./parts.ts";

export const trafficView: z.ZodType<TrafficView> = named(
  "Traffic",
  z.strictObject({
    items: z.array(
      z.strictObject({ networkId: id, nodeIds: z.tuple([id, id]), bytesPerSecond: wholeNumber }),
    ),
  }),
);
