import {
  Connection,
  deleteLink,
  dumpLinks,
  hasNftTable,
  throwIfRefused,
} from "../../lib/netlink/mod.ts";
import { type Host, isHostLink } from "../access/mod.ts";
import { HOST_LINK_TABLE } from "../gateway/mod.ts";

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
    const links = connection.dump(dumpLinks()).filter(isHostLink);
    if (links.length === 0) return;
    if (hasNftTable(keep(new Connection(host.openNftTransport(namespace))), HOST_LINK_TABLE)) {
      return;
    }
    throwIfRefused(connection.batch(links.map(({ index }) => deleteLink(index))));
  } finally {
    for (const connection of open) connection.close();
    namespace.close();
  }
}
