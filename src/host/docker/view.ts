/**
 * The one copy of dockerd's networks and containers. Names, health, shared labels and the plan all read it, and none of them asks dockerd.
 *
 * - dockerd's events keep it current. Everything is read again when that stream reconnects.
 * - dockerd sends no event when a start fails, or when the networks of a stopped container change. But it then saves the
 *   container's configuration, so the view also watches the directories of stopped containers.
 * - A slow audit compares dockerd's two lists with the copy, in case both have missed something.
 */
import { dirname } from "node:path";
import { type Cancel, type Clock, isSameJson, RepeatingTask } from "../../base/mod.ts";
import type { DirectoryWatch, Watcher } from "../../lib/sys/mod.ts";
import { DataRoot } from "./engine/data_root.ts";
import { dockerdRuns, engine, PID_FILE } from "./engine/engine.ts";
import {
  type DockerContainer,
  type DockerEvent,
  type DockerNetwork,
  endpointsOf,
  isRunning,
  type ListedContainer,
  nameOf,
} from "./engine/objects.ts";

/** How often to run the audit, which takes two requests. */
const AUDIT_MS = 120_000;
/** How long to wait before the next attempt to reach dockerd. */
const RECONNECT_MS = 2_000;
/** How long dockerd gets to write its PID file, after a file has appeared in that directory. */
const PID_FILE_MS = 50;
/** How long an inspection waits if no event has asked for it. A start usually follows, and needs one anyway. */
const DEFERRED_MS = 100;
/** Maximum number of inspections at a time. dockerd does not answer about a container while that container starts. */
const MAX_INSPECTIONS = 32;

const EVENTS = [
  ...["create", "start", "die", "destroy", "rename", "update", "connect", "disconnect"],
  ...["kill", "pause", "unpause", "health_status"],
];

/** What a {@linkcode ContainerView} reports. */
export interface ViewListener {
  /** A container or a network has changed, or the connection to dockerd. */
  onChange?(): void;
  /** dockerd has listed its networks. */
  onNetworks?(networks: readonly DockerNetwork[]): void;
  /** A container was created. This is how it was before any start could change it. */
  onCreated?(container: ListedContainer): void;
  /** Each event of a container, before its inspection. */
  onEvent?(event: DockerEvent): void;
}

/** What a {@linkcode ContainerView} works with. Only tests replace dockerd. */
export interface ViewOptions {
  readonly clock: Clock;
  readonly watcher: Pick<Watcher, "watchDirectories">;
  readonly dockerd?: Pick<typeof engine, "follow" | "networks" | "all" | "container"> & {
    runs(): boolean;
    findDataRoot(): Promise<string | null>;
  };
}

/** What dockerd has last said. While dockerd is away, that stays. */
export class ContainerView {
  /** All of Docker's networks, without their containers. */
  networks: readonly DockerNetwork[] = [];
  /** Whether the view follows dockerd. */
  isLive = false;
  /** Why the last attempt to follow a running dockerd has failed. */
  failure: unknown = null;
  readonly #watcher: ViewOptions["watcher"];
  readonly #dockerd: NonNullable<ViewOptions["dockerd"]>;
  readonly #listeners = new Set<ViewListener>();
  readonly #containers = new Map<string, DockerContainer>();
  readonly #byEndpoint = new Map<string, DockerContainer>();
  /** IDs of the containers that were not inspected since they were created, or since the stream has connected. */
  readonly #unread = new Set<string>();
  /** IDs of the containers whose inspections wait for the timer, wait for their turn, and are under way. */
  readonly #deferred = new Set<string>();
  readonly #due = new Set<string>();
  readonly #inspecting = new Set<string>();
  readonly #tasks: Readonly<Record<"read" | "networks" | "deferred", RepeatingTask>>;
  #idle: PromiseWithResolvers<void> | null = null;
  #networksFailure: unknown = null;
  #isOpen = false;
  #stream: AbortController | null = null;
  #dataRoot: string | null = null;
  #directories: DirectoryWatch | null = null;

  /** Asks dockerd nothing until it is opened. */
  constructor({ clock, watcher, dockerd }: ViewOptions) {
    const dataRoot = new DataRoot();
    this.#watcher = watcher;
    this.#dockerd = dockerd ??
      { ...engine, runs: dockerdRuns, findDataRoot: () => dataRoot.find() };
    this.#tasks = {
      read: new RepeatingTask(clock, () => this.#read().catch((error) => this.#fail(error))),
      networks: new RepeatingTask(clock, () => this.#readNetworks()),
      deferred: new RepeatingTask(clock, () => {
        for (const id of this.#deferred) this.inspect(id);
      }),
    };
  }

  /** Whether the view has every container that dockerd has. */
  get isComplete(): boolean {
    return this.isLive && this.#unread.size === 0;
  }

  /** All containers, including the stopped ones. */
  known(): IteratorObject<DockerContainer> {
    return this.#containers.values();
  }

  /** Whether dockerd has this container, even if it was not inspected yet. */
  has(id: string): boolean {
    return this.#containers.has(id) || this.#unread.has(id);
  }

  /** Whether no change of this container is waiting to be read. */
  isCurrent(id: string): boolean {
    return !this.#deferred.has(id) && !this.#due.has(id) && !this.#inspecting.has(id);
  }

  /** The running container that has the endpoint with this Docker ID. */
  withEndpoint(endpointId: string): DockerContainer | undefined {
    return this.#byEndpoint.get(endpointId);
  }

  watch(listener: ViewListener): Cancel {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Follows dockerd from now on. Resolves after an attempt to connect, unless the view is connected already. */
  async open(): Promise<void> {
    this.#isOpen = true;
    if (!this.isLive) await this.#tasks.read.want();
  }

  /** Stops following dockerd. The view can be opened again. */
  close(): void {
    this.#isOpen = false;
    this.#disconnect();
    this.#directories?.close();
    this.#directories = null;
  }

  /** Asks dockerd for its networks now. Callers share a request that has not begun yet. */
  async listNetworks(): Promise<readonly DockerNetwork[]> {
    await this.#tasks.networks.want();
    if (this.#networksFailure !== null) throw this.#networksFailure;
    return this.networks;
  }

  /** Reads a container again. If it is starting, dockerd answers as soon as that has succeeded or failed. */
  inspect(id: string): void {
    this.#deferred.delete(id);
    if (this.#stream === null) return;
    if (!this.#containers.has(id)) this.#unread.add(id);
    this.#due.add(id);
    this.#inspectDue();
  }

  /** Resolves when no inspection is due or under way. That takes as long as the slowest start. */
  idle(): Promise<void> {
    if (this.#due.size + this.#inspecting.size === 0) return Promise.resolve();
    return (this.#idle ??= Promise.withResolvers()).promise;
  }

  async #read(): Promise<void> {
    if (!this.#isOpen) return;
    if (!this.#dockerd.runs()) {
      // If a client's request has started dockerd, that request may need a network which Docker does not have yet.
      this.#watchOnce(dirname(PID_FILE), () => this.#tasks.read.later(PID_FILE_MS));
      return this.#fail(null);
    }
    const isFirst = this.#stream === null;
    if (isFirst) await this.#listen();
    const stream = this.#stream;
    const removed = new Set([...this.#containers.keys(), ...this.#unread]);
    const [, listed] = await Promise.all([this.listNetworks(), this.#dockerd.all()]);
    if (stream === null || stream !== this.#stream) return;
    for (const one of listed) {
      removed.delete(one.Id);
      if (isFirst) this.#unread.add(one.Id);
      if (isFirst || !isListedAs(this.#containers.get(one.Id), one)) this.inspect(one.Id);
    }
    for (const id of removed) this.#put(id, null);
    this.isLive = true;
    this.failure = null;
    this.#tasks.read.later(AUDIT_MS);
    this.#changed();
  }

  async #listen(): Promise<void> {
    const stream = this.#stream = new AbortController();
    const onEnd = (): void => void (stream === this.#stream && this.#fail(null));
    await this.#dockerd.follow(EVENTS, stream.signal, (event) => this.#hear(event), onEnd);
    this.#dataRoot = await this.#dockerd.findDataRoot().catch(() => null);
  }

  #fail(error: unknown): void {
    const hasChanged = this.isLive || error !== this.failure;
    this.failure = error;
    this.#disconnect();
    if (this.#isOpen) this.#tasks.read.later(RECONNECT_MS);
    if (hasChanged) this.#changed();
  }

  #disconnect(): void {
    const stream = this.#stream;
    this.#stream = null;
    this.isLive = false;
    stream?.abort();
    this.#deferred.clear();
    this.#due.clear();
  }

  async #readNetworks(): Promise<void> {
    try {
      const networks = (await this.#dockerd.networks()).toSorted((a, b) => a.Id < b.Id ? -1 : 1);
      const hasChanged = !isSameJson(networks, this.networks);
      this.networks = networks;
      this.#networksFailure = null;
      for (const listener of this.#listeners) listener.onNetworks?.(networks);
      if (hasChanged) this.#changed();
    } catch (error) {
      this.#networksFailure = error;
      if (this.isLive) this.#fail(error);
    }
  }

  #hear(event: DockerEvent): void {
    const { Type, Action, Actor: { ID, Attributes } } = event;
    if (Type === "network") {
      const id = Attributes?.container;
      const known = this.#containers.get(id ?? "");
      if (id === undefined) void this.#tasks.networks.want();
      // A start connects each network in turn. Its own event follows, unless it fails.
      else if (this.#due.has(id) || this.#inspecting.has(id) || (known && isRunning(known))) {
        this.inspect(id);
      } else this.#defer(id);
      return;
    }
    for (const listener of this.#listeners) listener.onEvent?.(event);
    if (Action === "create") this.#readCreated(ID);
    else if (Action === "destroy" && !this.#inspecting.has(ID)) this.#put(ID, null);
    else if (Action !== "kill") this.inspect(ID);
  }

  /** Unlike an inspection, the list does not wait for the first start, which can drop a network if it fails. */
  #readCreated(id: string): void {
    this.#unread.add(id);
    this.#defer(id);
    this.#dockerd.all({ id: [id] }).then(([created]) => {
      if (created) { for (const listener of this.#listeners) listener.onCreated?.(created); }
    }, () => {});
  }

  #defer(id: string): void {
    if (this.#stream === null || !this.has(id)) return;
    this.#deferred.add(id);
    this.#tasks.deferred.later(DEFERRED_MS);
  }

  #inspectDue(): void {
    for (const id of this.#due) {
      if (this.#stream === null || this.#inspecting.size >= MAX_INSPECTIONS) break;
      if (!this.#inspecting.has(id)) void this.#inspectNow(id, this.#stream.signal);
    }
    if (this.#due.size + this.#inspecting.size > 0) return;
    this.#idle?.resolve();
    this.#idle = null;
  }

  async #inspectNow(id: string, signal: AbortSignal): Promise<void> {
    this.#due.delete(id);
    this.#inspecting.add(id);
    try {
      this.#watchIfStopped(id);
      this.#put(id, await this.#dockerd.container(id, signal));
      this.#watchIfStopped(id);
    } catch (error) {
      if (!signal.aborted) this.#fail(error);
    }
    this.#inspecting.delete(id);
    this.#inspectDue();
  }

  #watchIfStopped(id: string): void {
    const isStopped = (known = this.#containers.get(id)): boolean =>
      known ? !isRunning(known) : this.#unread.has(id);
    if (this.#dataRoot === null || this.#stream === null || !isStopped()) return;
    this.#watchOnce(`${this.#dataRoot}/containers/${id}`, () => isStopped() && this.#defer(id));
  }

  #watchOnce(directory: string, onChange: () => void): void {
    try {
      this.#directories ??= this.#watcher.watchDirectories(() => {});
      this.#directories.addOnce(directory, onChange);
    } catch {
      // The directory is gone, or other programs have used up inotify. The timers remain.
    }
  }

  #put(id: string, container: DockerContainer | null): void {
    const before = this.#containers.get(id);
    for (const [, { EndpointID }] of endpointsOf(before)) this.#byEndpoint.delete(EndpointID);
    this.#unread.delete(id);
    if (container === null) {
      for (const all of [this.#containers, this.#deferred, this.#due]) all.delete(id);
    } else {
      this.#containers.set(id, container);
      for (const [, { EndpointID }] of isRunning(container) ? endpointsOf(container) : []) {
        if (EndpointID !== "") this.#byEndpoint.set(EndpointID, container);
      }
    }
    this.#changed();
  }

  #changed(): void {
    for (const listener of this.#listeners) listener.onChange?.();
  }
}

/** Whether dockerd's list agrees with the last inspection. */
function isListedAs(known: DockerContainer | undefined, listed: ListedContainer): boolean {
  const networksOf = (one: DockerContainer | ListedContainer): string =>
    endpointsOf(one).map(([name, { EndpointID }]) => `${name} ${EndpointID}`).sort().join();
  return known !== undefined && known.State.Status === listed.State &&
    nameOf(known) === nameOf(listed) && networksOf(known) === networksOf(listed);
}
