import type { Slicer } from "../../base/mod.ts";
import {
  Connection,
  deleteFlow,
  dumpFlows,
  filterDump,
  type Flow,
  IPPROTO,
  NetlinkError,
} from "../../lib/netlink/mod.ts";
import type { Host } from "../access/mod.ts";

/** Ends these flows of TCP and UDP in the host's namespace. @throws {NetlinkError} */
export async function endFlows(
  host: Host,
  slicer: Slicer,
  isStale: (flow: Flow) => boolean,
): Promise<void> {
  using opened = new DisposableStack();
  const namespace = opened.adopt(host.openHostNamespace(), (one) => one.close());
  const connection = opened.adopt(
    new Connection(host.openNftTransport(namespace)),
    (one) => one.close(),
  );
  for (const protocol of [IPPROTO.tcp, IPPROTO.udp]) {
    const asked = filterDump(dumpFlows({ family: 4, protocol }), isStale);
    const flows = await connection.dumpInParts(asked, () => slicer.pause()).catch(
      (error: unknown) => {
        // The kernel has no nf_conntrack_netlink, without which the mapping works.
        if (error instanceof NetlinkError && error.code === "EINVAL") return [];
        throw error;
      },
    );
    for (const error of connection.batch(flows.map(deleteFlow))) {
      // ENOENT: the flow has just ended by itself.
      if (error !== null && error.code !== "ENOENT") throw error;
    }
  }
}
