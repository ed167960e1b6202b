/** Which of a balancer's connections conntrack has to forget. Pure. */
import type { Flow } from "../../lib/netlink/mod.ts";
import type { ServicePort } from "../../model/mod.ts";
import type { BalancerFamily } from "../round/mod.ts";

/** For each virtual IP, the addresses that may go on answering. */
export type Answerers = ReadonlyMap<string, ReadonlySet<string>>;

/**
 * A TCP connection stays with its replica as long as that exists, and has not failed. A UDP flow never ends by itself, so it leaves a replica
 * that gets no new ones. That includes the balancer itself, which has refused it while there was no backend.
 */
export function answerersOf(
  { services, addressOf }: BalancerFamily,
  protocol: ServicePort["protocol"],
): Answerers {
  return new Map(
    services.filter(({ ports }) => ports.some((one) => one.protocol === protocol)).map(
      ({ ip, replicas, failed = [], shares, ingress }) => {
        const backends = [...shares, ...(ingress?.isStandby === false ? ingress.shares : [])]
          .flat();
        const ips = protocol === "tcp"
          ? replicas.map((one) => one.ip).filter((one) => !failed.includes(one))
          : backends.length > 0
          ? backends
          : [ip];
        return [`${addressOf(ip)}`, new Set(ips.map((one) => `${addressOf(one)}`))];
      },
    ),
  );
}

/** Whether a flow may have become stale. Reading conntrack is dear, so it is not done otherwise. */
export function mayHaveStale(before: Answerers, after: Answerers): boolean {
  return after.entries().some(([ip, now]) => before.get(ip)?.isSubsetOf(now) !== true);
}

/** Whether a flow to a virtual IP leads to an address that may not answer any more. */
export function isStale({ destination, answeredBy }: Flow, answerers: Answerers): boolean {
  return answerers.get(`${destination}`)?.has(`${answeredBy}`) === false;
}
