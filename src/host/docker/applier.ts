/**
 * Applies the plan's actions. No other module starts, connects or disconnects a container, or deletes a network.
 *
 * Actions run in lanes, one at a time in each. After each action, the view reads its result, and a new plan has the next step. An
 * action that the plan still has after an attempt is repeated with a backoff. Before a step that Docker would not show as the
 * agent's after a crash, the intent is noted in the record.
 */
import { type Clock, type Logger, messageOf, present } from "../../base/mod.ts";
import { HostError } from "../mod.ts";
import { REFUSALS } from "./driver/refusals.ts";
import type { SubnetMatches } from "./driver/subnet_matches.ts";
import { type engine } from "./engine/engine.ts";
import { endpointsOf, isRunning, nameOf, settingsOf } from "./engine/objects.ts";
import { type DockerHost, DRIVER, hasCode } from "./host.ts";
import { findMember } from "./members.ts";
import { hasNames } from "./names/identity.ts";
import { faultOfFailure, type PlanFault } from "./plan/faults.ts";
import type { ContainerAction, DockerAction } from "./plan/scene.ts";
import type { ContainerRecord } from "./record/record.ts";
import type { ContainerView } from "./view.ts";

/** How long an action waits after its first attempt, and at most. A taken name is tried more often, because clients wait for it. */
const BACKOFF_MS = { first: 500, most: 30_000, rename: 3_000 };
/** How long an attachment or a kept place must be without a container. Each start and each update passes through that state. */
const ORPHAN_MS = 1_500;
/** The same for an attachment that has not joined yet. dockerd repeats a call for at most 30 s. */
const UNJOINED_MS = 60_000;
/** The longest expected gap between two containers that a user starts one after the other. */
const USER_STARTS_MS = 3_000;

/** The calls of the Engine API that change something. */
type Dockerd = Pick<
  typeof engine,
  "createNetwork" | "deleteNetwork" | "connect" | "disconnect" | "start" | "network" | "networks"
>;

/** What an {@linkcode Applier} works with. */
export interface ApplierOptions {
  readonly dockerd: Dockerd;
  readonly host: DockerHost;
  readonly view: ContainerView;
  readonly record: ContainerRecord;
  readonly matches: Pick<SubnetMatches, "inherit" | "isRefused">;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Asks for a new plan after this delay. */
  readonly replan: (delayMs: number) => void;
}

/** An action that the plan has, and how it has fared. */
interface Progress {
  dueAtMs: number;
  attempts: number;
  fault: PlanFault | null;
}

/** The one place that changes Docker. */
export class Applier {
  readonly #options: ApplierOptions;
  /** By the key of the action. */
  readonly #progress = new Map<string, Progress>();
  readonly #lanes = new Map<
    string,
    { readonly action: DockerAction; readonly done: Promise<void> }
  >();
  /** Until when a user may still be starting containers, by the monotonic clock. */
  #userStartsUntilMs = -Infinity;

  constructor(options: ApplierOptions) {
    this.#options = options;
  }

  /** The faults of the actions whose last attempt has failed. */
  faults(): readonly PlanFault[] {
    return [...this.#progress.values()].flatMap(({ fault }) => fault ?? []);
  }

  /** Whether the agent itself is deleting this Docker network. */
  isDeleting(dockerId: string): boolean {
    const { action } = this.#lanes.get("networks") ?? {};
    return action?.kind === "delete-network" && action.dockerId === dockerId;
  }

  /** The running actions that a user's next Docker command may depend on. */
  pendingSetup(): readonly Promise<void>[] {
    return [...this.#lanes].flatMap(([lane, { action, done }]) =>
      lane !== "joins" && "network" in action ? [done] : []
    );
  }

  /** Ends the backoffs, because something has changed that may have caused the failures. */
  retryNow(): void {
    for (const progress of this.#progress.values()) if (progress.attempts > 0) progress.dueAtMs = 0;
  }

  /**
   * The driver has served or refused a container. A user who was told to start containers one at a time may be doing so, and a
   * simultaneous start by the agent would make both fail again.
   */
  noteDriverCall(): void {
    if (this.#lanes.has("joins")) return;
    this.#userStartsUntilMs = this.#options.clock.monotonicMs() + USER_STARTS_MS;
  }

  /** Begins those of a plan's actions that are due, and whose lanes are free. */
  apply(actions: readonly DockerAction[]): void {
    const { clock, view, replan } = this.#options;
    const nowMs = clock.monotonicMs();
    const keys = new Set(actions.map(keyOf));
    for (const key of this.#progress.keys()) if (!keys.has(key)) this.#progress.delete(key);
    for (const action of actions) {
      const fresh = { dueAtMs: nowMs + delayOf(action), attempts: 0, fault: null };
      const progress = this.#progress.getOrInsert(keyOf(action), fresh);
      const lane = laneOf(action);
      const dueAtMs = Math.max(
        progress.dueAtMs,
        mustStartAlone(action) ? this.#userStartsUntilMs : 0,
      );
      if (dueAtMs > nowMs) replan(dueAtMs - nowMs);
      else if (this.#lanes.has(lane)) continue;
      else if (!("container" in action) || view.isCurrent(action.container.Id)) {
        const done = this.#attempt(action, progress).then(() => {
          this.#lanes.delete(lane);
          replan(0);
        });
        this.#lanes.set(lane, { action, done });
      }
    }
  }

  async #attempt(action: DockerAction, progress: Progress): Promise<void> {
    const { clock, view, logger } = this.#options;
    const facts = {
      action: action.kind,
      ..."container" in action && { container: nameOf(action.container) },
      ..."network" in action && { network: action.network },
    };
    try {
      await this.#perform(action);
      progress.fault = null;
      if ("container" in action) logger.info("Repaired a Docker container", facts);
    } catch (error) {
      progress.fault = faultOfFailure(action, error);
      const level = progress.attempts === 0 && "container" in action ? "warn" : "debug";
      logger[level]("Cannot apply a change in Docker", { ...facts, reason: messageOf(error) });
    }
    if ("container" in action) view.inspect(action.container.Id);
    else if ("network" in action) await view.listNetworks().catch(() => {});
    const mostMs = action.kind === "rename" ? BACKOFF_MS.rename : BACKOFF_MS.most;
    progress.dueAtMs = clock.monotonicMs() +
      Math.min(BACKOFF_MS.first * 2 ** progress.attempts++, mostMs);
  }

  async #perform(action: DockerAction): Promise<unknown> {
    const { dockerd, host, record, matches } = this.#options;
    switch (action.kind) {
      case "create-network": {
        const { Id } = await dockerd.createNetwork(action.network, action.settings);
        return action.accepts && matches.inherit(Id, action.accepts);
      }
      case "delete-network":
        if (!matches.isRefused(action.dockerId)) record.keepNetwork(action.dockerId);
        return await dockerd.deleteNetwork(action.dockerId);
      case "connect":
        // For a stopped container, this replaces the settings for the network of that name.
        return await dockerd.connect(action.network, action.container.Id, action.settings);
      case "disconnect":
      case "forget":
        return await this.#disconnect(action);
      case "start":
        return await dockerd.start(action.container.Id);
      case "restore-ports":
        return await host.restorePorts(action.container.NetworkSettings.SandboxKey ?? "");
      case "rename":
        return await this.#rename(action);
      case "release":
        return await this.#release(action);
      case "end-places":
        // The line may be dead although the host has not noticed. Then a successor needs the place.
        await host.joinableNetworks();
        return this.#progress.has(keyOf(action)) && host.endPlacesOf(action.names);
    }
  }

  async #disconnect(action: ContainerAction & { kind: "disconnect" | "forget" }): Promise<void> {
    const { dockerd, record } = this.#options;
    const { container, network } = action;
    const [, endpoint] = endpointsOf(container).find(([key]) => key === network) ?? [];
    const noted = { ...endpoint && { settings: settingsOf(endpoint) } };
    record.update(container.Id, (entry) => ({
      ...entry,
      networks: entry.networks.map((one) =>
        one.name !== network ? one : {
          ...one,
          reconnection: { settings: {}, ...noted, ...one.reconnection, isDisconnected: true },
        }
      ),
    }));
    if (endpoint) await dockerd.disconnect(network, container.Id);
    if (action.kind === "forget") {
      record.update(container.Id, (entry) => (
        { ...entry, networks: entry.networks.filter(({ name }) => name !== network) }
      ));
    }
  }

  /** Gives the endpoint those of the names that are free. @throws the first refusal */
  async #rename(action: DockerAction & { kind: "rename" }): Promise<void> {
    const { attachment, names } = action;
    const { endpointId } = present(attachment.interfaces[0], "The interface of an attachment");
    try {
      await this.#options.host.rename(endpointId, names);
    } catch (error) {
      if (!hasCode(error, "name-taken") || !("field" in error)) throw error;
      const name = error.field === "/name" ? null : names.name;
      const aliases = names.aliases.filter((_, index) => error.field !== `/aliases/${index}`);
      const hasFewer = name !== names.name || aliases.length < names.aliases.length;
      const rest = { ...names, name, aliases };
      if (hasFewer && !hasNames(attachment, rest)) await this.#rename({ ...action, names: rest });
      throw error;
    }
  }

  /** The view does not show the endpoints of a container that is still starting. dockerd's networks do. */
  async #release({ attachment }: DockerAction & { kind: "release" }): Promise<void> {
    const { dockerd, host, view } = this.#options;
    const member = await findMember(dockerd, await view.listNetworks(), attachment);
    if (member === undefined) {
      await host.detach(attachment.id);
      this.retryNow();
    } else if (!member.containerId.startsWith("ep-")) view.inspect(member.containerId);
    else {
      throw new HostError(
        "in-use",
        `Docker keeps an endpoint of ${member.name} on ${member.network} without a container. ` +
          `Run \`docker network disconnect -f ${member.network} ${member.name}\``,
      );
    }
  }
}

/** Deletes all networks of the driver, and disconnects their containers first. Resolves with the names of those. */
export async function deleteAllNetworks(dockerd: Dockerd): Promise<readonly string[]> {
  const disconnected = new Set<string>();
  for (const { Id, Driver } of await dockerd.networks()) {
    if (Driver !== DRIVER) continue;
    const containers = (await dockerd.network(Id))?.Containers ?? {};
    for (const { Name } of Object.values(containers)) {
      await dockerd.disconnect(Id, Name);
      disconnected.add(Name);
    }
    await dockerd.deleteNetwork(Id);
  }
  return [...disconnected].sort();
}

function keyOf(action: DockerAction): string {
  return JSON.stringify([
    action.kind,
    "container" in action && action.container.Id,
    "network" in action && action.network,
    "attachment" in action && [action.attachment.id, action.attachment.netns],
    "names" in action && action.names,
  ]);
}

/** Containers join one after the other, so that the driver can tell them apart before Docker 29. */
function laneOf(action: DockerAction): string {
  if ("attachment" in action) return action.attachment.id;
  if (!("container" in action)) return "network" in action ? "networks" : "places";
  const joins = action.kind === "start" ||
    (action.kind === "connect" && isRunning(action.container));
  return joins ? "joins" : action.container.Id;
}

function mustStartAlone(action: DockerAction): boolean {
  return action.kind === "start" && action.container.State.Error.includes(REFUSALS.unnamed);
}

function delayOf(action: DockerAction): number {
  if (action.kind === "release") return action.attachment.netns === null ? UNJOINED_MS : ORPHAN_MS;
  return action.kind === "end-places" ? ORPHAN_MS : 0;
}
