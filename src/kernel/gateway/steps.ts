/** The steps that only the gateway has. */
import { type Id, present } from "../../base/mod.ts";
import {
  createLink,
  deleteFlow,
  dumpFlows,
  filterDump,
  type Flow,
  NetlinkError,
  type NewLink,
} from "../../lib/netlink/mod.ts";
import { type BurstLimit, HOST, type Step, type StepContext, sysctl } from "../access/mod.ts";
import type { FarSide } from "../far/mod.ts";
import type { DesiredGateway, GatewayWorkload, TunnelWay } from "./desired.ts";
import type { Family } from "./families/family.ts";
import { type EndedFlows, findStale, isEnded } from "./flows.ts";
import { GATEWAY } from "./names.ts";
import type { GatewayNamespaces } from "./namespaces.ts";
import type { ObservedGateway } from "./observed.ts";
import { PROTOCOLS } from "./port_maps.ts";

/** What the gateway's steps work with. */
export interface GatewayContext extends StepContext {
  readonly family: Family;
  readonly namespaces: GatewayNamespaces;
  readonly far: FarSide;
  readonly bursts: BurstLimit;
}

/** One change that is due. */
export type GatewayStep = Step<GatewayContext>;

/** The due changes. */
export interface GatewayPlan {
  /** Those that all workloads need. */
  readonly common: readonly GatewayStep[];
  /** Then those for each workload that has some. */
  readonly workloads: ReadonlyMap<Id, readonly GatewayStep[]>;
  /** Then those for each tunnel. One that fails does not hold back the others. */
  readonly tunnels: readonly (readonly GatewayStep[])[];
  /** The workloads that are not settled, each with the ifindex of its link in the gateway. */
  readonly ports: ReadonlyMap<GatewayWorkload, number>;
}

/** Makes the gateway's namespace, marked as ours. */
export const MAKE_GATEWAY: GatewayStep = {
  where: GATEWAY,
  lines: ["netns add"],
  run: ({ namespaces }) => namespaces.makeGateway(),
};

/** Deletes it with all its links. */
export const REMOVE_GATEWAY: GatewayStep = {
  where: GATEWAY,
  lines: ["netns delete"],
  run: ({ namespaces }) => namespaces.removeGateway(),
};

/** Makes a VXLAN device in the gateway. The request goes to the namespace that is to have its socket. */
export function makeTunnel(link: NewLink, way: TunnelWay): GatewayStep {
  const from = way === "far" ? "far" : "host";
  const run = ({ open, far, bursts }: GatewayContext): Promise<void> => {
    const { connection } = from === "host"
      ? open(HOST)
      : present(far.open, "The cross-site namespace");
    const namespaceFd = open(GATEWAY).namespace.fd;
    const gsoMaxSegments = way === "plain" ? undefined : bursts.gsoMaxSegments;
    return connection.requestOffThread(createLink({ ...link, gsoMaxSegments, namespaceFd }));
  };
  return { where: GATEWAY, lines: [`create vxlan link ${link.name} from ${from}`], run };
}

/** One transaction of nf_tables in the gateway, unless it is empty. */
export function planRules({ tables, rules }: ObservedGateway): readonly GatewayStep[] {
  const run = async (context: GatewayContext): Promise<void> => {
    try {
      await context.namespaces.tables.set(tables, [context.family.table]);
    } catch (error) {
      // Without its rules, the gateway would connect workloads of different networks.
      sysctl(GATEWAY, [context.family.forwarding, "0"]).run(context);
      throw error;
    }
  };
  const lines = rules.map((request) => request.describe());
  return rules.length === 0 ? [] : [{ where: GATEWAY, lines, run }];
}

/** The gateway's share in the host's namespace, and the end of flows that began with former rules. */
export function planHost({ inHost, ended }: ObservedGateway): readonly GatewayStep[] {
  return [
    ...inHost.rules,
    ...ended.gateway.map((flows) => endFlows(GATEWAY, flows)),
    ...ended.host.map((flows) => endFlows(HOST, flows)),
    ...inHost.openings,
  ];
}

function endFlows(where: string, ended: EndedFlows): GatewayStep {
  const run = (context: GatewayContext): Promise<void> =>
    deleteFlows(context, where, ended.protocol, (flow) => isEnded(flow, ended));
  return { where, lines: [formatEnded(ended)], run };
}

/** Ends the flows that contradict the rules, which must be as desired. Most often there are none, so no plan shows it. */
export function endStaleFlows(desired: DesiredGateway, { host }: ObservedGateway): GatewayStep {
  const stale = findStale(desired, host.addresses.map(({ address }) => address));
  const run = async (context: GatewayContext): Promise<void> => {
    try {
      await deleteFlows(context, GATEWAY, PROTOCOLS.tcp, stale.gateway);
      await deleteFlows(context, GATEWAY, PROTOCOLS.udp, stale.gateway);
      // The host may have very many TCP flows, and a stale one ends at the gateway.
      await deleteFlows(context, HOST, PROTOCOLS.udp, stale.host);
    } catch (error) {
      // EINVAL: the kernel has no nf_conntrack_netlink, without which the rest of the gateway works.
      if (!(error instanceof NetlinkError && error.code === "EINVAL")) throw error;
    }
  };
  return { where: GATEWAY, lines: ["end flows that began with former rules"], run };
}

async function deleteFlows(
  { namespaces, family, slicer }: GatewayContext,
  where: string,
  protocol: number,
  isDue: (flow: Flow) => boolean,
): Promise<void> {
  const asked = filterDump(dumpFlows({ family: family.version, protocol }), isDue);
  const connection = where === HOST ? namespaces.hostFlows : namespaces.tables.connection;
  const flows = await connection.dumpInParts(asked, () => slicer.pause());
  for (const error of connection.batch(flows.map(deleteFlow))) {
    // ENOENT: the flow has just ended by itself.
    if (error !== null && error.code !== "ENOENT") throw error;
  }
}

function formatEnded(flows: EndedFlows): string {
  if ("ports" in flows) return "end UDP flows that began without a rule";
  const { protocol, hostPort, target, mark } = flows;
  const to = mark === undefined ? target : `the peer with mark 0x${mark.toString(16)}`;
  const which = to === null ? "" : ` that go to ${to}`;
  return `end flows of protocol ${protocol} to port ${hostPort}${which}`;
}
