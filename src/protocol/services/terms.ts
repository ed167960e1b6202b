/** Rules about services that managers, hosts and clients share. */
import type {
  EndpointNames,
  ServiceCheck,
  ServiceIngress,
  ServicePort,
  ServiceTerms,
} from "../../model/mod.ts";

/** Maximum number of services of one network. */
export const MAX_SERVICES = 2048;

/** Maximum number of ports, of published ports and of fixed addresses of one service. */
export const MAX_SERVICE_ITEMS = 32;

/** The path of a check. It goes into a request line, so it has only visible ASCII. */
export const CHECK_PATH: RegExp = /^\/[!-~]{0,255}$/;

/** Whether an endpoint of the service's network is one of its replicas. One of a spoke serves only its own site, and only with `prefer`. */
export function isReplicaOf(
  service: ServiceTerms,
  { name, aliases, spoke }: EndpointNames,
): boolean {
  return service.addresses === undefined && (spoke === undefined || service.prefer !== undefined) &&
    (name === service.name || aliases.includes(service.name));
}

/** The endpoints of each name and alias, in their order. */
export function holdersOf<Named extends EndpointNames>(
  endpoints: readonly Named[],
): ReadonlyMap<string, readonly Named[]> {
  const holders = new Map<string, Named[]>();
  for (const endpoint of endpoints) {
    const { name, aliases } = endpoint;
    for (const one of name === null ? aliases : [name, ...aliases]) {
      const before = holders.get(one);
      if (before === undefined) holders.set(one, [endpoint]);
      else if (before.at(-1) !== endpoint) before.push(endpoint);
    }
  }
  return holders;
}

/** Makes a function that finds a service's replicas among the endpoints of its network. There may be thousands of both. */
export function replicasIn<Named extends EndpointNames>(
  endpoints: readonly Named[],
): (service: ServiceTerms) => readonly Named[] {
  const holders = holdersOf(endpoints);
  return (service) => holders.get(service.name)?.filter((one) => isReplicaOf(service, one)) ?? [];
}

/** `80/tcp`. */
export function formatServicePort({ protocol, port }: ServicePort): string {
  return `${port}/${protocol}`;
}

/** As `--publish` takes it: `8080:80/tcp`, `[::]:8080:80/tcp`. */
export function formatServiceIngress(one: ServiceIngress): string {
  return `${one.hostAddress ? `[${one.hostAddress}]:` : ""}${one.hostPort}:${
    formatServicePort(one)
  }`;
}

/** As `--check` takes it: `tcp:5432`, `http:80/healthz`. */
export function formatServiceCheck(
  { port, path }: Pick<ServiceCheck, "port"> & { readonly path?: string | undefined },
): string {
  return path === undefined ? `tcp:${port}` : `http:${port}${path}`;
}
