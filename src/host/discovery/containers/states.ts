/** The state in which clients see a container, and the events that tell them of a change. Pure. */
import { isSameJson } from "../../../base/mod.ts";
import type { JoinedContainer } from "./placements.ts";

/** A container's state in Docker's terms. */
export interface ContainerState {
  readonly status: "created" | "running" | "paused" | "exited";
  /** Absent: it has no health check, and nothing is wrong. */
  readonly health?: "starting" | "healthy" | "unhealthy";
  /**
   * - `default`: every list has it.
   * - `all`: only a list with `all=1` has it. Its status or its health keeps Traefik from sending requests to it.
   * - `none`: replicas have taken its place. Its labels may be outdated, and must not conflict with theirs.
   */
  readonly visibility: "default" | "all" | "none";
}

/** A container as a socket shows it. */
export interface ShownContainer extends JoinedContainer, ContainerState {
  /** Its ID in Docker, unless a container of another host has that one, too. */
  readonly id: string;
}

/** A change of one container. Null: it did not exist, or no longer does. */
export interface ContainerChange {
  readonly before: ShownContainer | null;
  readonly after: ShownContainer | null;
}

/** The `Action` of an event. */
export type EventAction =
  | "create"
  | "start"
  | "pause"
  | "unpause"
  | "die"
  | "destroy"
  | `health_status: ${NonNullable<ContainerState["health"]>}`;

/**
 * Replicas are chosen as for a service: a starting, paused or drained container never gets requests, and any other that is not
 * ready only while no replica is better.
 *
 * @param isReplaced for each of its groups of replicas, whether that has a better one
 */
export function stateOf(
  { places, reason, isChecked, metadata }: JoinedContainer,
  isReplaced: readonly boolean[],
): ContainerState {
  if (places.length === 0) return { status: "exited", visibility: "all" };
  if (reason === "paused") return { status: "paused", visibility: "all" };
  if (reason === "starting") {
    // Without a check, this lasts only until its host has inspected it.
    if (!isChecked) return { status: "created", visibility: "all" };
    return { status: "running", health: "starting", visibility: "all" };
  }
  if (reason === "drained" || isReplaced.includes(true)) {
    // A group without a better replica keeps its router, so that its requests reach no broader one.
    const isNeeded = reason === "drained" || reason === "unhealthy" || isReplaced.includes(false);
    return { status: "running", health: "unhealthy", visibility: isNeeded ? "all" : "none" };
  }
  const health = reason === "unhealthy" ? reason : metadata.details?.hasHealthCheck && "healthy";
  return { status: "running", ...(health && { health }), visibility: "default" };
}

/**
 * The events of a change. `start` and `die` say that a container has entered or left the default list, because many clients list
 * again only after those. New labels or addresses count as a start.
 */
export function actionsOf({ before, after }: ContainerChange): readonly EventAction[] {
  const [wasListed, isListed] = [before?.visibility === "default", after?.visibility === "default"];
  const [wasUp, isUp] = [isRunning(before), isRunning(after)];
  const isNew = !wasListed || !isSameJson(routingOf(before), routingOf(after));
  const health = isUp ? after?.health : undefined;
  const hadHealth = wasUp ? before?.health : undefined;
  // A container that is hidden behind its health can get new labels, too.
  const isHealthNews = health !== hadHealth ||
    (!isListed && !isSameJson(routingOf(before), routingOf(after)));
  const actions: (EventAction | false)[] = [
    before === null && "create",
    before?.status === "paused" && isUp && after?.status !== "paused" && "unpause",
    wasUp && before?.status !== "paused" && after?.status === "paused" && "pause",
    isListed && isNew && "start",
    health !== undefined && isHealthNews && `health_status: ${health}`,
    // A container without a check has no health to report when it recovers.
    health === undefined && hadHealth === "unhealthy" && isListed && !isNew && "start",
    ((wasListed && !isListed) || (wasUp && !isUp)) && "die",
    after === null && "destroy",
  ];
  return actions.filter((one) => one !== false);
}

/** Whether clients see it with a process, even a paused one. */
export function isRunning(container: ShownContainer | null): boolean {
  return container !== null && container.visibility !== "none" &&
    (container.status === "running" || container.status === "paused");
}

/** The details do not count: those of a new run can arrive after its start. */
function routingOf(container: ShownContainer | null): unknown {
  if (container === null) return null;
  const { details: _, ...metadata } = container.metadata;
  return [metadata, container.places.map(({ endpoint }) => endpoint.ip)];
}
