import { present, type Slicer, tableOf } from "../../base/mod.ts";
import type { NftTable } from "../../lib/netlink/mod.ts";
import type { UnguardedNetworks } from "../../model/mod.ts";
import {
  Ability,
  findRangeEnd,
  findTableLack,
  type Host,
  type Namespace,
  type RangeEnd,
} from "../access/mod.ts";
import { planArpTable } from "./plan_arp.ts";
import { guardTable } from "../ipsec/mod.ts";
import type { Desired, DesiredNetwork, KernelPart } from "../round/mod.ts";
import { portTable, type Sender } from "./port_security.ts";
import { vxlanTable } from "./vxlan_filter.ts";

/** One of the nftables tables that guard networks. */
interface GuardKind {
  readonly name: "senders" | "members" | "untracked" | "source" | "cleartext" | "arp" | "rate";
  /** Which networks it guards. */
  readonly guards: (network: Pick<DesiredNetwork, "encryption" | "multicast">) => boolean;
  /** What can happen without it. */
  readonly risk: string;
  /** An example that has every kind of rule that the table ever has. */
  readonly table: NftTable;
}

const PLAIN = {
  vni: 4096,
  port: 4789,
  vtepAddress: "192.0.2.1",
  encryption: null,
  remotes: tableOf([]),
  grants: { subnet: "10.64.0.0/24", addresses: tableOf([]), prefixes: [] },
} as const;

const GUARDS: readonly GuardKind[] = [
  {
    name: "senders",
    guards: () => true,
    risk: "workloads could spoof each other's addresses",
    // Its chain needs an interface that exists.
    table: portTable("lo", { mac: "02:00:00:00:00:01", ip: "192.0.2.1" }),
  },
  {
    name: "rate",
    guards: ({ multicast }) => multicast !== undefined,
    risk: "workloads could send multicast without a limit",
    table: portTable("lo", { mac: "02:00:00:00:00:01", ip: "192.0.2.1", multicastRate: 1 }),
  },
  {
    name: "members",
    guards: () => true,
    risk: "other hosts could send packets into it from spoofed addresses",
    table: present(vxlanTable([PLAIN]), "The table of a plain network"),
  },
  {
    name: "untracked",
    guards: () => false,
    risk: "plain network traffic uses up conntrack entries",
    table: present(vxlanTable([PLAIN], { tracking: "untracked" }), "The table of a plain network"),
  },
  {
    name: "source",
    guards: () => false,
    risk: "plain network traffic is sent from an IPv6 address that the host has lost",
    table: present(
      vxlanTable([{ ...PLAIN, vtepAddress: "2001:db8::1" }], { checksSource: true }),
      "The table of a plain network",
    ),
  },
  {
    name: "cleartext",
    guards: ({ encryption }) => encryption !== null,
    risk: "packets could leave in the clear if another program changes the host's IPsec policies",
    table: guardTable([PLAIN.port]),
  },
  {
    name: "arp",
    guards: () => false,
    risk: "the host answers ARP requests for its overlay addresses on its other interfaces",
    table: planArpTable([{ name: "lo", ip: PLAIN.vtepAddress }]),
  },
];

/** A sender as this kernel can check it. It has no limit on a host that an operator has allowed without one. */
export function supportedSender(sender: Sender, support: Pick<GuardSupport, "lacks">): Sender {
  if (!support.lacks("rate")) return sender;
  const { multicastRate: _, ...unlimited } = sender;
  return unlimited;
}

/**
 * Knows which guards this host's kernel supports. A network that lacks one is refused, unless an operator has
 * allowed that network on this host.
 */
export class GuardSupport implements KernelPart {
  readonly #host: Host;
  readonly #slicer: Slicer;
  /** Most kernels have all guards, and one try costs as much as a try of each. */
  readonly #all: Ability;
  readonly #each: ReadonlyMap<GuardKind["name"], Ability>;

  /** Knows nothing before {@linkcode look}. */
  constructor(host: Host, namespace: Namespace, slicer: Slicer) {
    this.#host = host;
    this.#slicer = slicer;
    const abilityOf = (tables: readonly NftTable[]): Ability =>
      new Ability(async () => await findTableLack(host, namespace, tables) ?? "ok");
    this.#all = abilityOf(GUARDS.map(({ table }) => table));
    this.#each = new Map(GUARDS.map(({ name, table }) => [name, abilityOf([table])]));
  }

  /** Has the next look try the missing guards again: a module may be installed by now. */
  readAgain(): void {
    for (const ability of [this.#all, ...this.#each.values()]) ability.readAgain();
  }

  /** Has the kernel check each guard's table, without making it. */
  async look(): Promise<void> {
    for (const ability of [this.#all, ...this.#each.values()]) {
      if (this.#all.answer === "ok") return;
      await this.#slicer.offThread(() => ability.look());
    }
  }

  /** Whether the kernel does not support this guard. */
  lacks(guard: GuardKind["name"]): boolean {
    return this.#reasonOf(guard) !== null;
  }

  /** How the kernel reads a range of source ports. @throws when that cannot be found out */
  get rangeEnd(): RangeEnd {
    return findRangeEnd(this.#host);
  }

  /** Why the network must not be on this host; null when it may. */
  refusal(network: DesiredNetwork): string | null {
    const lack = network.mayBeUnguarded ? null : this.#describeLack(network);
    return lack === null
      ? null
      : `${lack}. Boot a kernel with full nf_tables support (Linux 5.10 or newer), or ` +
        `accept the risk: agent network update ${network.name} --allow-unguarded ` +
        `${this.#host.hostname()}`;
  }

  /** The networks that are on this host without a guard, because an operator has allowed it. */
  status({ networks }: Desired): { readonly unguarded: readonly UnguardedNetworks[] } {
    const names = new Map<string, string[]>();
    for (const network of networks) {
      const lack = network.mayBeUnguarded ? this.#describeLack(network) : null;
      if (lack !== null) names.set(lack, [...names.get(lack) ?? [], network.name]);
    }
    return { unguarded: [...names].map(([reason, networkNames]) => ({ networkNames, reason })) };
  }

  #reasonOf(guard: GuardKind["name"]): string | null {
    const answer = this.#all.answer === "ok" ? "ok" : this.#each.get(guard)?.answer ?? "ok";
    return answer === "ok" ? null : answer;
  }

  #describeLack(network: DesiredNetwork): string | null {
    const missing = GUARDS.filter(({ name, guards }) => this.lacks(name) && guards(network));
    const [first] = missing;
    if (first === undefined) return null;
    return "the host's kernel does not support the nftables rules that guard networks " +
      `(${this.#reasonOf(first.name)}), so ` +
      missing.map(({ risk }) => risk).join(", and ");
  }
}
