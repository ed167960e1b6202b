import { type Id, newId, type Random, walk } from "../../../base/mod.ts";
import type {
  AbsentEndpoint,
  Fault,
  Network,
  ProjectedRules,
  Trace,
  TraceRequest,
  TraceSight,
  TraceTask,
} from "../../../model/mod.ts";
import { borderActionsOf, hasTakenOver, Level, readinessIn } from "../../../protocol/mod.ts";
import {
  conductTrace,
  type DeviceFinder,
  noSight,
  ProbePorts,
  TRACE_LIMITS,
  type TraceNetwork,
  type TraceWorld,
} from "../../../protocol/trace/mod.ts";
import { type ClusterState, isAllowed } from "../../state/mod.ts";
import type { HostQuestions } from "../nodes/host_questions.ts";
import { hostnameOf } from "../nodes/lookup.ts";

/** How long a host may take for one step, beside the time that it waits for an answer. */
const PATIENCE_MS = 3_000;

/** For all traces that this process leads. */
const sourcePorts = new ProbePorts();

/** What {@linkcode traceByHosts} needs. */
export interface LeaderTracePorts {
  readonly random: Random;
  readonly state: ClusterState;
  /** Whether an order would reach the node. */
  readonly isReachable: (nodeId: Id) => boolean;
  /** The endpoints of a network that are not ready. */
  readonly absentOn: (networkId: Id) => readonly AbsentEndpoint[];
  readonly hostFaults: (nodeId: Id) => readonly Fault[];
  readonly questions: HostQuestions;
  readonly findDevice: DeviceFinder;
}

/** Conducts a trace with the hosts of both ends. Nothing is in the log. */
export function traceByHosts(request: TraceRequest, ports: LeaderTracePorts): Promise<Trace> {
  const { random, state, isReachable, questions } = ports;
  const ask = async (nodeId: Id, task: TraceTask): Promise<TraceSight> => {
    if (!isReachable(nodeId)) return noSight("does not answer the leader");
    if ((state.nodes.get(nodeId)?.facts.featureLevel ?? 0) < Level.edge) {
      return noSight("runs a version that cannot trace");
    }
    const order = { orderId: newId(random), task };
    const report = await questions.askOne(nodeId, "trace", order, patienceMsFor(task));
    return report?.sight ?? noSight("has not answered in time");
  };
  return conductTrace(request, { world: worldOf(ports), random, sourcePorts, ask });
}

/** How long the leader waits for a host's step. */
export function patienceMsFor(task: TraceTask): number {
  if (task.step !== "watch") return PATIENCE_MS + ("waitMs" in task ? task.waitMs : 0);
  const { source, detail } = task.watch;
  return PATIENCE_MS + (source !== null && detail?.name ? TRACE_LIMITS.lookupMs : 0);
}

function worldOf(ports: LeaderTracePorts): TraceWorld {
  const { state, isReachable, absentOn } = ports;
  return {
    networks: [...state.networks.values()].map((network) => networkOf(ports, network)),
    onlyNodeId: null,
    findDevice: ports.findDevice,
    rulesOf: (networkId) => rulesOf(state, networkId),
    borderRulesOf: (networkId) => trustedRules(state, networkId),
    readinessOn: (networkId) => readinessIn({ absent: absentOn(networkId) }),
    hostnameOf: (nodeId) => hostnameOf(state, nodeId),
    nodeIdOf: (name) =>
      [...state.nodes.values()].find(({ id, facts }) =>
        id === name || facts.hostname.toLowerCase() === name
      )?.id,
    isSilent: (nodeId) => !isReachable(nodeId),
  };
}

function networkOf(
  { state, isReachable, hostFaults }: LeaderTracePorts,
  network: Network,
): TraceNetwork {
  const { id, name, subnet, subnet6, internal, kubernetes } = network;
  return {
    id,
    name,
    subnet,
    internal,
    ...borderActionsOf(network),
    ...(network.banned && { banned: network.banned }),
    ...(network.records && { records: network.records }),
    ...(network.addedSubnets && { addedSubnets: network.addedSubnets }),
    ...(subnet6 !== undefined && { subnet6 }),
    ...(kubernetes !== undefined && { kubernetes }),
    endpoints: walk(state.endpointsOf(id)).map((one) => one.kept ? { ...one, isKept: true } : one),
    services: state.services(id),
    routes: state.routes(id).map((route) => {
      const standby = route.standbys?.find(({ nodeId }) =>
        isReachable(nodeId) && hasTakenOver(hostFaults(nodeId), route.prefix)
      );
      const { via: _, ...rest } = route;
      return { ...rest, endpointId: state.endpointOfRoute({ ...route, ...standby })?.id ?? null };
    }),
  };
}

function rulesOf(state: ClusterState, networkId: Id): ProjectedRules | undefined {
  const { defaultAction = "allow" } = state.networks.get(networkId) ?? {};
  if (defaultAction === "allow") return undefined;
  return { defaultAction, rules: trustedRules(state, networkId) };
}

function trustedRules(state: ClusterState, networkId: Id): ProjectedRules["rules"] {
  const hosts = state.nodesOfNetwork(networkId).flatMap((id) => state.nodes.get(id) ?? []);
  return state.rules(networkId).map(({ trusted, ...rule }) =>
    trusted === undefined
      ? rule
      : { ...rule, nodeIds: hosts.filter((node) => isAllowed(trusted, node)).map(({ id }) => id) }
  );
}
