import { type Id, newId, type Random } from "../../base/mod.ts";
import type { CountRound, TracedEnd, TraceSight, TraceTask, TraceWatch } from "../../model/mod.ts";
import type { ProbeEnd, TracePlan } from "./plan.ts";
import { ProbePorts } from "./probe_ports.ts";
import type { Sights } from "./way.ts";
import type { TraceWorld } from "./world.ts";

/** What a trace needs. */
export interface TracePorts {
  /** What the caller may know. */
  readonly world: TraceWorld;
  /** Randomness. */
  readonly random: Random;
  /** Absent: the ports are drawn at random. */
  readonly sourcePorts?: ProbePorts;
  /** Has a host take a step. Never rejects: the sight says why a host takes no part. */
  ask(nodeId: Id, task: TraceTask): Promise<TraceSight>;
}

/** The one or two hosts of a trace, and what each has said last. */
export class TracingHosts {
  /** The counts that were sent. */
  readonly rounds = new Set<CountRound>();
  readonly #plan: TracePlan;
  readonly #ports: TracePorts;
  readonly #traceId: Id;
  readonly #senderId: Id;
  readonly #receiverId: Id;
  readonly #sights = new Map<Id, TraceSight>();

  constructor(plan: TracePlan, ports: TracePorts) {
    this.#plan = plan;
    this.#ports = ports;
    this.#traceId = newId(ports.random);
    this.#senderId = plan.from.endpoint.nodeId;
    this.#receiverId = plan.to.endpoint?.nodeId ?? this.#senderId;
  }

  get sights(): Sights {
    const [sender, receiver] = [this.#senderId, this.#receiverId].map((id) => this.#sights.get(id));
    if (sender === undefined || receiver === undefined) throw new TypeError("No host watches yet");
    return { sender, receiver };
  }

  /** The source resolves `name` meanwhile. */
  async watch(name: string | null, options: { readonly sendsNoQuery?: true } = {}): Promise<void> {
    const { network, from, to, service } = this.#plan;
    const { random, sourcePorts = new ProbePorts() } = this.#ports;
    const probe = {
      ...service,
      destination: `${to.address}`,
      firstPort: sourcePorts.take(random),
      tag: random.below(0x10000),
    };
    const ids = [...new Set([this.#senderId, this.#receiverId])];
    await Promise.all(ids.map((nodeId) => {
      const watch: TraceWatch = {
        probe,
        networkId: network.id,
        source: tracedEndOf(from, nodeId),
        target: tracedEndOf(to, nodeId),
        peerId: ids.find((id) => id !== nodeId) ?? null,
        detail: { name, ...options },
      };
      return this.#ask(nodeId, { traceId: this.#traceId, step: "watch", watch });
    }));
  }

  send(sizes: readonly number[], waitMs: number): Promise<void> {
    return this.#sendAndLook({ traceId: this.#traceId, step: "send", sizes, waitMs });
  }

  /** Only for a source whose sight has details. */
  begin(step: "connect" | CountRound, waitMs: number): Promise<void> {
    if (step !== "connect") this.rounds.add(step);
    return this.#sendAndLook({ traceId: this.#traceId, step, waitMs });
  }

  /** What waits at the target's socket; null: that cannot be read. */
  async readQueue(): Promise<number | null> {
    if (this.sights.receiver.detail === undefined) return null;
    await this.#ask(this.#receiverId, { traceId: this.#traceId, step: "queue" });
    return this.sights.receiver.detail?.queued ?? null;
  }

  async end(): Promise<void> {
    const task = { traceId: this.#traceId, step: "end" } as const;
    await Promise.all([...this.#sights.keys()].map((nodeId) => this.#ask(nodeId, task)));
  }

  async #sendAndLook(task: TraceTask): Promise<void> {
    await this.#ask(this.#senderId, task);
    if (this.#receiverId === this.#senderId) return;
    await this.#ask(this.#receiverId, { traceId: this.#traceId, step: "look" });
  }

  /** A host that has dropped out is not waited for again. It ends its watch by itself. */
  async #ask(nodeId: Id, task: TraceTask): Promise<void> {
    if ((this.#sights.get(nodeId)?.problem ?? null) !== null) return;
    this.#sights.set(nodeId, await this.#ports.ask(nodeId, task));
  }
}

function tracedEndOf({ kind, endpoint, address }: ProbeEnd, nodeId: Id): TracedEnd | null {
  if (endpoint?.nodeId !== nodeId) return null;
  return { endpointId: endpoint.id, ...(kind === "pod" && { podAddress: `${address}` }) };
}
