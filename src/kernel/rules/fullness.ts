/** Watches the connection table of a sandbox. When that is full, the kernel drops new connections. */
import type { Host, Namespace } from "../access/mod.ts";

const COUNT = "net/netfilter/nf_conntrack_count";
const MAX = "net/netfilter/nf_conntrack_max";
/** Share of the table, in percent, from which it needs a look. */
const WARNING_PERCENT = 80;

/** How full the namespace's table of connections is, in percent. */
export function readFullness(host: Host, namespace: Namespace): number {
  const values = host.readSysctls(namespace, [COUNT, MAX]);
  const most = Number(values.get(MAX) ?? 0);
  return most > 0 ? 100 * Number(values.get(COUNT) ?? 0) / most : 0;
}

/** The share for a fault; null if it is no fault. It is rounded down to tens, because each change of a fault costs a report. */
export function formatFullness(percent: number): string | null {
  return percent < WARNING_PERCENT ? null : `${Math.min(100, Math.floor(percent / 10) * 10)}%`;
}
