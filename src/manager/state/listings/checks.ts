/** The checks of listings that need no state. No refusal quotes a container's label. */
import { isObject } from "../../../base/mod.ts";
import type { CommandBodies, ContainerMetadata } from "../../../model/mod.ts";
import {
  LABEL_PREFIX_RULE,
  LISTING_SYNTAX,
  MAX_LABEL_SELECTORS,
  MAX_METADATA_BYTES,
  MAX_METADATA_CHANGES,
  MAX_SIDECARS,
  metadataBytes,
  SIDECAR_TROUBLES,
} from "../../../protocol/mod.ts";
import {
  array,
  type Check,
  flag,
  integer,
  nullable,
  object,
  oneOf,
  pattern,
  text,
} from "../check.ts";
import { rejectValue } from "../rejected.ts";
import { id } from "../validate.ts";

const MAX_BYTES = MAX_METADATA_BYTES.container;

const prefixes = array(pattern(LISTING_SYNTAX.prefix, LABEL_PREFIX_RULE), 0, MAX_LABEL_SELECTORS);
const readers = array(pattern(LISTING_SYNTAX.reader, "KEY=VALUE"), 0, MAX_LABEL_SELECTORS);

/** The option `shareLabels`: in lower case, sorted, each once. */
export const labelPrefixes: Check<readonly string[]> = (value, at) =>
  [...new Set(prefixes(value, at).map((prefix) => prefix.toLowerCase()))].sort();

/** The option `labelReaders`: sorted, each once. */
export const labelReaders: Check<readonly string[]> = (value, at) => {
  const pairs = [...new Set(readers(value, at))].sort();
  if (new Set(pairs.map((pair) => pair.split("=")[0])).size < pairs.length) {
    rejectValue(at, "A reader must have all of these node labels, so each key can have one value");
  }
  return pairs;
};

const containerLabels: Check<ContainerMetadata["labels"]> = (value, at) => {
  if (!isObject(value)) rejectValue(at, "Labels must be an object");
  const label = text(0, MAX_BYTES);
  return Object.fromEntries(Object.keys(value).sort().map((key) => [key, label(value[key], at)]));
};

const containerFields = {
  containerId: pattern(LISTING_SYNTAX.containerId, "64 hexadecimal digits"),
  name: text(1, MAX_BYTES),
  image: text(0, MAX_BYTES),
  createdAtMs: integer(0, Number.MAX_SAFE_INTEGER),
  ports: array(pattern(LISTING_SYNTAX.port, "a port such as 80/tcp"), 0, MAX_BYTES),
  labels: containerLabels,
};

const details = object({
  imageId: text(0, 256),
  startedAtMs: integer(0, Number.MAX_SAFE_INTEGER),
  hasHealthCheck: flag,
}, {});

const anyMetadata: Check<ContainerMetadata> = object(containerFields, {
  details,
  sidecars: array(
    object(containerFields, { details, trouble: oneOf(...SIDECAR_TROUBLES) }),
    1,
    MAX_SIDECARS,
  ),
});

const metadata: Check<ContainerMetadata> = (value, at) => {
  const checked = anyMetadata(value, at);
  if (metadataBytes(checked) <= MAX_BYTES) return checked;
  rejectValue(at, `A container's metadata can have at most ${MAX_BYTES} bytes`);
};

/** The body of `containers.publish`. */
export const publication: Check<CommandBodies["containers.publish"]> = object({
  nodeId: id,
  containers: array(object({ id, metadata: nullable(metadata) }, {}), 1, MAX_METADATA_CHANGES),
}, {});

/** An item of a snapshot. */
export const savedContainer = object({ id, metadata }, {});
