import { Connection, deleteLink, dumpLinks, throwIfRefused } from "../../lib/netlink/mod.ts";
import { type Host, isHostInterface, readElements } from "../access/mod.ts";
import { FORMER_TABLES, HOST_TABLES } from "../host_namespace/mod.ts";
import { FENCED } from "./plan_share.ts";

/**
 * Deletes the host's links if their table was flushed while no agent ran. The table needs a leader's word, and that may
 * take long. The reconciler makes the links again.
 */
export function deleteUnguardedLinks(host: Host): void {
  const namespace = host.openHostNamespace();
  const open: Connection[] = [];
  const keep = (connection: Connection) => {
    open.push(connection);
    return connection;
  };
  try {
    const connection = keep(new Connection(host.openTransport(namespace)));
    const links = connection.dump(dumpLinks()).filter(isHostInterface);
    if (links.length === 0) return;
    const rules = keep(new Connection(host.openNftTransport(namespace)));
    const fence = { name: FENCED, key: ["ipv4_addr"] } as const;
    if ([HOST_TABLES[4], ...FORMER_TABLES[4]].some((one) => readElements(rules, one, fence))) {
      return;
    }
    throwIfRefused(connection.batch(links.map(({ index }) => deleteLink(index))));
  } finally {
    for (const connection of open) connection.close();
    namespace.close();
  }
}
