import { constants } from "node:os";
import { type Clock, RepeatingTask } from "../../base/mod.ts";
import type { WorkloadTrouble } from "../../model/mod.ts";
import type { ContainerView } from "./container_view.ts";
import { type ContainerEvent, type DockerContainer, dockerdRuns, engine } from "./engine/engine.ts";
import { CONTAINER_PREFIX } from "./host.ts";

/** How long to wait before dockerd is asked again: at first, and at most. */
const RETRY_MS = { first: 250, most: 8_000 };
/** How long a container counts as stopping beyond its own timeout. It may ignore the signal of `docker kill`. */
const STOPPING_MS = 60_000;
const EVENTS = ["start", "kill", "pause", "unpause", "health_status"];
const SIGNALS: ReadonlyMap<string, number> = new Map([...Object.entries(constants.signals), [
  "SIGRTMIN",
  34,
]]);

/** A container in one run. */
interface Followed {
  readonly id: string;
  readonly config: DockerContainer["Config"];
  readonly state: WorkloadTrouble | "ready";
}

/** Follows what dockerd says of the containers on our networks. It has a connection only while there are any. */
export class DockerHealth {
  readonly #clock: Clock;
  readonly #view: ContainerView;
  readonly #onChange: () => void;
  readonly #looks: RepeatingTask;
  /** By the `container` of an attachment. Null: dockerd has not listed it yet. */
  readonly #followed = new Map<string, Followed | null>();
  /** By the same key. */
  readonly #stoppingUntilMs = new Map<string, number>();
  /** Ids of the containers that have to be inspected. */
  readonly #due = new Set<string>();
  #events: AbortController | null = null;
  #retryMs = RETRY_MS.first;

  /** `onChange` is never called within a call of this object. */
  constructor(clock: Clock, view: ContainerView, onChange: () => void) {
    this.#view = view;
    this.#clock = clock;
    this.#onChange = onChange;
    this.#looks = new RepeatingTask(clock, () => this.#look().catch(() => this.#retry()));
  }

  /** Follows those of these containers that are Docker's, and no others. */
  watch(containers: readonly string[]): void {
    const wanted = new Set(containers.filter((key) => key.startsWith(CONTAINER_PREFIX)));
    for (const key of this.#followed.keys()) if (!wanted.has(key)) this.#followed.delete(key);
    for (const key of wanted.difference(this.#followed)) {
      this.#followed.set(key, null);
      this.#retryMs = RETRY_MS.first;
      this.#looks.later(0);
    }
    if (wanted.size === 0) this.#events?.abort();
  }

  /** Undefined: dockerd has not told yet. While it is away, its last word holds. */
  stateOf(container: string): Followed["state"] | undefined {
    if (!this.#followed.has(container)) return "ready";
    return this.#stoppingUntilMs.has(container) ? "stopping" : this.#followed.get(container)?.state;
  }

  /** Ends its timers. */
  close(): void {
    this.#looks.close();
    this.watch([]);
  }

  async #look(): Promise<void> {
    this.#forgetOldStops();
    if (this.#followed.size === 0) return;
    if (!dockerdRuns()) return this.#retry();
    if (this.#events === null) await this.#listen();
    const hasUnknown = (): boolean => this.#followed.values().some((one) => one === null);
    for (const container of hasUnknown() ? await this.#view.running() : []) {
      if (keysOf(container).some((key) => this.#followed.get(key) === null)) {
        this.#due.add(container.Id);
      }
    }
    await Promise.all([...this.#due].map((id) => this.#inspect(id)));
    if (hasUnknown()) this.#retry();
  }

  #retry(): void {
    this.#looks.later(this.#retryMs);
    this.#retryMs = Math.min(2 * this.#retryMs, RETRY_MS.most);
  }

  async #listen(): Promise<void> {
    const control = new AbortController();
    await engine.follow(EVENTS, control.signal, (event) => this.#hear(event), () => {
      this.#events = null;
      // A connection to a dockerd that is just stopping would have systemd start it again.
      if (this.#followed.size > 0) this.#looks.later(control.signal.aborted ? 0 : RETRY_MS.most);
    });
    this.#events = control;
    if (this.#followed.size === 0) control.abort();
    for (const one of this.#followed.values()) if (one !== null) this.#due.add(one.id);
  }

  #hear({ Action, Actor: { ID, Attributes } }: ContainerEvent): void {
    for (const [key, one] of this.#followed) {
      if (one?.id !== ID) continue;
      if (Action !== "kill") this.#due.add(ID);
      else if (isStopSignal(Number(Attributes?.signal), one.config.StopSignal)) {
        const timeoutMs = 1000 * Math.max(one.config.StopTimeout ?? 0, 0);
        this.#stoppingUntilMs.set(key, this.#clock.monotonicMs() + timeoutMs + STOPPING_MS);
        this.#onChange();
      }
    }
    void this.#looks.want();
  }

  async #inspect(id: string): Promise<void> {
    // An event that comes meanwhile makes it due again.
    this.#due.delete(id);
    const container = await this.#view.inspect(id).catch((error) => {
      this.#due.add(id);
      throw error;
    });
    if (container === null) return;
    for (const key of keysOf(container).filter((one) => this.#followed.has(one))) {
      const state = stateAfter(this.#followed.get(key)?.state, container.State);
      this.#followed.set(key, { id, config: container.Config, state });
    }
    this.#onChange();
  }

  #forgetOldStops(): void {
    for (const [key, untilMs] of this.#stoppingUntilMs) {
      const leftMs = this.#followed.has(key) ? untilMs - this.#clock.monotonicMs() : 0;
      if (leftMs > 0) this.#looks.later(leftMs);
      else if (this.#stoppingUntilMs.delete(key)) this.#onChange();
    }
  }
}

/** Whether a signal tells a container to stop. `stopSignal` is its own: `SIGQUIT`, `QUIT`, `3` or `SIGRTMIN+3`. */
export function isStopSignal(signal: number, stopSignal: string | null | undefined): boolean {
  const [name = "", offset = 0] = (stopSignal || "TERM").toUpperCase().replace(/^SIG/, "").split(
    "+",
  );
  const own = (SIGNALS.get(`SIG${name}`) ?? Number(name)) + Number(offset);
  return [own, constants.signals.SIGTERM, constants.signals.SIGKILL].includes(signal);
}

/**
 * A container that has never been healthy stays `starting`, so that no service falls back on it. A dockerd with `--live-restore`
 * calls each container `starting` again after its own start, until the next probe. That says nothing about the container.
 */
export function stateAfter(
  before: Followed["state"] | undefined,
  { Paused, Health, StartedAt }: DockerContainer["State"],
): Followed["state"] {
  if (Paused) return "paused";
  if (Health?.Status === "unhealthy") return before === "starting" ? "starting" : "unhealthy";
  if (Health?.Status !== "starting") return "ready";
  if (before === "ready" || before === "unhealthy") return before;
  // The log also has the probes of earlier runs.
  const last = Health.Log?.at(-1);
  return last?.ExitCode === 0 && Date.parse(last.Start) >= Date.parse(StartedAt ?? "")
    ? "ready"
    : "starting";
}

function keysOf(
  { NetworkSettings }: {
    readonly NetworkSettings?:
      | Pick<DockerContainer["NetworkSettings"], "Networks">
      | null
      | undefined;
  },
): readonly string[] {
  return Object.values(NetworkSettings?.Networks ?? {}).map(({ EndpointID }) =>
    CONTAINER_PREFIX + EndpointID
  );
}
