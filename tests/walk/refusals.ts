/**
 * Tells which refused frames a move explains. No host of a walk forges a frame. But hosts hear of a moved address one
 * after the other, and until then they disagree on its owner.
 *
 * The agent counts refusals only by sender and network. So a table of the walk counts frames by their inner source, before
 * and behind the agent's chain. The difference is what that chain has dropped.
 *
 * @module
 */
import type { ClusterHost } from "../lab/cluster/cluster.ts";
import { digits, refusedFrames } from "../lab/traffic/false_frames.ts";

export const WITNESS_TABLE = "inet walk_witness";

/** An address of a workload, and the underlay address of a host that it has left or reached. */
export interface Move {
  readonly address: string;
  readonly sender: string;
}

const SENDER = "ip saddr . @th,96,24";
const [ETHER_TYPE, ECHO_KIND] = ["@th,224,16", "@th,216,8"];
/** Where each kind of frame has its source. An echo names a MAC address, which ends with the IPv4 address. */
const SOURCES = [
  [`${ETHER_TYPE} 0x0800`, 4, "@th,336,32"],
  [`${ETHER_TYPE} 0x86dd`, 6, "@th,304,128"],
  [`${ETHER_TYPE} 0x88b6 ${ECHO_KIND} != 2`, 4, "@th,256,32"],
  [`${ETHER_TYPE} 0x88b6 ${ECHO_KIND} 2`, 4, "@th,304,32"],
];

function counting(name: string, priority: number): string {
  const rules = SOURCES.map(([match, family, source]) =>
    `udp dport 19999-28191 ${match} add @${name}${family} { ${SENDER} . ${source} counter }`
  );
  return `set ${name}4 { typeof ${SENDER} . @th,336,32; flags dynamic; size 65535; }
    set ${name}6 { typeof ${SENDER} . @th,304,128; flags dynamic; size 65535; }
    chain ${name} { type filter hook input priority ${priority}; ${rules.join("; ")}; }`;
}

/** What each host had refused when its table began to count. */
const earlier = new WeakMap<ClusterHost, Readonly<Record<string, number>>>();

/** Counts from now on. A host needs it again after a boot, and after a flush of its ruleset. */
export async function watchRefusals(host: ClusterHost): Promise<void> {
  await host.lab.exec(
    "nft",
    `add table ${WITNESS_TABLE}; delete table ${WITNESS_TABLE}
    table ${WITNESS_TABLE} { ${counting("arrived", -1)}\n${counting("passed", 1)}\n}`,
  );
  earlier.set(host, await refusedFrames(host));
}

/** Describes what the host has refused since {@linkcode watchRefusals}, beyond the frames from moved addresses. */
export async function unexplainedRefusals(
  host: ClusterHost,
  moves: readonly Move[],
): Promise<string[]> {
  const refused = await refusedFrames(host);
  const explained = await droppedOf(host, moves);
  return Object.entries(refused).flatMap(([sender, total]) => {
    const before = earlier.get(host)?.[sender] ?? 0;
    // A smaller number is that of a new table.
    const count = (total < before ? total : total - before) - (explained.get(sender) ?? 0);
    return count > 0 ? `${host.name} has refused ${count} of ${sender}` : [];
  });
}

/** The dropped frames from these addresses, by the keys of `refusedFrames`. */
async function droppedOf(host: ClusterHost, moves: readonly Move[]): Promise<Map<string, number>> {
  const dropped = new Map<string, number>();
  if (moves.length === 0) return dropped;
  const moved = new Set(
    moves.map(({ sender, address }) => `${sender} ${BigInt(`0x${digits(address)}`)}`),
  );
  // A frame that passes between two listings must not count as less than none.
  for (const [name, sign] of [["passed", -1], ["arrived", 1]] as const) {
    const list = `nft list set ${WITNESS_TABLE} ${name}`;
    const text = await host.sh(`${list}4 && ${list}6`);
    const elements = text.matchAll(/(\S+) \. (0x\w+) \. (0x\w+) counter packets (\d+)/g);
    for (const [, sender, vni, source, count] of elements) {
      if (!moved.has(`${sender} ${BigInt(source)}`)) continue;
      const key = `${sender} . ${Number(vni)}`;
      dropped.set(key, (dropped.get(key) ?? 0) + sign * Number(count));
    }
  }
  return dropped;
}
