/**
 * While the agent is away, a container's runtime would answer in its place. It knows only its own host, and sends other names
 * outside. So a second table outlasts the agent, and drops the DNS queries that the first one has not led to it. Clients ask again.
 *
 * It drops at the input: the query if the server is on the loopback device, and else the answer. A drop at the output would fail
 * the client's `send`, and glibc would give up at once.
 *
 * The first such query starts a timer in the kernel. After it, the runtime answers, so that outside names go on. A new agent
 * replaces the table, which resets the timer. So a running agent has nothing to renew.
 */
import { existsSync, readdirSync } from "node:fs";
import { IpAddress } from "../../base/mod.ts";
import {
  Connection,
  conntrackTuple,
  deleteNftTable,
  hasNftTable,
  type NftRule,
  type NftSet,
  type NftTable,
  packetField,
} from "../../lib/netlink/mod.ts";
import { openNamespace, openNetlinkSocket } from "../../lib/sys/mod.ts";
import { DNS_PORT } from "../../protocol/mod.ts";

/** How long queries are dropped. */
const HOLD_MS = 15_000;

/** Where Docker and Podman keep the namespaces of containers by default. */
const NAMESPACE_DIRECTORIES = ["/run/docker/netns", "/run/netns"];

/** Identifies the table. */
export const HOLDING_TABLE = { family: "ip", name: "agent_names_held" } as const;

/** The table for a container with these name servers. `ownMark` is that of the agent's own queries to them. */
export function holdingTable(servers: readonly string[], ownMark: number): NftTable {
  const { ctMark, metaMark } = packetField;
  const answerer = conntrackTuple("reply").source[4];
  const fields = [answerer];
  const set: Omit<NftSet, "name"> = {
    key: ["ipv4_addr"],
    counting: false,
    elements: [],
    maxElements: servers.length,
  };
  const rules = servers.map((server): NftRule => [
    { field: answerer, is: IpAddress.parse(server) },
    { field: ctMark, isNot: ownMark },
    // Docker's own rules have changed the port by now.
    { field: conntrackTuple("original").port, is: DNS_PORT },
    { jump: "hold" },
  ]);
  return {
    ...HOLDING_TABLE,
    sets: [{ ...set, name: "held", timeoutMs: HOLD_MS }, { ...set, name: "asked" }],
    chains: [
      {
        name: "output",
        hook: "output",
        priority: 0,
        rules: [[{ field: metaMark, is: ownMark }, { set: ctMark, to: ownMark }]],
      },
      { name: "input", hook: "input", priority: 0, rules },
      {
        name: "hold",
        rules: [
          [{ fields, in: "held" }, "drop"],
          [{ fields, in: "asked" }, "accept"],
          [{ fields, addTo: "held" }, { fields, addTo: "asked" }, "drop"],
        ],
      },
    ],
  };
}

/** No agent will come back, so the runtimes answer from now on. A table that this misses lets go by its timer. */
export function releaseHeldQueries(): void {
  for (const directory of NAMESPACE_DIRECTORIES.filter((one) => existsSync(one))) {
    for (const name of readdirSync(directory)) {
      try {
        using stack = new DisposableStack();
        const namespace = stack.use(openNamespace(`${directory}/${name}`));
        const connection = new Connection(openNetlinkSocket({ family: "netfilter", namespace }));
        stack.defer(() => connection.close());
        if (hasNftTable(connection, HOLDING_TABLE)) {
          connection.transact([deleteNftTable(HOLDING_TABLE)]);
        }
      } catch {
        // The container has just ended, or the kernel has no nftables.
      }
    }
  }
}
