/**
 * A container may ask a name server of its runtime, which knows only the containers of its own host. A driver cannot
 * prevent that. So the agent listens inside the container, and a table there leads questions to it first. For Docker:
 *
 * ```
 * table ip agent_names {
 *   flags owner                      # it ends with the agent: see `holding.ts`
 *   chain output { type nat hook output priority -101
 *     ip daddr 127.0.0.11 meta mark != 0x35 udp dport 53 dnat to 127.0.0.12:61053
 *     ip daddr 127.0.0.11 meta mark != 0x35 tcp dport 53 dnat to 127.0.0.12:61053 }
 * }
 * ```
 *
 * It would be simpler to catch the questions that the runtime passes on. But it sends those from the host's namespace.
 */
import { Socket } from "node:net";
import { type Bytes, IpAddress, socketAddress } from "../../base/mod.ts";
import {
  Connection,
  deleteFlow,
  deleteNftTable,
  dumpFlows,
  type NftRule,
  type NftTable,
  packetField,
  replaceNftTable,
} from "../../lib/netlink/mod.ts";
import {
  connectTcp,
  type LocalAddress,
  openNamespace,
  openNetlinkSocket,
  type Watcher,
} from "../../lib/sys/mod.ts";
import { DNS_PORT } from "../../protocol/mod.ts";
import { askByTcp, askByUdp, type Question } from "./ask_server.ts";
import { HOLDING_TABLE, holdingTable } from "./holding.ts";
import { serveDns } from "./name_service.ts";
import type { NameServer } from "./server/name_server.ts";
import type { RuntimeNames } from "./server/runtime_names.ts";

const OWN_IP = "127.0.0.12";
/** Not 53, which the container may need itself, and above the ports that the kernel gives to clients. */
export const INTERCEPTION_PORT = 61_053;
/** The mark of the questions that the agent passes on to the runtime. */
const OWN_MARK = 0x35;
const PROTOCOLS = { tcp: 6, udp: 17 } as const;
/** How long the runtime may take. dockerd waits 4 s for each of its servers. */
const RUNTIME_ANSWER_MS = 12_000;

/** A container whose runtime has a name server. */
export interface Intercepted {
  /** Of the container's namespace. */
  readonly path: string;
  /** IPv4 addresses of the name servers in its `resolv.conf`. The first is the runtime's, and gets all other names. */
  readonly servers: readonly [string, ...string[]];
  /** What the runtime knows. */
  readonly names: RuntimeNames;
}

/** Disposing it gives the container's DNS queries back to its runtime at once. */
export interface Interception extends Disposable {
  /** Ends it because the agent stops. Queries then wait for the next agent. */
  suspend(): void;
}

/** Answers inside a container until it is disposed. It needs Linux 5.13. @throws {SyscallError | NetlinkError} */
export function intercept(
  watcher: Watcher,
  server: NameServer,
  { path, servers, names }: Intercepted,
): Interception {
  using stack = new DisposableStack();
  const namespace = stack.use(openNamespace(path));
  const from = { namespace, ip: "0.0.0.0", port: 0, mark: OWN_MARK };
  const { answer } = stack.use(server.inFrontOf(path, names, {
    answerMs: RUNTIME_ANSWER_MS,
    servers: () => servers.slice(0, 1),
    ask: (question) => ask(watcher, from, question),
  }));
  stack.defer(serveDns(watcher, { namespace, ip: OWN_IP, port: INTERCEPTION_PORT }, answer));
  const connection = new Connection(openNetlinkSocket({ family: "netfilter", namespace }));
  stack.defer(() => connection.close());
  connection.transact(
    [tableFor(servers), holdingTable(servers, OWN_MARK)].flatMap(replaceNftTable),
  );
  // A client that keeps its socket, as nginx does, would otherwise stay with the runtime after the agent's restart.
  const flows = Object.values(PROTOCOLS).flatMap((protocol) =>
    connection.dump(dumpFlows({ family: 4, protocol, destinationPort: DNS_PORT }))
  );
  connection.batch(
    flows.filter(({ answeredBy }) => servers.includes(`${answeredBy}`)).map(deleteFlow),
  );
  const opened = stack.move();
  return {
    suspend: () => opened.dispose(),
    [Symbol.dispose]: () => {
      try {
        connection.transact([deleteNftTable(HOLDING_TABLE)]);
      } catch {
        // The container has flushed its ruleset. Otherwise the table lets go by itself.
      }
      opened.dispose();
    },
  };
}

function tableFor(servers: readonly string[]): NftTable {
  const rules = servers.flatMap((server) =>
    Object.values(PROTOCOLS).map((protocol): NftRule => [
      { field: packetField.ipDaddr, is: IpAddress.parse(server) },
      { field: packetField.metaMark, isNot: OWN_MARK },
      { field: packetField.l4proto, is: protocol },
      { field: packetField.thDport, is: DNS_PORT },
      { dnat: { address: IpAddress.parse(OWN_IP), port: INTERCEPTION_PORT } },
    ])
  );
  return {
    family: "ip",
    name: "agent_names",
    owned: true,
    sets: [],
    // Just before Docker's own rules.
    chains: [{ name: "output", type: "nat", hook: "output", priority: -101, rules }],
  };
}

function ask(watcher: Watcher, from: LocalAddress, question: Question): Promise<Bytes> {
  if (question.transport === "udp") return askByUdp(watcher, from, question);
  const fd = connectTcp(from, socketAddress(question.server, DNS_PORT));
  return askByTcp(new Socket({ fd }), question);
}
