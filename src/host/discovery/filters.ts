/** The parameter `filters` of Docker's API. Pure. */
import * as z from "zod";
import { quote } from "../../base/mod.ts";
import type { ProjectedNetwork } from "../../model/mod.ts";
import { dockerIdFrom, dockerIdOf, labelsOf } from "./docker_views.ts";
import type { Listing, ServingContainer } from "./listing.ts";

/** A container, and the listing that has or had it. */
export interface Listed {
  readonly listing: Listing;
  readonly container: ServingContainer;
}

/** Something that has happened to a container. */
export interface ListingChange extends Listed {
  readonly action: "start" | "die" | "health_status: healthy" | "health_status: unhealthy";
}

/** For each filter, whether a subject matches one of its values. */
type Matchers<Subject> = Readonly<Record<string, (subject: Subject, value: string) => boolean>>;

/** Maximum length of the filters. Each value is compared with each container, on the agent's only thread. */
const MAX_LENGTH = 4096;

/** Clients send the values as a list, or as the keys of an object. */
const encoded = z.record(
  z.string(),
  z.union([z.array(z.string()), z.record(z.string(), z.boolean()).transform(Object.keys)]),
).nullable();

const SHARED: Matchers<Listed> = {
  label({ container }, value) {
    const [key = "", wanted] = value.split(/=(.*)/s);
    const labels = labelsOf(container);
    return Object.hasOwn(labels, key) && (wanted === undefined || labels[key] === wanted);
  },
};

/** The filters of `GET /containers/json`. */
export const CONTAINER_FILTERS: Matchers<Listed> = {
  ...SHARED,
  id: ({ listing, container }, value) => dockerIdOf(listing, container).startsWith(value),
  name: ({ container: { metadata } }, value) => matchesName(metadata.name, value),
  ancestor: ({ container: { metadata } }, value) => isImage(metadata.image, value),
  network: ({ listing }, value) => isNetwork(listing.network, value),
  status: (_, value) => value === "running",
  health: ({ container }, value) => value === (container.isUnhealthy ? "unhealthy" : "healthy"),
};

/** The filters of `GET /events`. */
export const EVENT_FILTERS: Matchers<ListingChange> = {
  ...SHARED,
  type: (_, value) => value === "container",
  scope: (_, value) => value === "local",
  event: ({ action }, value) => action === value || action.startsWith(`${value}:`),
  image: ({ container: { metadata } }, value) => isImage(metadata.image, value),
  container: ({ listing, container }, value) =>
    container.metadata.name === value || dockerIdOf(listing, container).startsWith(value),
};

/** The filters of `GET /networks`. */
export const NETWORK_FILTERS: Matchers<ProjectedNetwork> = {
  id: ({ id }, value) => dockerIdFrom(id).startsWith(value),
  name: ({ name }, value) => matchesName(name, value),
  label: () => false,
};

/**
 * Makes a test from a request's filters. As in Docker, a subject must have all labels, and one value of each other filter.
 *
 * @throws {SyntaxError} with a message for the client
 */
export function parseFilters<Subject>(
  text: string | undefined,
  matchers: Matchers<Subject>,
): (subject: Subject) => boolean {
  if ((text?.length ?? 0) > MAX_LENGTH) {
    throw new SyntaxError(`Filters can have at most ${MAX_LENGTH} characters`);
  }
  const parsed = encoded.safeParse(JSON.parse(text || "null"));
  if (!parsed.success) throw new SyntaxError("Filters must map each name to a list of values");
  const tests = Object.entries(parsed.data ?? {}).map(([name, values]) => {
    const matches = Object.hasOwn(matchers, name) ? matchers[name] : undefined;
    if (matches === undefined) {
      const known = Object.keys(matchers).sort().join(", ");
      throw new SyntaxError(`The filter ${quote(name)} is not supported. Use one of: ${known}`);
    }
    return (subject: Subject): boolean =>
      name === "label" || values.length === 0
        ? values.every((value) => matches(subject, value))
        : values.some((value) => matches(subject, value));
  });
  return (subject) => tests.every((test) => test(subject));
}

/**
 * Docker takes a regular expression here. This supports only `^` and `$`, because a client's expression could keep the agent's
 * thread busy without end.
 *
 * @throws {SyntaxError} for any other expression
 */
function matchesName(name: string, pattern: string): boolean {
  const [, start, part, end] = /^(\^?\/|\^)?([\w.-]*)(\$)?$/.exec(pattern) ?? [];
  if (part === undefined) {
    throw new SyntaxError("The filter name supports a part of a name, with ^ and $ as anchors");
  }
  if (start !== undefined) return end === undefined ? name.startsWith(part) : name === part;
  return end === undefined ? name.includes(part) : name.endsWith(part);
}

function isImage(image: string, wanted: string): boolean {
  return image === wanted || image.startsWith(`${wanted}:`) || `${image}:latest` === wanted;
}

function isNetwork({ id, name }: ProjectedNetwork, wanted: string): boolean {
  return name === wanted || dockerIdFrom(id).startsWith(wanted);
}
