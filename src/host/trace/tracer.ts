import {
  type Cancel,
  type Clock,
  type Id,
  type Logger,
  messageOf,
  type Random,
  Slicer,
  truncate,
} from "../../base/mod.ts";
import type { Host } from "../../kernel/mod.ts";
import type { Trace, TraceRequest, TraceSight, TraceTask, TraceWatch } from "../../model/mod.ts";
import { Level } from "../../protocol/mod.ts";
import { traceTask } from "../../protocol/schema/trace.ts";
import { conductTrace, noSight, ProbePorts, TRACE_LIMITS } from "../../protocol/trace/mod.ts";
import type { FarPaths, HostAgent, RunFiles } from "../mod.ts";
import { Leftovers } from "./leftovers.ts";
import { worldOfHost } from "./own_world.ts";
import { findPlaces, openLocation } from "./places.ts";
import { TraceSession } from "./session.ts";
import { WatchedPlace } from "./watched_place.ts";

/** What {@linkcode Tracer} needs. */
export interface TracerOptions {
  readonly host: Host;
  readonly agent: Pick<HostAgent, "projection" | "targetOf" | "connected" | "level"> & {
    readonly record: { readonly nodeId: Id };
  };
  readonly farPaths: Pick<FarPaths, "list">;
  /** Whether Docker's own NAT is gone. */
  readonly lacksMasquerade?: () => boolean;
  readonly files: RunFiles;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/** A trace that this host takes part in. */
interface Running {
  session: TraceSession | null;
  /** The last step. The next one waits for it. */
  turn: Promise<unknown>;
  readonly cancelExpiry: Cancel;
}

/** Takes this host's steps in traces. */
export class Tracer {
  readonly #options: TracerOptions;
  readonly #leftovers: Leftovers;
  readonly #sourcePorts = new ProbePorts();
  readonly #running = new Map<Id, Running>();

  /** Deletes what a killed agent has left. */
  constructor(options: TracerOptions) {
    this.#options = options;
    this.#leftovers = new Leftovers(options.files);
    try {
      this.#leftovers.sweep(options.host);
    } catch (error) {
      options.logger.warn("Not all tables of an earlier trace could be deleted", {
        reason: messageOf(error),
      });
    }
  }

  /** Traces from a workload of this host, and asks no other host. */
  traceAlone(request: TraceRequest): Promise<Trace> {
    const { agent, host, random } = this.#options;
    const { nodeId } = agent.record;
    const unseen = `cannot be watched ${
      agent.connected ? "from a different host" : "without a leader"
    }`;
    return conductTrace(request, {
      world: worldOfHost(agent.projection(), { nodeId, hostname: host.hostname() }),
      random,
      sourcePorts: this.#sourcePorts,
      ask: (asked, task) => asked === nodeId ? this.#take(task) : Promise.resolve(noSight(unseen)),
    });
  }

  /** Takes a step that the leader has ordered. Never rejects. */
  obey(task: unknown): Promise<TraceSight> {
    const { data } = traceTask.safeParse(task);
    return data ? this.#take(data) : Promise.resolve(noSight("does not understand the request"));
  }

  /** Ends all traces. */
  async close(): Promise<void> {
    await Promise.all(
      [...this.#running.keys()].map((traceId) => this.#take({ traceId, step: "end" })),
    );
  }

  #take(task: TraceTask): Promise<TraceSight> {
    const { traceId, step } = task;
    if (step === "watch" && !this.#running.has(traceId)) {
      if (this.#running.size >= TRACE_LIMITS.atOnce) {
        return Promise.resolve(noSight(`is busy with ${TRACE_LIMITS.atOnce} other traces`));
      }
      const expire = () => void this.#take({ traceId, step: "end" });
      const cancelExpiry = this.#options.clock.schedule(TRACE_LIMITS.lifeMs, expire);
      this.#running.set(traceId, { session: null, turn: Promise.resolve(), cancelExpiry });
    }
    const running = this.#running.get(traceId);
    if (running === undefined) return Promise.resolve(noSight("has stopped watching"));
    const sight = running.turn.then(async () => {
      const sight = await this.#step(running, task).catch((error) =>
        noSight(truncate(messageOf(error), TRACE_LIMITS.characters - 1))
      );
      if (step === "end" || sight.problem !== null) await this.#end(traceId, running);
      return sight;
    });
    running.turn = sight;
    return sight;
  }

  async #step(running: Running, task: TraceTask): Promise<TraceSight> {
    if (task.step === "watch" && this.#running.get(task.traceId) === running) {
      running.session ??= await this.#begin(task.traceId, task.watch);
    }
    const { session } = running;
    if (session === null) return noSight("has stopped watching");
    if (task.step === "send") await session.send(task.sizes, task.waitMs);
    else if (task.step === "connect") await session.connect(task.waitMs);
    else if (task.step === "count" || task.step === "repeat") {
      await session.count(task.step, task.waitMs);
    } else if (task.step === "queue") session.watchQueue();
    const { agent, farPaths } = this.#options;
    const { source, target, peerId } = session.watch;
    const lacksMasquerade = task.step === "end" && agent.level >= Level.fleets && source !== null &&
      agent.targetOf(source.endpointId)?.kind === "handover" && this.#options.lacksMasquerade?.();
    const workload = target && agent.targetOf(target.endpointId);
    const path = farPaths.list()?.find(({ nodeId }) => nodeId === peerId);
    return {
      problem: null,
      ...await session.sight(
        task.step === "end" ? "last" : "interim",
        session.watch.detail && agent.projection()?.node.vtepAddress,
        {
          tellsOfClient: agent.level >= Level.spokes,
          tellsOfGuests: agent.level >= Level.workloads,
        },
      ),
      ...(lacksMasquerade && { lacksMasquerade }),
      openPorts: workload?.kind === "host" ? workload.openPorts : [],
      path: path ? { way: path.way, relayId: path.relayId, roundTripMs: path.roundTripMs } : null,
    };
  }

  async #begin(traceId: Id, watch: TraceWatch): Promise<TraceSession> {
    const { host, agent, clock } = this.#options;
    const places = await findPlaces(watch, agent.projection(), {
      host,
      slicer: new Slicer(clock),
      targetOf: (endpointId) => agent.targetOf(endpointId),
    });
    const watched: WatchedPlace[] = [];
    const session = new TraceSession(watch, watched, clock);
    try {
      for (const place of places) {
        const namespace = openLocation(host, place.location);
        const name = `agent_trace_${traceId.slice(0, 8)}_${place.place}`;
        if (namespace !== null) watched.push(new WatchedPlace(host, namespace, place, name));
        else if (place.place === "source" || place.place === "target") {
          throw new Error(`cannot find the namespace of the ${place.place}`);
        }
      }
    } catch (error) {
      await session.close();
      throw error;
    }
    await Promise.all(watched.map((place) => place.begin(this.#leftovers)));
    session.beginLookup(this.#options.random);
    return session;
  }

  async #end(traceId: Id, running: Running): Promise<void> {
    const { session } = running;
    running.session = null;
    running.cancelExpiry();
    await session?.close().catch((error) =>
      this.#options.logger.warn("Cannot delete a trace table", {
        reason: messageOf(error),
      })
    );
    if (this.#running.get(traceId) === running) this.#running.delete(traceId);
  }
}
