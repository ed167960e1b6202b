/** The parameter `filters` of Docker's API. Pure. */
import * as z from "zod";
import { quote } from "../../../base/mod.ts";
import type { ProjectedNetwork } from "../../../model/mod.ts";
import { DOCKER_DRIVER } from "../../../protocol/mod.ts";
import { type ContainerIndex, dockerIdFrom } from "../containers/container_index.ts";
import type { EventAction, ShownContainer } from "../containers/states.ts";
import { labelsOf } from "./docker_views.ts";

/** A container, and the networks of its socket. */
export interface Listed {
  readonly networks: Pick<ContainerIndex, "network">;
  readonly container: ShownContainer;
}

/** Something that has happened to a container. */
export interface ListingEvent {
  readonly container: ShownContainer;
  readonly action: EventAction;
  readonly atMs: number;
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

const SHARED: Matchers<Pick<Listed, "container">> = {
  label({ container }, value) {
    const [key = "", wanted] = value.split(/=(.*)/s);
    const labels = labelsOf(container);
    return Object.hasOwn(labels, key) && (wanted === undefined || labels[key] === wanted);
  },
};

/** The filters of `GET /containers/json`. */
export const CONTAINER_FILTERS: Matchers<Listed> = {
  ...SHARED,
  id: ({ container }, value) => container.id.startsWith(value),
  name: ({ container: { metadata } }, value) => matchesName(metadata.name, value),
  ancestor: ({ container }, value) => hasImage(container, value),
  network: ({ networks, container }, value) =>
    container.networkIds.some((id) =>
      networks.network(id)?.name === value || dockerIdFrom(id).startsWith(value)
    ),
  status: ({ container }, value) => value === container.status,
  health: ({ container }, value) => value === (container.health ?? "none"),
  expose: ({ container }, value) => exposes(container, value),
};

/** The filters of `GET /events`. */
export const EVENT_FILTERS: Matchers<ListingEvent> = {
  ...SHARED,
  type: (_, value) => value === "container",
  scope: (_, value) => value === "local",
  event: ({ action }, value) => action === value || action.startsWith(`${value}:`),
  image: ({ container }, value) => hasImage(container, value),
  container: ({ container }, value) =>
    container.metadata.name === value || container.id.startsWith(value),
};

/** The filters of `GET /networks`. */
export const NETWORK_FILTERS: Matchers<ProjectedNetwork> = {
  id: ({ id }, value) => dockerIdFrom(id).startsWith(value),
  name: ({ name }, value) => matchesName(name, value),
  driver: (_, value) => value === DOCKER_DRIVER,
  scope: (_, value) => value === "local",
  type: (_, value) => value === "custom",
  label: () => false,
};

/** The values of each filter. @throws {SyntaxError} with a message for the client */
export function decodeFilters(
  text: string | undefined,
): Readonly<Record<string, readonly string[]>> {
  if ((text?.length ?? 0) > MAX_LENGTH) {
    throw new SyntaxError(`Filters can have at most ${MAX_LENGTH} characters`);
  }
  const parsed = encoded.safeParse(JSON.parse(text || "null"));
  if (!parsed.success) throw new SyntaxError("Filters must map each name to a list of values");
  return parsed.data ?? {};
}

/**
 * Makes a test from a request's filters. As in Docker, a subject must have all labels, and one value of each other filter.
 *
 * @throws {SyntaxError} with a message for the client
 */
export function parseFilters<Subject>(
  text: string | undefined,
  matchers: Matchers<Subject>,
): (subject: Subject) => boolean {
  const tests = Object.entries(decodeFilters(text)).map(([name, values]) => {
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

/** Whether a container's image has this name or ID. An ID can be shortened to 12 digits. */
export function hasImage(
  { metadata: { image, details } }: ShownContainer,
  wanted: string,
): boolean {
  const digits = wanted.replace(/^sha256:/, "");
  return image === wanted || image.startsWith(`${wanted}:`) || `${image}:latest` === wanted ||
    (digits.length >= 12 && details?.imageId.startsWith(`sha256:${digits}`) === true);
}

/** @throws {SyntaxError} unless `wanted` is a port or a range, with an optional protocol */
function exposes({ metadata }: ShownContainer, wanted: string): boolean {
  const [, first, last = first, protocol = "tcp"] = /^(\d+)(?:-(\d+))?(?:\/(\w+))?$/.exec(wanted) ??
    [];
  if (first === undefined) {
    throw new SyntaxError("The filter expose takes a port such as 80, 53/udp or 8000-8080");
  }
  return metadata.ports.some((port) =>
    port.endsWith(`/${protocol}`) && Number.parseInt(port) >= Number(first) &&
    Number.parseInt(port) <= Number(last)
  );
}
