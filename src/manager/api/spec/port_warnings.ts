/**
 * A host keeps trying to open an ingress port that another program has, and takes it as soon as that program stops. That is how a port
 * is handed over to a service, so it is not refused. But it can also be a neighbour's port, so the hosts are asked first.
 */
import type { NetworkPut, ServiceTerms } from "../../../model/mod.ts";
import type { SpecChange } from "../../../protocol/schema/spec.ts";
import type { LeaderControl } from "../control.ts";

/** Maximum number of hosts that one warning names. */
const MAX_NAMED = 5;

type Leader = Pick<LeaderControl, "surveyPorts">;

/** One warning for each of the service's ingress ports that is in use on a host. */
export async function portWarnings(
  leader: Leader,
  { name, published = [] }: Pick<ServiceTerms, "name" | "published">,
): Promise<readonly string[]> {
  if (published.length === 0) return [];
  const ports = published.map(({ port: _, ...ofHost }) => ofHost);
  const { conflicts, silent } = await leader.surveyPorts(ports);
  const warnings = ports.flatMap(({ protocol, hostAddress, hostPort }, at) => {
    const users = conflicts.filter(({ index }) => index === at)
      .map(({ hostname, holder }) => `on ${hostname} by ${holder}`);
    if (users.length === 0) return [];
    return `Port ${hostPort}/${protocol}${hostAddress ? " for IPv6" : ""} is in use ` +
      `${listOf(users)}. The service ${name} takes the port over as soon as it is free, even if ` +
      "that program only restarts. If you do not want that, publish another port.";
  });
  return silent.length === 0 ? warnings : [
    ...warnings,
    `Cannot tell whether the ports of ${name} are free on ${
      listOf(silent)
    }: the request timed out.`,
  ];
}

/** Warns about ports in use, for the services of a specification that publish a new port. @param before the network's present services */
export async function specPortWarnings(
  leader: Leader,
  before: readonly ServiceTerms[],
  { services = [] }: NetworkPut,
): Promise<NonNullable<SpecChange["warnings"]>> {
  const keysOf = ({ published = [] }: ServiceTerms): string[] =>
    published.map(({ protocol, hostAddress, hostPort }) =>
      `${protocol} ${hostAddress} ${hostPort}`
    );
  const known = new Set(before.flatMap(keysOf));
  const all = await Promise.all(services.map(async (service, at) => {
    const isNew = keysOf(service).some((key) => !known.has(key));
    const messages = isNew ? await portWarnings(leader, service) : [];
    return messages.map((message) => ({ field: `/services/${at}/published`, message }));
  }));
  return all.flat();
}

function listOf(items: readonly string[]): string {
  const more = items.length - MAX_NAMED;
  return items.slice(0, MAX_NAMED).join(", ") + (more > 0 ? `, and on ${more} more` : "");
}
