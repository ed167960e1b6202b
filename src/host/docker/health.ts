import { constants } from "node:os";
import { type Clock, RepeatingTask } from "../../base/mod.ts";
import type { WorkloadTrouble } from "../../model/mod.ts";
import type { DockerContainer, DockerEvent } from "./engine/objects.ts";
import { CONTAINER_PREFIX } from "./host.ts";
import type { ContainerView } from "./view.ts";

/** How long a container counts as stopping beyond its own timeout. It may ignore the signal of `docker kill`. */
const STOPPING_MS = 60_000;
const SIGNALS: ReadonlyMap<string, number> = new Map([...Object.entries(constants.signals), [
  "SIGRTMIN",
  34,
]]);

/** A container on one network, in one run. */
interface Followed {
  /** Its last inspection. Undefined: dockerd has not told yet. */
  container?: DockerContainer;
  state?: WorkloadTrouble | "ready";
  stoppingUntilMs?: number | undefined;
}

/** Derives from the view whether the containers on our networks are ready. */
export class DockerHealth {
  readonly #clock: Clock;
  readonly #view: ContainerView;
  readonly #onChange: () => void;
  readonly #updates: RepeatingTask;
  /** By the `container` of an attachment. */
  readonly #followed = new Map<string, Followed>();

  /** `onChange` follows each change of the view, and is never called within a call of this object. */
  constructor(clock: Clock, view: ContainerView, onChange: () => void) {
    this.#view = view;
    this.#clock = clock;
    this.#onChange = onChange;
    this.#updates = new RepeatingTask(clock, () => this.#update());
    view.watch({ onChange: () => this.#updates.later(0), onEvent: (event) => this.#hear(event) });
  }

  /** Follows those of these containers that are Docker's, and no others. */
  watch(containers: readonly string[]): void {
    const wanted = new Set(containers.filter((key) => key.startsWith(CONTAINER_PREFIX)));
    for (const key of this.#followed.keys()) if (!wanted.has(key)) this.#followed.delete(key);
    for (const key of wanted.difference(this.#followed)) {
      this.#followed.set(key, {});
      this.#updates.later(0);
    }
  }

  /** Undefined: dockerd has not told yet. While it is away, its last word holds. */
  stateOf(container: string): Followed["state"] {
    const one = this.#followed.get(container);
    if (one === undefined) return "ready";
    return one.stoppingUntilMs === undefined ? one.state : "stopping";
  }

  /** Ends its timers. */
  close(): void {
    this.#updates.close();
    this.#followed.clear();
  }

  #update(): void {
    for (const [key, one] of this.#followed) {
      const leftMs = (one.stoppingUntilMs ?? 0) - this.#clock.monotonicMs();
      if (leftMs > 0) this.#updates.later(leftMs);
      else one.stoppingUntilMs = undefined;
      const container = this.#view.withEndpoint(key.slice(CONTAINER_PREFIX.length));
      if (container === undefined || container === one.container) continue;
      one.container = container;
      one.state = stateAfter(one.state, container.State);
    }
    this.#onChange();
  }

  #hear({ Action, Actor: { ID, Attributes } }: DockerEvent): void {
    for (const one of Action === "kill" ? this.#followed.values() : []) {
      if (one.container?.Id !== ID) continue;
      const { StopSignal, StopTimeout } = one.container.Config;
      if (!isStopSignal(Number(Attributes?.signal), StopSignal)) continue;
      const timeoutMs = 1000 * Math.max(StopTimeout ?? 0, 0);
      one.stoppingUntilMs = this.#clock.monotonicMs() + timeoutMs + STOPPING_MS;
      void this.#updates.want();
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
  before: Followed["state"],
  { Paused, Health, StartedAt }: DockerContainer["State"],
): NonNullable<Followed["state"]> {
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
