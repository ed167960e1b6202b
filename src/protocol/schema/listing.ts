/** What hosts publish about their containers. No answer of the API has a container's labels. */
import * as z from "zod";
import {
  LABEL_PREFIX_RULE,
  LISTING_SYNTAX,
  MAX_LABEL_SELECTORS,
  MAX_METADATA_BYTES,
  MAX_METADATA_CHANGES,
  MAX_SHARED_LABELS,
  MAX_SIDECARS,
  SIDECAR_TROUBLES,
} from "../mod.ts";
import { id, lineOfText, listOf, recordOf, wholeNumber } from "./parts.ts";
import { modelShape, named, shape } from "./shape.ts";

/** The option `shareLabels`. */
export const labelPrefixes = z.array(
  z.string().regex(LISTING_SYNTAX.prefix, { error: `A prefix must be ${LABEL_PREFIX_RULE}` }),
).max(MAX_LABEL_SELECTORS).readonly();

/** The option `labelReaders`. */
export const labelReaders = z.array(
  z.string().regex(LISTING_SYNTAX.reader, { error: "Specify a node label as KEY=VALUE" }),
).max(MAX_LABEL_SELECTORS).readonly();

const MAX_LENGTH = MAX_METADATA_BYTES.container;
/** A proxy needs each label exactly as it was written, and the agent never prints one. */
const verbatim = z.string().max(MAX_LENGTH);

const containerFields = {
  containerId: z.string().regex(LISTING_SYNTAX.containerId),
  name: lineOfText(1, MAX_LENGTH),
  image: lineOfText(0, MAX_LENGTH),
  createdAtMs: wholeNumber,
  ports: listOf(z.string().regex(LISTING_SYNTAX.port), 0, MAX_LENGTH),
  labels: recordOf(verbatim, verbatim, {
    max: MAX_SHARED_LABELS,
    error: `A container can share at most ${MAX_SHARED_LABELS} labels`,
  }),
  details: modelShape("ContainerDetails", {
    imageId: lineOfText(0, 256),
    startedAtMs: wholeNumber,
    hasHealthCheck: z.boolean(),
  }).optional(),
};

const sidecar = modelShape("ContainerMetadata", {
  ...containerFields,
  trouble: [
    z.enum(SIDECAR_TROUBLES).optional(),
    "Why the sidecar cannot serve. Omitted if it can.",
  ],
});

const metadata = named(
  "ContainerMetadata",
  modelShape("ContainerMetadata", {
    ...containerFields,
    sidecars: listOf(sidecar, 1, MAX_SIDECARS).optional(),
  }),
);

export const publishRequest = shape({
  containers: [
    listOf(
      shape({
        id: [id, "ID of one of the calling node's endpoints."],
        metadata: [metadata.nullable(), "The endpoint's container, or null to stop listing it."],
      }),
      1,
      MAX_METADATA_CHANGES,
    ),
    "The endpoints whose metadata has changed.",
  ],
});

export const publishReply = shape({
  overQuota: [
    z.array(id),
    "IDs of the endpoints that are not listed, because their host or network has too much metadata.",
  ],
});
