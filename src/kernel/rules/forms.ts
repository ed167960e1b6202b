import type { NftTable } from "../../lib/netlink/mod.ts";
import type { Host, Namespace } from "../access/mod.ts";

/** How a kernel can have the table of rules. Its content is the same in all forms. */
export type TableForm = Pick<NftTable, "owned" | "persists"> & {
  readonly family: typeof FAMILIES[number];
};

/**
 * `bridge` needs the module `nf_conntrack_bridge`, which the kernel loads by itself. A kernel that lacks it can pass bridged
 * packets to a table `inet`, if `br_netfilter` is loaded.
 */
export const FAMILIES = ["bridge", "inet"] as const;

/** The best first. No other program can change or flush an owned table; only since Linux 6.9 does it outlast its owner. */
export const FORMS: readonly TableForm[] = FAMILIES.flatMap((family) => [
  { family, owned: true, persists: true },
  { family },
]);

/** Settings that a kernel has only with `br_netfilter`. */
export const BRIDGE_NETFILTER = [
  "net/bridge/bridge-nf-call-iptables",
  "net/bridge/bridge-nf-call-ip6tables",
] as const;

/** How long a silent connection lasts after one side has closed it. A server that never closes holds an entry that long. */
const HALF_CLOSED_SECONDS = 3600;

/** The settings of conntrack wherever it follows the connections of workloads. */
export const TCP_TRACKING: readonly (readonly [string, string])[] = [
  // Conntrack misses the packets that pass while the network is open. It would then drop all later ones as out of window.
  ["net/netfilter/nf_conntrack_tcp_be_liberal", "1"],
  // A client may close its half and wait for the answer. By default, conntrack forgets it after one or two minutes.
  ...["fin_wait", "close_wait"].map((state) =>
    [`net/netfilter/nf_conntrack_tcp_timeout_${state}`, `${HALF_CLOSED_SECONDS}`] as const
  ),
];

/** The settings of the network's namespace that go with a form, by name. */
function settingsOf({ family }: TableForm): ReadonlyMap<string, string> {
  return new Map([
    ...BRIDGE_NETFILTER.map((name) => [name, family === "inet" ? "1" : "0"] as const),
    ...TCP_TRACKING,
  ]);
}

/** The settings that a namespace lacks for a form. A setting that the kernel does not have is wrong only if the form needs it. */
export function wrongSettings(
  host: Host,
  namespace: Namespace,
  form: TableForm,
): readonly (readonly [string, string])[] {
  const wanted = settingsOf(form);
  const found = host.readSysctls(namespace, [...wanted.keys()]);
  return [...wanted].filter(([name, value]) => (found.get(name) ?? "0") !== value);
}
