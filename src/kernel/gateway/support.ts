import { findTableLack, type Host } from "../access/mod.ts";
import { planTable } from "../host_namespace/mod.ts";
import { gatewayShare } from "./rules/host_share.ts";
import { gatewayTable } from "./tables.ts";

const EMPTY = { workloads: [], forwarded: [], tunnels: [], overlayPrefixes: [], vxlanPorts: [] };

/** Tables that need every module. The tunnels' rules need no further one. */
const EXAMPLES = [
  gatewayTable(EMPTY, new Set()),
  planTable(4, { gateway: gatewayShare(EMPTY) }, []),
]
  .filter((table) => table !== null);

/**
 * Tests whether the kernel supports the gateway's rules, without changing anything. The first time, it may have to load
 * modules, off the thread.
 *
 * @returns `ok`, or why it does not and what to do about it
 */
export async function probeGateway(host: Host): Promise<string> {
  const namespace = host.openHostNamespace();
  try {
    const lack = await findTableLack(host, namespace, EXAMPLES);
    if (lack === null) return "ok";
    return "the host's kernel does not support NAT with nftables. Install nf_tables and its NAT " +
      `modules (Linux 5.10 or newer). Details: ${lack}`;
  } finally {
    namespace.close();
  }
}
