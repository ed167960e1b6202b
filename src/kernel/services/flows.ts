/** Which of a balancer's connections conntrack has to forget. Pure. */
import { isSameJson } from "../../base/mod.ts";
import type { Flow } from "../../lib/netlink/mod.ts";
import type { ServicePort } from "../../model/mod.ts";
import type { BalancerFamily } from "../round/mod.ts";

/** Where the flows to one virtual IP may go on leading. */
interface ServiceAnswerers {
  readonly addresses: ReadonlySet<string>;
  /** Absent: a flow keeps the port that it has. */
  readonly ports?: readonly ServicePort[];
}

/** By virtual IP. */
export type Answerers = ReadonlyMap<string, ServiceAnswerers>;

/** Who may answer the flows of one protocol. */
export function answerersOf(family: BalancerFamily, protocol: ServicePort["protocol"]): Answerers {
  return protocol === "tcp" ? tcpAnswerersOf(family) : udpAnswerersOf(family);
}

/** A TCP connection stays with its replica as long as that exists, and has not failed. */
function tcpAnswerersOf({ services, addressOf }: BalancerFamily): Answerers {
  const served = services.filter(({ ports }) => ports.some((one) => one.protocol === "tcp"));
  return new Map(served.map(({ ip, replicas, failed = [] }) => {
    const ips = replicas.map((one) => one.ip).filter((one) => !failed.includes(one));
    return [`${addressOf(ip)}`, { addresses: new Set(ips.map((one) => `${addressOf(one)}`)) }];
  }));
}

/**
 * A UDP flow never ends by itself, so it leaves a replica that gets no new ones. That includes the balancer itself, which has
 * refused it while there was no backend, or no such port. A UDP flow also follows a change of its port.
 */
function udpAnswerersOf({ services, addressOf }: BalancerFamily): Answerers {
  return new Map(services.map(({ ip, shares, ingress, ports: all }) => {
    const ports = all.filter((one) => one.protocol === "udp");
    const backends = ports.length === 0
      ? []
      : [...shares, ...(ingress?.isStandby === false ? ingress.shares : [])].flat();
    const addresses = (backends.length > 0 ? backends : [ip]).map((one) => `${addressOf(one)}`);
    return [`${addressOf(ip)}`, { addresses: new Set(addresses), ports }];
  }));
}

/** Whether a flow may have become stale. Reading conntrack is dear, so it is not done otherwise. */
export function mayHaveStale(before: Answerers, after: Answerers): boolean {
  return after.entries().some(([ip, now]) => {
    const had = before.get(ip);
    return had?.addresses.isSubsetOf(now.addresses) !== true || !isSameJson(had.ports, now.ports);
  });
}

/** Whether a flow to a virtual IP leads to an address or a port that may not answer any more. */
export function isStale(flow: Flow, answerers: Answerers): boolean {
  const { destination, destinationPort, answeredBy, answeredByPort } = flow;
  const service = answerers.get(`${destination}`);
  if (service === undefined) return false;
  if (!service.addresses.has(`${answeredBy}`)) return true;
  if (service.ports === undefined || answeredBy.equals(destination)) return false;
  return !service.ports.some(({ port, lastPort = port, targetPort = destinationPort }) =>
    port <= destinationPort && destinationPort <= lastPort && targetPort === answeredByPort
  );
}
