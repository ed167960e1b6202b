/**
 * A network's MTU can be above what passes between sites in one datagram: QUIC and IPv6 need that. The kernel then cuts the ESP
 * packet to the carrier's MTU, so no datagram on the wire is larger than `site-mtu`, and none is a fragment.
 *
 * This table makes two corrections for that. TCP announces segments that need no cutting. Other packets of IPv4 lose the flag
 * "don't fragment", because a VXLAN device on a bridge would refuse them with an ICMP error. They still arrive whole.
 */
import { messageOf } from "../../base/mod.ts";
import {
  ETH_P,
  hasNftTable,
  IPPROTO,
  type NftRule,
  type NftTable,
  packetField,
  type Request,
} from "../../lib/netlink/mod.ts";
import type { KnownFault } from "../../model/mod.ts";
import { HOOKS, type Host, KeptTables } from "../access/mod.ts";
import { FAR_VXLAN } from "../names.ts";
import type { LiveSandbox } from "../networks/live_sandbox.ts";
import type { Sandboxes } from "../networks/sandboxes.ts";
import type { KernelPart, Round } from "../round/kernel_part.ts";

const TABLE = { family: "bridge", name: "agent_pieces" } as const;

/** RFC 791, section 3.1. */
const DONT_FRAGMENT = 0x4000;

/** The headers of IP and TCP, by EtherType. */
const HEADER_BYTES = [[ETH_P.ip, 40], [ETH_P.ipv6, 60]] as const;

/** The table of a network whose packets pass in one piece up to this size. Pure. */
function piecesTable(wholeBytes: number): NftTable {
  const { iifname, oifname, metaProtocol, l4proto, ipLength, ipFragOff } = packetField;
  // In both directions, so it is enough that one end has the table.
  const segments = [iifname, oifname].flatMap((field) =>
    HEADER_BYTES.map(([etherType, headerBytes]): NftRule => [
      { field, is: FAR_VXLAN },
      { field: metaProtocol, is: etherType },
      { field: l4proto, is: IPPROTO.tcp },
      { maxSegmentBytes: wholeBytes - headerBytes },
    ])
  );
  const datagrams: NftRule = [
    { field: oifname, is: FAR_VXLAN },
    { field: metaProtocol, is: ETH_P.ip },
    { field: l4proto, isNot: IPPROTO.tcp },
    { field: ipLength, within: [wholeBytes + 1, 0xffff] },
    { field: ipFragOff, is: DONT_FRAGMENT },
    { rewrite: ipFragOff, to: 0 },
  ];
  return {
    ...TABLE,
    sets: [],
    chains: [{ ...HOOKS.network.pieces, rules: [...segments, datagrams] }],
  };
}

/** A sandbox that has the table, or should have it. */
interface Kept {
  readonly tables: KeptTables;
  /** What the table was last made for; null: it is being deleted. */
  wholeBytes: number | null;
  /** Null: the kernel has taken the last change. */
  fault: KnownFault | null;
}

/** Keeps the tables. A network works without its table: its senders then get the ICMP error. */
export class PiecesPart implements KernelPart {
  readonly #host: Host;
  readonly #sandboxes: Sandboxes;
  readonly #onNews: (name: string) => void;
  readonly #kept = new Map<LiveSandbox, Kept>();
  /** Sandboxes that are known to have no table. They need no socket. */
  readonly #bare = new WeakSet<LiveSandbox>();

  /** @param onNews has the next round look at a sandbox, and begins that round */
  constructor(host: Host, sandboxes: Sandboxes, onNews: (name: string) => void) {
    this.#host = host;
    this.#sandboxes = sandboxes;
    this.#onNews = onNews;
  }

  readAgain(): void {
    for (const { tables } of this.#kept.values()) tables.readAgain();
  }

  plan(round: Round): Promise<readonly string[]> {
    return Promise.resolve(
      this.#due(round).flatMap(({ live, kept, wholeBytes }) => {
        try {
          return planTable(kept, wholeBytes).map((one) => `${live.name}: ${one.describe()}`);
        } catch {
          // Nothing can be done in a kernel without such tables, and `apply` reports that.
          return [];
        }
      }),
    );
  }

  async apply(round: Round): Promise<void> {
    for (const { live, network, kept, wholeBytes } of this.#due(round)) {
      const isRepair = kept.wholeBytes === wholeBytes && kept.fault === null;
      kept.wholeBytes = wholeBytes;
      kept.tables.markRead();
      try {
        const requests = planTable(kept, wholeBytes);
        if (requests.length > 0) {
          // The first table of its family makes the kernel load a module.
          await kept.tables.connection.transactOffThread(requests);
          round.note(live.name, 1, isRepair ? [`the table ${TABLE.name}`] : []);
        }
        kept.fault = null;
      } catch (error) {
        const reason = messageOf(error);
        kept.fault = { code: "no-pieces", subject: network, arguments: { reason } };
      }
      if (wholeBytes === null) this.#forget(live);
    }
  }

  faults(): readonly KnownFault[] {
    return [...this.#kept.values()].flatMap(({ fault }) => fault ?? []);
  }

  /** Our sockets would keep the namespace of a sandbox that is gone. */
  endRound(): void {
    for (const live of this.#kept.keys()) {
      if (this.#sandboxes.get(live.name) !== live) this.#forget(live);
    }
  }

  close(): void {
    for (const live of this.#kept.keys()) this.#forget(live);
  }

  #due({ names, wanted }: Round): readonly Due[] {
    return [...names].flatMap((name) => {
      const [live, network] = [this.#sandboxes.get(name), wanted.networks.get(name)];
      if (live === null || network === undefined) return [];
      if (this.#sandboxes.owner(live) !== network.id) return [];
      const wholeBytes = network.far?.wholeBytes ?? null;
      if (wholeBytes === null && !this.#mayHaveTable(live)) return [];
      const kept = this.#keep(live);
      const isRight = kept.wholeBytes === wholeBytes && !kept.tables.isStale;
      return isRight ? [] : [{ live, network: network.name, kept, wholeBytes }];
    });
  }

  /** An earlier agent may have left one. */
  #mayHaveTable(live: LiveSandbox): boolean {
    if (this.#kept.has(live)) return true;
    if (this.#bare.has(live)) return false;
    try {
      if (hasNftTable(live.portTables.connection, TABLE)) return true;
    } catch {
      // A kernel without nf_tables has no table.
    }
    this.#bare.add(live);
    return false;
  }

  #keep(live: LiveSandbox): Kept {
    const kept = this.#kept.get(live) ?? {
      tables: new KeptTables(this.#host, live.namespace, [TABLE], () => this.#onNews(live.name)),
      wholeBytes: null,
      fault: null,
    };
    this.#kept.set(live, kept);
    this.#bare.delete(live);
    return kept;
  }

  #forget(live: LiveSandbox): void {
    this.#kept.get(live)?.tables.close();
    this.#kept.delete(live);
  }
}

/** A table that may have to change. */
interface Due {
  readonly live: LiveSandbox;
  /** Name of the sandbox's network. */
  readonly network: string;
  readonly kept: Kept;
  readonly wholeBytes: number | null;
}

function planTable({ tables }: Kept, wholeBytes: number | null): readonly Request[] {
  return wholeBytes === null ? tables.planDeletion(TABLE) : tables.plan(piecesTable(wholeBytes));
}
