/** What hosts publish about their containers. No answer of the API has a container's labels. */
import * as z from "zod";
import {
  LABEL_PREFIX_RULE,
  LISTING_SYNTAX,
  MAX_LABEL_SELECTORS,
  MAX_METADATA_CHANGES,
} from "../mod.ts";
import { id, wholeNumber } from "./parts.ts";
import { modelShape, named, shape } from "./shape.ts";

/** The option `shareLabels`. */
export const labelPrefixes = z.array(
  z.string().regex(LISTING_SYNTAX.prefix, { error: `A prefix must be ${LABEL_PREFIX_RULE}` }),
).max(MAX_LABEL_SELECTORS).readonly();

/** The option `labelReaders`. */
export const labelReaders = z.array(
  z.string().regex(LISTING_SYNTAX.reader, { error: "Specify a node label as KEY=VALUE" }),
).max(MAX_LABEL_SELECTORS).readonly();

const metadata = named(
  "ContainerMetadata",
  modelShape("ContainerMetadata", {
    containerId: z.string().regex(LISTING_SYNTAX.containerId),
    name: z.string(),
    image: z.string(),
    createdAtMs: wholeNumber,
    ports: z.array(z.string().regex(LISTING_SYNTAX.port)),
    labels: z.record(z.string(), z.string()),
  }),
);

export const publishRequest = shape({
  containers: [
    z.array(shape({
      id: [id, "ID of one of the calling node's endpoints."],
      metadata: [metadata.nullable(), "The endpoint's container, or null to stop listing it."],
    })).min(1).max(MAX_METADATA_CHANGES),
    "The endpoints whose metadata has changed.",
  ],
});

export const publishReply = shape({
  overQuota: [
    z.array(id),
    "IDs of the endpoints that are not listed, because their host or network has too much metadata.",
  ],
});
