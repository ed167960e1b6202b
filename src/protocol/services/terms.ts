/** Rules about services that managers, hosts and clients share. */
import type { Table } from "../../base/mod.ts";
import type {
  EndpointNames,
  ServiceCheck,
  ServiceIngress,
  ServicePort,
  ServiceTerms,
} from "../../model/mod.ts";
import { BY_NAME } from "../endpoints/indexes.ts";

/** Maximum number of services of one network. */
export const MAX_SERVICES = 2048;

/** Maximum number of ports and of fixed addresses of one service, and of the ports in one question to a host. */
export const MAX_SERVICE_ITEMS = 32;

/** Maximum length of a host's description of the programs that have a port. */
export const MAX_HOLDER_LENGTH = 120;

/** Maximum number of different ranges of ports in the services of one network. Each is a rule that all its packets pass. */
export const MAX_SERVICE_RANGES = 32;

/** How often a check runs, and how long its answer may take: by default, at least and at most. */
export const CHECK_MS = { usual: 2_000, least: 250, most: 600_000 } as const;

/** The host name of a check, with or without a port. It goes into a header. */
export const CHECK_HOST: RegExp = /^[\w-][\w.-]{0,252}(:\d{1,5})?$/;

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

/** The replicas of a service among the endpoints of its network, ordered by id. */
export function replicasOf<Named extends EndpointNames>(
  service: ServiceTerms,
  endpoints: Table<Named>,
): readonly Named[] {
  return BY_NAME.of(endpoints, service.name).filter((one) => isReplicaOf(service, one));
}

/** As `--port` takes it: `80/tcp`, `80:8080/tcp`, `10000-10100/udp`. */
export function formatServicePort({ protocol, port, lastPort, targetPort }: ServicePort): string {
  return `${port}${lastPort ? `-${lastPort}` : ""}${
    targetPort ? `:${targetPort}` : ""
  }/${protocol}`;
}

/** The one of a service's ports or ranges that has this port of the virtual IP. */
export function findServicePort(
  ports: readonly ServicePort[],
  asked: { readonly protocol: string; readonly port: number },
): ServicePort | undefined {
  return ports.find(({ protocol, port, lastPort = port }) =>
    protocol === asked.protocol && port <= asked.port && asked.port <= lastPort
  );
}

/** As `--publish` takes it: `8080:80/tcp`, `[::]:8080:80/tcp`. */
export function formatServiceIngress(one: ServiceIngress): string {
  return formatServiceIngresses([one]).join();
}

/** As `--publish` takes them, with consecutive ports as one range: `8080:80/tcp`, `21100-21110:21100-21110/tcp`. */
export function formatServiceIngresses(published: readonly ServiceIngress[]): string[] {
  const runs: { readonly first: ServiceIngress; length: number }[] = [];
  for (const one of published) {
    const run = runs.at(-1);
    const isNext = run !== undefined && one.protocol === run.first.protocol &&
      one.hostAddress === run.first.hostAddress &&
      one.hostPort === run.first.hostPort + run.length && one.port === run.first.port + run.length;
    if (isNext) run.length++;
    else runs.push({ first: one, length: 1 });
  }
  return runs.map(({ first: { hostAddress, hostPort, port, protocol }, length }) => {
    const range = (start: number): string =>
      length === 1 ? `${start}` : `${start}-${start + length - 1}`;
    return `${hostAddress ? `[${hostAddress}]:` : ""}${range(hostPort)}:${range(port)}/${protocol}`;
  });
}

/** As `--check` takes it: `tcp:5432`, `http:80/healthz`, `https:443/`. */
export function formatServiceCheck({ port, path, isHttps }: ServiceCheck): string {
  return path === undefined ? `tcp:${port}` : `${isHttps ? "https" : "http"}:${port}${path}`;
}

/** Equal for checks that ask the same. A new pace keeps the results. */
export function checkKey(check: ServiceCheck): string {
  return formatServiceCheck(check) + (check.host === undefined ? "" : ` of ${check.host}`);
}

/** Whether a service has an option that release 0.4.0 would ignore. */
export function hasLaterOptions({ ports, check, affinity, keepsSource }: ServiceTerms): boolean {
  const { port: _, path: __, ...ofCheck } = check ?? {};
  return (affinity ?? keepsSource) !== undefined ||
    Object.values(ofCheck).some((one) => one !== undefined) ||
    ports.some(({ lastPort, targetPort }) => (lastPort ?? targetPort) !== undefined);
}
