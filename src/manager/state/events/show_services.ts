import type { CommandBodies } from "../../../model/mod.ts";
import { checkKey, formatServiceIngress, formatServicePort } from "../../../protocol/mod.ts";
import type { Tables } from "../tables.ts";
import type { Shown } from "./event_rules.ts";

/** A service has no id of its own, so it is shown with that of its network. */
export function showService(
  tables: Tables,
  { networkId, name }: CommandBodies["service.delete"],
): Shown | undefined {
  const service = tables.services.of(networkId).get(name);
  if (service === undefined) return undefined;
  const fields = {
    network: tables.networks.get(networkId)?.name,
    ip: service.ip,
    ports: service.ports.map(formatServicePort).join(),
    published: service.published?.map(formatServiceIngress).join(),
    check: service.check && checkKey(service.check),
    checkIntervalMs: service.check?.intervalMs,
    checkTimeoutMs: service.check?.timeoutMs,
    prefer: service.prefer,
    failsClosed: service.failsClosed ? "yes" : "no",
    affinity: service.affinity,
    keepsSource: service.keepsSource ? "yes" : undefined,
    addresses: service.addresses?.join(),
  };
  return { kind: "service", id: networkId, name, fields };
}

export function showDrain(tables: Tables, { id }: CommandBodies["endpoint.drain"]): Shown {
  const fields = { drained: tables.services.drained.has(id) ? "yes" : "no" };
  return { kind: "endpoint", id, name: tables.endpoints.get(id)?.name ?? "", fields };
}
