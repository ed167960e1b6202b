/**
 * A container of Docker asks dockerd at 127.0.0.11, which knows only the containers of its own host. A driver cannot
 * name a different server. So the agent listens inside the container, and this table there leads questions to it first:
 *
 * ```
 * table ip agent_names {
 *   flags owner                      # it ends with the agent, and dockerd answers alone again
 *   chain output { type nat hook output priority -101
 *     ip daddr 127.0.0.11 ip saddr != 127.0.0.12 udp dport 53 dnat to 127.0.0.12:61053
 *     ip daddr 127.0.0.11 ip saddr != 127.0.0.12 tcp dport 53 dnat to 127.0.0.12:61053 }
 * }
 * ```
 *
 * It would be simpler to catch the questions that dockerd passes on. But dockerd sends those from the host's namespace
 * if the host uses systemd-resolved, and from version 28 on always.
 */
import { Socket } from "node:net";
import { type Bytes, IpAddress, messageOf, RepeatingTask, socketAddress } from "../../base/mod.ts";
import {
  Connection,
  deleteFlow,
  dumpFlows,
  type NftTable,
  packetField,
  replaceNftTable,
} from "../../lib/netlink/mod.ts";
import {
  connectTcp,
  type LocalAddress,
  openNamespace,
  openNetlinkSocket,
  SyscallError,
  systemClock,
  type Watcher,
} from "../../lib/sys/mod.ts";
import {
  askByTcp,
  DNS_PORT,
  type NameServer,
  type Question,
  type Resolver,
  serveDns,
} from "../names/mod.ts";
import type { ContainerResolvers } from "./host.ts";

const DOCKERD = socketAddress("127.0.0.11", DNS_PORT);
const OWN_IP = "127.0.0.12";
/** Not 53, which the container may need itself, and above the ports that the kernel gives to clients. */
const OWN_PORT = 61_053;
const PROTOCOLS = { tcp: 6, udp: 17 } as const;

/** How long dockerd may take. It waits 4 s for each of its servers. */
const DOCKERD_ANSWER_MS = 12_000;
/**
 * How often to look for the namespace of a container that starts. Docker before version 28 makes it after its last
 * call to the driver, some 100 ms before the container's program runs.
 */
const STARTING_MS = 5;
/** How long a start may take. After that, a failure is a problem, and is tried again less often. */
const START_MS = 30_000;

/** While a container starts, its path is missing, then is no namespace, and then lacks its loopback address. */
const NOT_YET = ["ENOENT", "EINVAL", "EADDRNOTAVAIL"];

const TABLE: NftTable = {
  family: "ip",
  name: "agent_names",
  owned: true,
  sets: [],
  chains: [{
    name: "output",
    type: "nat",
    hook: "output",
    // Just before Docker's own rules.
    priority: -101,
    rules: Object.values(PROTOCOLS).map((protocol) => [
      { field: packetField.ipDaddr, is: IpAddress.parse(DOCKERD.host) },
      { field: packetField.ipSaddr, isNot: IpAddress.parse(OWN_IP) },
      { field: packetField.l4proto, is: protocol },
      { field: packetField.thDport, is: DNS_PORT },
      { dnat: { address: IpAddress.parse(OWN_IP), port: OWN_PORT } },
    ]),
  }],
};

interface Container {
  readonly sinceMs: number;
  open: Disposable | null;
  problem: string | null;
}

/** Answers the names of the cluster inside Docker's containers. */
export class DockerResolvers implements ContainerResolvers {
  readonly #watcher: Watcher;
  readonly #server: NameServer;
  /** By the path of the namespace. */
  readonly #containers = new Map<string, Container>();
  readonly #opening = new RepeatingTask(systemClock, () => this.#openMissing());

  /** `watcher` reports datagrams. */
  constructor(watcher: Watcher, server: NameServer) {
    this.#watcher = watcher;
    this.#server = server;
  }

  /** Answers in the namespaces at these paths as soon as they exist, and in no others. */
  keep(paths: ReadonlySet<string>): void {
    for (const [path, { open }] of this.#containers) {
      if (paths.has(path)) continue;
      open?.[Symbol.dispose]();
      this.#containers.delete(path);
    }
    for (const path of paths) {
      if (this.#containers.has(path)) continue;
      this.#containers.set(path, { sinceMs: systemClock.monotonicMs(), open: null, problem: null });
    }
    void this.#opening.want();
  }

  /** Why it does not answer in some containers. */
  problems(): readonly string[] {
    return [...this.#containers.values()].flatMap(({ problem }) => problem ?? []);
  }

  #openMissing(): void {
    for (const [path, container] of this.#containers) {
      try {
        container.open ??= this.#open(path);
        container.problem = null;
      } catch (error) {
        const isEarly = systemClock.monotonicMs() - container.sinceMs < START_MS;
        if (isEarly && error instanceof SyscallError && NOT_YET.includes(error.errnoName)) {
          this.#opening.later(STARTING_MS);
          continue;
        }
        container.problem = `A container finds no names of other hosts (${messageOf(error)}). ` +
          `That needs Linux 5.13 and its port ${OWN_PORT}, or else --dns with the first address of its network`;
      }
    }
  }

  #open(path: string): Disposable {
    using stack = new DisposableStack();
    const namespace = stack.use(openNamespace(path));
    const answer = this.#server.inFrontOf(this.#dockerd({ namespace, ip: OWN_IP, port: 0 }), path);
    stack.defer(serveDns(this.#watcher, { namespace, ip: OWN_IP, port: OWN_PORT }, answer));
    const connection = new Connection(openNetlinkSocket({ family: "netfilter", namespace }));
    stack.defer(() => connection.close());
    connection.transact(replaceNftTable(TABLE));
    // A client that keeps its socket, as nginx does, would otherwise stay with dockerd after the agent's restart.
    const flows = connection.dump(
      dumpFlows({ family: 4, protocol: PROTOCOLS.udp, destinationPort: DNS_PORT }),
    );
    connection.batch(
      flows.filter(({ answeredBy }) => `${answeredBy}` === DOCKERD.host).map(deleteFlow),
    );
    return stack.move();
  }

  #dockerd(from: LocalAddress): Resolver {
    return {
      answerMs: DOCKERD_ANSWER_MS,
      servers: () => [DOCKERD.host],
      ask: (question) =>
        question.transport === "udp"
          ? this.#askByUdp(from, question)
          : askByTcp(new Socket({ fd: connectTcp(from, DOCKERD) }), question),
    };
  }

  #askByUdp(from: LocalAddress, { query, isReply, signal }: Question): Promise<Bytes> {
    const { promise, resolve, reject } = Promise.withResolvers<Bytes>();
    const channel = this.#watcher.openDatagrams(from, (reply) => isReply(reply) && resolve(reply));
    signal.addEventListener("abort", () => reject(signal.reason));
    channel.send(query, DOCKERD);
    return promise.finally(() => channel.close());
  }
}
