import { Cidr } from "../../base/mod.ts";
import {
  Connection,
  dumpAddresses,
  dumpLinks,
  dumpRoutes,
  filterDump,
  getNamespaceId,
  NetlinkError,
} from "../../lib/netlink/mod.ts";
import type { WorkloadTarget } from "../../model/mod.ts";
import type { Host, Namespace } from "../access/mod.ts";
import { isEndpointRoute } from "./endpoint_routes.ts";
import type { TargetState, WorkloadNamespace } from "./model.ts";
import { formatTarget } from "./operation.ts";

/** Every interface has such an address. Ours have routes of IPv6 only beside a different one. */
const LINK_LOCAL_6 = Cidr.parse("fe80::/10");

/** A workload's namespace and its contents, which are the same for all sandboxes. */
interface Look extends Omit<WorkloadNamespace, "namespaceId"> {
  readonly namespace: Namespace;
}

/**
 * Reads each workload only once, because it may be on many networks. Close it soon: an open descriptor keeps
 * a namespace alive, which hides the end of the workload.
 */
export class WorkloadLooks {
  readonly #host: Host;
  readonly #looks = new Map<string, Look>();

  constructor(host: Host) {
    this.#host = host;
  }

  /** @param sandbox a connection in the sandbox that may have a port to it; null when there is none */
  look(sandbox: Connection | null, target: WorkloadTarget): TargetState {
    const found = this.#looks.get(formatTarget(target)) ?? this.#lookInside(target);
    if (found === null) return { kind: "absent" };
    const { namespace: { fd }, ...contents } = found;
    const namespaceId = sandbox?.get(getNamespaceId({ fd })) ?? null;
    return { kind: "here", workload: { ...contents, namespaceId } };
  }

  /** Forgets what was read. */
  close(): void {
    for (const { namespace } of this.#looks.values()) namespace.close();
    this.#looks.clear();
  }

  #lookInside(target: WorkloadTarget): Look | null {
    const namespace = this.#host.openTarget(target);
    if (namespace === null) return null;
    try {
      const look = connected(this.#host, namespace, (connection) => ({
        namespace,
        ...readContents(connection),
      }));
      this.#looks.set(formatTarget(target), look);
      return look;
    } catch (error) {
      namespace.close();
      throw error;
    }
  }
}

/** Routes are read by interface, because the namespace may be that of a host with a million of them. */
function readContents(connection: Connection): Omit<Look, "namespace"> {
  const links = new Map(connection.dump(dumpLinks()).map((link) => [link.index, link]));
  const addresses = connection.dump(dumpAddresses());
  const routes = ([4, 6] as const).flatMap((family) => {
    const own = addresses.filter(({ address }) =>
      address.family === family && !LINK_LOCAL_6.contains(address)
    );
    return [...new Set(own.map(({ index }) => index))]
      .filter((index) => links.get(index)?.info?.kind === "veth")
      .flatMap((index) => {
        try {
          return connection.dump(filterDump(dumpRoutes({ family, index }), isEndpointRoute));
        } catch (error) {
          if (!(error instanceof NetlinkError && error.code === "ENODEV")) throw error;
          // Docker has just taken the link out of a container that stops.
          links.delete(index);
          return [];
        }
      });
  });
  return { links, addresses, routes };
}

/** Runs `action` with a connection in a workload's namespace; null when there is none. */
export function inTarget<T>(
  host: Host,
  target: WorkloadTarget,
  action: (connection: Connection, namespace: Namespace) => T,
): T | null {
  const namespace = host.openTarget(target);
  if (namespace === null) return null;
  try {
    return connected(host, namespace, (connection) => action(connection, namespace));
  } finally {
    namespace.close();
  }
}

function connected<T>(
  host: Host,
  namespace: Namespace,
  action: (connection: Connection) => T,
): T {
  const connection = new Connection(host.openTransport(namespace));
  try {
    return action(connection);
  } finally {
    connection.close();
  }
}
