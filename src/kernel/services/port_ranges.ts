/** A port of a service is an element of a set. A range is a rule, which all services with that range share. Pure. */
import { IPPROTO, type NftRule, packetField } from "../../lib/netlink/mod.ts";
import type { ServicePort } from "../../model/mod.ts";

/** A range of ports, and the services that have it. */
export interface SharedRange<Service> {
  /** For the name of a set. */
  readonly name: string;
  readonly services: readonly Service[];
  /** The packet has such a port at this end. */
  matches(end: "thSport" | "thDport"): NftRule;
}

/** The ports that are no ranges. */
export function singlePorts(ports: readonly ServicePort[]): readonly ServicePort[] {
  return ports.filter(({ lastPort }) => lastPort === undefined);
}

/** The different ranges of these services, ordered by name. */
export function rangesOf<Service extends { readonly ports: readonly ServicePort[] }>(
  services: readonly Service[],
): readonly SharedRange<Service>[] {
  const ranges = new Map<
    string,
    Omit<SharedRange<Service>, "services"> & { readonly services: Service[] }
  >();
  for (const service of services) {
    for (const { protocol, port, lastPort } of service.ports) {
      if (lastPort === undefined) continue;
      const name = `${protocol}_${port}_${lastPort}`;
      const known = ranges.get(name);
      if (known !== undefined) {
        known.services.push(service);
        continue;
      }
      ranges.set(name, {
        name,
        services: [service],
        matches: (end) => [
          { field: packetField.l4proto, is: IPPROTO[protocol] },
          { field: packetField[end], within: [port, lastPort] },
        ],
      });
    }
  }
  return [...ranges.values()].sort((one, other) => one.name < other.name ? -1 : 1);
}
