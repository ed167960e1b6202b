import { listed } from "../../../../health/mod.ts";
import { Level } from "../../../../protocol/mod.ts";
import type { NetworkView } from "../../../../protocol/schema/mod.ts";
import type { AgentClient } from "../../api/client.ts";
import { noneIfLimited } from "../../api/limited_operator.ts";

/** What a lower MTU means while hosts are unreachable; otherwise null. @param network before the change */
export async function lowerMtuWarning(
  agent: AgentClient,
  { id, name, effectiveMtuBytes = 0 }: NetworkView,
  mtuBytes: number,
): Promise<string | null> {
  if (mtuBytes >= effectiveMtuBytes) return null;
  const facts = await Promise.all([agent.cluster(), agent.nodes(), agent.endpoints(id)])
    .catch(noneIfLimited);
  if (facts === undefined) return null;
  const [{ level = 0 }, nodes, endpoints] = facts;
  const ids = new Set(endpoints.map(({ nodeId }) => nodeId));
  const hosts = nodes.filter((node) => ids.has(node.id));
  const away = hosts.filter(({ alive }) => !alive).map(({ hostname }) => hostname).sort();
  if (away.length === 0) return null;
  // An older host lowers its links at once.
  const isPhased = level >= Level.tenants &&
    hosts.every(({ alive, featureLevel }) => !alive || featureLevel >= Level.unattended);
  const cause = `${listed(away)} ${away.length === 1 ? "is" : "are"} unreachable`;
  return isPhased
    ? `${cause}. Routes on ${name} get the new MTU now, but interfaces keep the old one until ` +
      "every host has reconnected or been removed."
    : `Warning: ${cause} and will keep sending packets of the old size. Open connections on ` +
      `${name} may hang until every host has reconnected.`;
}
