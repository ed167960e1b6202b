/** The connections that conntrack follows, of which a busy host has hundreds of thousands. */
import { type Clock, type IpFamily, Slicer } from "../../base/mod.ts";
import { Connection, dumpFlows, filterDump, type Flow, IPPROTO } from "../../lib/netlink/mod.ts";
import type { Host, Namespace } from "../access/mod.ts";

/** The flows of TCP and UDP that are wanted. It yields the thread, and has a socket of its own, so other work on the tables goes on. */
export async function readFlows(
  { host, clock }: { readonly host: Host; readonly clock: Clock },
  namespace: Namespace,
  families: ReadonlySet<IpFamily>,
  isWanted: (flow: Flow) => boolean,
): Promise<readonly Flow[]> {
  if (families.size === 0) return [];
  using opened = new DisposableStack();
  const connection = new Connection(host.openNftTransport(namespace));
  opened.defer(() => connection.close());
  const slicer = new Slicer(clock);
  const found: Flow[][] = [];
  for (const family of families) {
    for (const protocol of [IPPROTO.tcp, IPPROTO.udp]) {
      const dump = filterDump(dumpFlows({ family, protocol, isOpen: true }), isWanted);
      found.push(await connection.dumpInParts(dump, () => slicer.pause()));
    }
  }
  return found.flat();
}
