/**
 * The steps of a trace, for each address of its target:
 *
 * 1. The hosts watch. For the first address, the source resolves the name.
 * 2. The probe is sent until it comes through, or is stopped twice.
 * 3. Larger packets try the size.
 * 4. Probes from many ports count the loss. After a loss, a second round shows where it is.
 * 5. The source connects. This comes last, because a server such as `nc -l` ends after one connection.
 * 6. Pings try the size of the way back, if the rules allow them. The answers to other probes are small.
 */
import { present } from "../../base/mod.ts";
import type { CountRound, Trace, TraceRequest } from "../../model/mod.ts";
import { HOST_NAMES } from "../mod.ts";
import { isRefusal, joinAddresses, type TracedAddress } from "./addresses.ts";
import { connectionsToName, traceIngress, traceName } from "./border.ts";
import { isAnswered, progressOf } from "./cause.ts";
import { hasEnded, isConnected } from "./connection.ts";
import { judgeCount, passedIn } from "./count.ts";
import { traceDevice } from "./devices/device_trace.ts";
import { findEnds } from "./ends.ts";
import { warn } from "./finding.ts";
import { withSourceGuest, withTargetGuest } from "./guests.ts";
import { isEchoed, judgeSize, judgeTrace, passedBytesOf } from "./judge.ts";
import { TRACE_LIMITS } from "./limits.ts";
import { crossesHosts, planTrace, type TracePlan } from "./plan.ts";
import { followRecord } from "./records/follow_record.ts";
import { judgeRules, type RuledConnection } from "./rules.ts";
import { type TracePorts, TracingHosts } from "./tracing_hosts.ts";
import { legsOf, type Observations, type Sights, whyUntried } from "./way.ts";

/** How long to wait after each probe. The last is enough for a satellite, and for a path that has to be woken. */
const PROBE_WAITS_MS = [100, 300, 900] as const;
/** The same after the packet of full size, and after those of all sizes. */
const SIZE_WAITS_MS = [150, 800];
/** The sizes that are tried if the full one is lost. */
const LESSER_BYTES = [
  ...[8000, 4000, 2000, 1500, 1450, 1430, 1410, 1390, 1370, 1350, 1330, 1300, 1280],
  ...[1250, 1230, 1200, 1150, 1100, 1000, 900, 800, 700, 576],
];
/** How often the full size is sent among those, so that chance does not lose it each time. */
const FULL_REPEATS = 7;
/** How long to wait for a count, in parts. The last one is only for a path from which nothing has come yet. */
const COUNT_WAITS_MS = [40, 260, 900];
/** The same for the connection. TCP repeats a lost SYN after 1 s. The last one is only for a connection that has just advanced. */
const CONNECT_WAITS_MS = [100, 300, 1_000, 900];
/** Maximum number of addresses that are traced at a time. A host of 0.3.0 takes part in no more. */
const ADDRESSES_AT_ONCE = 4;

/** Does what a client of the source would, and says how far its packets and their answers came. */
export async function conductTrace(request: TraceRequest, ports: TracePorts): Promise<Trace> {
  const ofDevice = await traceDevice(request, ports.world);
  if (ofDevice !== null) return ofDevice;
  const sources = findEnds(request.from, ports.world);
  const followed = "cause" in sources ? null : followRecord(request, sources, ports.world);
  if (followed === null) return await traceTarget(request, ports);
  const trace = await traceTarget({ ...request, to: followed.to }, ports);
  return { ...trace, steps: [followed.step, ...trace.steps] };
}

async function traceTarget(request: TraceRequest, ports: TracePorts): Promise<Trace> {
  const toName = connectionsToName(request, ports.world);
  const local = toName[0] && await resolveLocally(toName[0], ports);
  if (local !== undefined) {
    const trace = await conductTrace({ ...request, to: local }, ports);
    const text =
      `${request.to} resolves to ${local} for ${request.from} without an external query, ` +
      "so no rule for the name applies";
    return { ...trace, steps: [warn("lookup", text), ...trace.steps] };
  }
  const plan = traceIngress(request, ports.world) ?? traceName(toName) ??
    planTrace(request, ports.world);
  if ("outcome" in plan) return plan;
  const traced: TracedAddress[] = [];
  for (const batch of batchesOf([plan, ...plan.others])) {
    if (batch.some((one) => isMoot(one, traced))) continue;
    traced.push(
      ...await Promise.all(
        batch.map((one) => traceAddress(one, plan, ports)),
      ),
    );
    // Each further silence would take as long, and most likely has the same cause.
    if (traced.every((one) => one.trace.outcome !== "reached" && !isRefusal(one))) break;
  }
  const untried = plan.others.filter((other) => traced.every((one) => one.plan !== other));
  const first = present(traced[0], "The first trace");
  return withSourceGuest(joinAddresses(first, traced.slice(1), untried), first.plan, first.sights);
}

/** The address that a workload has for an outside name by its `/etc/hosts`, or as that of its attached host. */
async function resolveLocally(
  connection: RuledConnection,
  ports: TracePorts,
): Promise<string | undefined> {
  const { from, to: { label: name }, network } = connection;
  const { endpoint } = from;
  if (endpoint === undefined) return undefined;
  const hosts = new TracingHosts({
    ...connection,
    from: { ...from, endpoint },
    steps: [],
    name: null,
    isProbeOnly: true,
  }, ports);
  await hosts.watch(name.replace(/\.$/, ""), { sendsNoQuery: true });
  await hosts.end();
  const lookup = hosts.sights.sender.detail?.lookup;
  if (lookup?.by === "hosts") {
    return lookup.addresses.find((one) => !one.includes(":")) ?? lookup.addresses[0];
  }
  if (!HOST_NAMES.includes(name)) return undefined;
  return network.endpoints.find(({ isHost, nodeId }) => isHost && nodeId === endpoint.nodeId)?.ip;
}

/** A virtual IP would show the fault of a replica only by chance. And a host of 0.3.0 gives out the replicas' own addresses. */
function isMoot({ to, name }: TracePlan, traced: readonly TracedAddress[]): boolean {
  return to.kind === "virtual" &&
    traced.some(({ plan, trace, sights }) =>
      (plan.to.address.family === to.address.family && trace.outcome === "failed") ||
      (name !== null && sights.sender.detail === undefined)
    );
}

/** The two addresses of one server are never in the same batch. */
function* batchesOf(plans: readonly TracePlan[]): Generator<readonly TracePlan[]> {
  for (const ofFamily of Map.groupBy(plans, ({ to }) => to.address.family).values()) {
    const waiting = ofFamily.filter(({ to }) => to.kind !== "virtual").slice(
      0,
      TRACE_LIMITS.replicas,
    );
    while (waiting.length > 0) yield waiting.splice(0, ADDRESSES_AT_ONCE);
    yield ofFamily.filter(({ to }) => to.kind === "virtual");
  }
}

async function traceAddress(
  plan: TracePlan,
  first: TracePlan,
  ports: TracePorts,
): Promise<TracedAddress> {
  const hosts = new TracingHosts(plan, ports);
  await hosts.watch(plan === first && !plan.isProbeOnly ? plan.name?.text ?? null : null);
  const isThrough = await sendProbes(plan, hosts);
  const hasTriedSizes = isThrough && await trySizes(plan, hosts);
  const seen = (): Observations => ({ ...hosts.sights, hasTriedSizes, rounds: [...hosts.rounds] });
  const hasPassed = isThrough || isConnected(hosts.sights) ||
    passedIn("count", plan, hosts.sights) > 0;
  let hasStandingQueue = false;
  if (hasPassed && whyUntried(plan, hosts.sights) === null) {
    if (canCount(plan, hosts.sights)) {
      const passed = await count("count", plan, hosts);
      if (isThrough ? passed < TRACE_LIMITS.ports : passed > 0) await count("repeat", plan, hosts);
    }
    const isFaulty = [judgeCount(plan, seen()), judgeSize(plan, seen())].some((one) =>
      one !== null && "cause" in one
    );
    if (!isFaulty && plan.service.protocol !== "icmp") await connect(plan, hosts);
    if (!isFaulty && plan.service.protocol === "udp") {
      hasStandingQueue = await isQueueStanding(plan, hosts);
    }
  }
  await hosts.end();
  const observed = { ...seen(), hasStandingQueue };
  const isWell = judgeTrace(plan, observed).outcome === "reached";
  // Both families take the same way between the hosts.
  const echo = isWell && plan.to.address.family === first.to.address.family
    ? await tryWayBack(plan, hosts.sights, ports)
    : undefined;
  const trace = withTargetGuest(judgeTrace(plan, { ...observed, echo }), plan, hosts.sights);
  return { plan, sights: hosts.sights, trace };
}

/** The trace by ping; undefined: there is none. */
async function tryWayBack(
  plan: TracePlan,
  sights: Sights,
  ports: TracePorts,
): Promise<Trace | undefined> {
  const ping: TracePlan = { ...plan, service: { protocol: "icmp", port: 0 } };
  const isOfUse = crossesHosts(plan) && !isEchoed(plan) && isEchoed(ping) &&
    whyUntried(plan, sights) === null;
  return isOfUse && judgeRules(ping).refusal === null
    ? (await traceAddress(ping, plan, ports)).trace
    : undefined;
}

/** Returns whether the probe has come through. With the last one go packets from other ports, which may fare better. */
async function sendProbes(plan: TracePlan, hosts: TracingHosts): Promise<boolean> {
  let isStopped = false;
  for (const waitMs of PROBE_WAITS_MS) {
    if (hosts.sights.sender.route === null) return false;
    const isLast = isStopped || waitMs === PROBE_WAITS_MS.at(-1);
    if (isLast && whyUntried(plan, hosts.sights) === null) {
      if (!isStopped && canCount(plan, hosts.sights)) await hosts.begin("count", 0);
      if (plan.service.protocol === "tcp") {
        await hosts.begin("connect", isStopped ? PROBE_WAITS_MS[0] : 0);
      }
    }
    await hosts.send([], isStopped ? PROBE_WAITS_MS[0] : waitMs);
    const progress = progressOf(plan, hosts.sights);
    if (progress === "through") return true;
    if (isLast) break;
    isStopped = progress === "stopped";
  }
  if (hosts.sights.sender.detail?.connection?.stage === "established") await connect(plan, hosts);
  return false;
}

/** Whether the other host keeps further datagrams from the server. A SYN or a ping reaches no program. */
function keepsDatagrams(plan: TracePlan, { receiver }: Sights): boolean {
  return crossesHosts(plan) &&
    receiver.places.some((one) => one.place === "network" && one.blindness === null);
}

function canCount(plan: TracePlan, sights: Sights): boolean {
  return plan.service.protocol !== "udp" ||
    (keepsDatagrams(plan, sights) && sights.receiver.detail !== undefined);
}

/** Returns how many have passed. */
async function count(round: CountRound, plan: TracePlan, hosts: TracingHosts): Promise<number> {
  let passed = 0;
  for (const waitMs of COUNT_WAITS_MS) {
    if (passed === TRACE_LIMITS.ports || (passed > 0 && waitMs === COUNT_WAITS_MS.at(-1))) break;
    await hosts.begin(round, waitMs);
    passed = passedIn(round, plan, hosts.sights);
  }
  return passed;
}

async function connect(plan: TracePlan, hosts: TracingHosts): Promise<void> {
  const state = () => hosts.sights.sender.detail?.connection ?? null;
  for (const [part, waitMs] of CONNECT_WAITS_MS.entries()) {
    const before = state()?.stage;
    await hosts.begin("connect", waitMs);
    const connection = state();
    if (connection === null || hasEnded(connection)) return;
    // A server need not react to a FIN. An empty queue shows that it has the connection.
    if (connection.stage === "acknowledged") {
      const queued = await hosts.readQueue();
      if (queued === 0 || (queued === null && part > 0)) return;
    }
    const { there, back } = legsOf(plan, hosts.sights, "fin");
    const isDropped = [there, back].some(({ last }) =>
      last?.sighting.droppedBy && (last.sighting.packets ?? 0) > 1
    );
    if (isDropped || (part >= 2 && connection.stage === before)) return;
  }
}

/** Whether a UDP server reads nothing. The queue of one that is only busy shrinks at times. */
async function isQueueStanding(plan: TracePlan, hosts: TracingHosts): Promise<boolean> {
  let before = 1;
  for (const waitMs of [0, ...PROBE_WAITS_MS]) {
    if (waitMs > 0) await hosts.send([], waitMs);
    if (isAnswered(legsOf(plan, hosts.sights).back)) return false;
    const queued = await hosts.readQueue() ?? 0;
    if (queued < before) return false;
    before = queued;
  }
  return true;
}

/** Returns whether they could be tried. */
async function trySizes(plan: TracePlan, hosts: TracingHosts): Promise<boolean> {
  if (
    !crossesHosts(plan) || (plan.service.protocol === "udp" && !keepsDatagrams(plan, hosts.sights))
  ) return false;
  for (const [round, waitMs] of SIZE_WAITS_MS.entries()) {
    // ICMP may have lowered it meanwhile.
    const mtuBytes = hosts.sights.sender.route?.mtuBytes ?? 0;
    if (passedBytesOf(plan, hosts.sights) >= mtuBytes) break;
    const lesser = round === 0 ? [] : LESSER_BYTES.filter((bytes) => bytes < mtuBytes);
    const full = Array.from({ length: round === 0 ? 1 : FULL_REPEATS }, () => mtuBytes);
    await hosts.send([...full, ...lesser], waitMs);
  }
  return true;
}
