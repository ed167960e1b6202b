import { itemOf } from "../../base/mod.ts";
import type { KnownFault, Projection } from "../../model/mod.ts";
import { BY_NAME, isSamePort } from "../../protocol/mod.ts";
import type { AttachmentRecord } from "./attachment_store.ts";
import { identityOf, placesOf } from "./kept_places.ts";

/** The fault of a workload that runs on without an endpoint that it had. */
export function lostPlaceFault(record: AttachmentRecord): KnownFault {
  const { target } = record.workload;
  const subject = identityOf(record) ??
    (target.kind === "pid" ? `process ${target.pid}` : record.id);
  return { code: "place-lost", subject, arguments: {} };
}

/** A fault for each port that a workload has published without a leader, and that the cluster has given away meanwhile. */
export function lostPortFaults(
  records: readonly AttachmentRecord[],
  projection: Projection | null,
): KnownFault[] {
  return records.flatMap((record) => {
    if (record.sparePorts === undefined || projection === null) return [];
    const own = placesOf(record, projection)[0]?.own;
    return record.sparePorts.flatMap((port): KnownFault[] =>
      own === undefined || own.ports.some((one) => isSamePort(one, port)) ? [] : [{
        code: "port-lost",
        subject: own.name ?? own.ip,
        arguments: { port: `${port.hostPort}/${port.protocol}` },
      }]
    );
  });
}

/**
 * A fault for each name that a workload has lost. A replacement may take it while the workload's host is silent. The
 * workload keeps its address and runs on, so two of them may now do the same work.
 *
 * A runtime to which interfaces were handed over changes their names itself, and has its own fault.
 */
export function lostNameFaults(
  records: readonly AttachmentRecord[],
  projection: Projection | null,
): KnownFault[] {
  return records.flatMap(({ workload, name, aliases = [], endpoints }) => {
    if (workload.target.kind === "handover") return [];
    return endpoints.flatMap(({ endpointId, networkId }, place) => {
      const network = projection?.networks.find(({ id }) => id === networkId);
      const own = network && itemOf(network.endpoints, endpointId);
      if (!network || !own) return [];
      // A person may have changed the names on purpose. So an alias counts only while it is the name of a different endpoint.
      const lostAliases = (place === 0 ? aliases : []).filter((alias) =>
        !own.aliases.includes(alias) &&
        BY_NAME.of(network.endpoints, alias).some((one) => one !== own && one.name === alias)
      );
      const lost = new Set(
        name !== null && own.name === null ? [name, ...lostAliases] : lostAliases,
      );
      return [...lost].map((one): KnownFault => ({
        code: "name-lost",
        subject: own.name ?? own.ip,
        arguments: { name: one, network: network.name },
      }));
    });
  });
}
