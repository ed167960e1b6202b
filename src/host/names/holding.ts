/**
 * While the agent is away, a container's runtime would answer in its place. It knows only its own host, and sends other names
 * outside. So a second table outlasts the agent, and drops the DNS queries that the first one has not led to it. Clients ask again.
 *
 * The first such query starts a timer in the kernel. After it, the runtime answers, so that outside names go on. A new agent
 * replaces the table, which resets the timer. So a running agent has nothing to renew.
 */
import { IpAddress } from "../../base/mod.ts";
import {
  conntrackDirection,
  conntrackTuple,
  type NftRule,
  type NftSet,
  type NftTable,
  packetField,
} from "../../lib/netlink/mod.ts";
import { DNS_PORT } from "../../protocol/mod.ts";

/** How long queries are dropped. */
const HOLD_MS = 15_000;

/** Identifies the table. */
export const HOLDING_TABLE = { family: "ip", name: "agent_names_held" } as const;

/** The table for a container with these name servers. `ownMark` is that of the agent's own queries to them. */
export function holdingTable(servers: readonly string[], ownMark: number): NftTable {
  const { ctDirection, ipDaddr, metaMark } = packetField;
  const fields = [ipDaddr];
  const set: Omit<NftSet, "name"> = {
    key: ["ipv4_addr"],
    counting: false,
    elements: [],
    maxElements: servers.length,
  };
  const rules = servers.map((server): NftRule => [
    { field: ipDaddr, is: IpAddress.parse(server) },
    { field: metaMark, isNot: ownMark },
    { field: ctDirection, is: conntrackDirection.original },
    // Docker's own rules have changed the port by now.
    { field: conntrackTuple("original").port, is: DNS_PORT },
    { jump: "hold" },
  ]);
  return {
    ...HOLDING_TABLE,
    sets: [{ ...set, name: "held", timeoutMs: HOLD_MS }, { ...set, name: "asked" }],
    chains: [{ name: "output", hook: "output", priority: 0, rules }, {
      name: "hold",
      rules: [
        [{ fields, in: "held" }, "drop"],
        [{ fields, in: "asked" }, "accept"],
        [{ fields, addTo: "held" }, { fields, addTo: "asked" }, "drop"],
      ],
    }],
  };
}
