/** The steps of a trace, in their order. */
import { type Id, newId, type Random } from "../../base/mod.ts";
import type {
  Trace,
  TracedEnd,
  TraceRequest,
  TraceSight,
  TraceTask,
  TraceWatch,
} from "../../model/mod.ts";
import { judgeTrace, passedBytesOf, progressOf } from "./judge.ts";
import { TRACE_LIMITS } from "./limits.ts";
import { crossesHosts, planTrace, type ProbeEnd, type TracePlan } from "./plan.ts";
import type { Sights } from "./way.ts";
import type { TraceWorld } from "./world.ts";

/** What {@linkcode conductTrace} needs. */
export interface TracePorts {
  /** What the caller may know. */
  readonly world: TraceWorld;
  /** Randomness. */
  readonly random: Random;
  /** Has a host take a step. Never rejects: the sight says why a host takes no part. */
  ask(nodeId: Id, task: TraceTask): Promise<TraceSight>;
}

/** How long to wait after each probe. The last is enough for a satellite, and for a path that has to be woken. */
const PROBE_WAITS_MS = [100, 300, 900];
/** The same after the packet of full size, and after those of all sizes. */
const SIZE_WAITS_MS = [150, 800];
/** The sizes that are tried if the full one is lost. */
const LESSER_BYTES = [
  ...[8000, 4000, 2000, 1500, 1450, 1430, 1410, 1390, 1370, 1350, 1330, 1300, 1280],
  ...[1250, 1230, 1200, 1150, 1100, 1000, 900, 800, 700, 576],
];
/** Above the ports that Linux gives to clients. */
const FIRST_SOURCE_PORT = 61_024;

/** Sends a probe, and says how far it and its answer came. */
export async function conductTrace(request: TraceRequest, ports: TracePorts): Promise<Trace> {
  const plan = planTrace(request, ports.world);
  if ("outcome" in plan) return plan;
  const hosts = new TracingHosts(plan, ports);
  await hosts.watch();
  const hasTriedSizes = await sendProbes(plan, hosts) && await trySizes(plan, hosts);
  await hosts.end();
  return judgeTrace(plan, { ...hosts.sights, hasTriedSizes });
}

/** Returns whether the probe has come through. */
async function sendProbes(plan: TracePlan, hosts: TracingHosts): Promise<boolean> {
  for (const waitMs of PROBE_WAITS_MS) {
    if (hosts.sights.sender.route === null) return false;
    await hosts.send([], waitMs);
    const progress = progressOf(plan, hosts.sights);
    if (progress !== "open") return progress === "through";
  }
  return false;
}

/** Returns whether they could be tried. */
async function trySizes(plan: TracePlan, hosts: TracingHosts): Promise<boolean> {
  const { receiver } = hosts.sights;
  // The other host keeps large datagrams from the server. A large SYN or ping reaches no program.
  const isKept = receiver.places.some((one) => one.place === "network" && one.blindness === null);
  if (!crossesHosts(plan) || (plan.service.protocol === "udp" && !isKept)) return false;
  for (const [round, waitMs] of SIZE_WAITS_MS.entries()) {
    // ICMP may have lowered it meanwhile.
    const mtuBytes = hosts.sights.sender.route?.mtuBytes ?? 0;
    if (passedBytesOf(plan, hosts.sights) >= mtuBytes) break;
    const lesser = round === 0 ? [] : LESSER_BYTES.filter((bytes) => bytes < mtuBytes);
    await hosts.send([mtuBytes, ...lesser], waitMs);
  }
  return true;
}

/** The one or two hosts of a trace, and what each has said last. */
class TracingHosts {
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

  async watch(): Promise<void> {
    const { network, from, to, service } = this.#plan;
    const { random } = this.#ports;
    const blocks = (0x10000 - FIRST_SOURCE_PORT) / TRACE_LIMITS.ports;
    const probe = {
      ...service,
      destination: `${to.address}`,
      firstPort: FIRST_SOURCE_PORT + random.below(blocks) * TRACE_LIMITS.ports,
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
      };
      return this.#ask(nodeId, { traceId: this.#traceId, step: "watch", watch });
    }));
  }

  async send(sizes: readonly number[], waitMs: number): Promise<void> {
    const traceId = this.#traceId;
    await this.#ask(this.#senderId, { traceId, step: "send", sizes, waitMs });
    if (this.#receiverId === this.#senderId) return;
    await this.#ask(this.#receiverId, { traceId, step: "look" });
  }

  async end(): Promise<void> {
    const task = { traceId: this.#traceId, step: "end" } as const;
    await Promise.all([...this.#sights.keys()].map((nodeId) => this.#ask(nodeId, task)));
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
