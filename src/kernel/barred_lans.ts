/**
 * The LANs that a node reaches, and its pods do not. A firewall that drops by default gets rules from the pods to the host's
 * interfaces, but to no bridge other than that of the default route: the firewall may be there for a runtime's containers.
 *
 * @module
 */
import {
  Connection,
  dumpAddresses,
  dumpForwardChains,
  dumpLinks,
  dumpRulesWith,
  type Link,
} from "../lib/netlink/mod.ts";
import { type Host, isContainerPort, POD_BRIDGE } from "./access/mod.ts";
import { connected } from "./route.ts";

/** A bridge that leads to other machines, and the table whose chain drops what pods send there. */
export interface BarredLan {
  readonly bridge: string;
  /** Family and name: `ip filter`. */
  readonly table: string;
}

/** A rule that names both bridges counts as the administrator's decision, whatever its verdict is. */
export function findBarredLans(host: Host): readonly BarredLan[] {
  const bridges = connected(
    host,
    (connection) =>
      connection.dump(dumpLinks({ kind: "bridge" })).filter(({ index, name, up }) =>
        up && name !== POD_BRIDGE &&
        connection.dump(dumpAddresses({ family: 4, index })).length > 0 &&
        connection.dump(dumpLinks({ master: index })).some(leadsOutside)
      ),
  );
  if (bridges.length === 0) return [];
  using opened = new DisposableStack();
  const namespace = opened.adopt(host.openHostNamespace(), (one) => one.close());
  const nft = opened.adopt(new Connection(host.openNftTransport(namespace)), (one) => one.close());
  return nft.dump(dumpForwardChains()).filter(({ drops }) => drops).flatMap(({ table }) =>
    bridges.filter(({ name }) => nft.dump(dumpRulesWith(table, [POD_BRIDGE, name])).length === 0)
      .map(({ name }) => ({ bridge: name, table: `${table.family} ${table.name}` }))
  );
}

/** The port of a virtual machine is a tap. */
function leadsOutside(port: Link): boolean {
  return !isContainerPort(port) && !["tun", "dummy"].includes(port.info?.kind ?? "");
}
