import type { Bytes, Clock, Id, Random } from "../../../base/mod.ts";
import type { LocalEndpoint } from "../../../model/mod.ts";
import { answerQuestion } from "./answer.ts";
import { NOERROR, REFUSED } from "./constants.ts";
import { Directory, type NetworkNames } from "./directory.ts";
import { Forwarder, type HostResolver } from "./forwarder.ts";
import { type DnsTransport, readQuery, writeAnswer, writeFailure } from "./message.ts";

/** Where a message comes from. */
export interface QuerySource {
  /** The network on which it was sent. */
  readonly networkId: Id;
  /** The address of the workload there. */
  readonly ip: string;
  /** The answer goes back the same way. */
  readonly transport: DnsTransport;
}

/** What a {@linkcode NameServer} works with. */
export interface NameServerOptions {
  /** For names that are not ours. */
  readonly resolver: HostResolver;
  /** For the time that a server of the host may take. */
  readonly clock: Clock;
  /** For ids, and for the order of addresses. */
  readonly random: Random;
}

/** Answers the workloads of one host. */
export class NameServer {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #forwarder: Forwarder;
  #directory = new Directory([], []);

  /** Answers nothing before the first {@linkcode NameServer.update}. */
  constructor({ resolver, clock, random }: NameServerOptions) {
    this.#clock = clock;
    this.#random = random;
    this.#forwarder = new Forwarder(resolver, clock, random);
  }

  /** Replaces the names, and the workloads of this host that may ask for them. */
  update(
    { networks }: { readonly networks: readonly NetworkNames[] },
    local: readonly LocalEndpoint[],
  ): void {
    this.#directory = new Directory(networks, local);
  }

  /** The answer to a message; null when it deserves none. It never rejects. */
  async answer(message: Bytes, { networkId, ip, transport }: QuerySource): Promise<Bytes | null> {
    const query = readQuery(message);
    const client = this.#directory.find(networkId, ip);
    if (query === null || client === null) return null;
    const answer = answerQuestion(query, client.networks, this.#random);
    if (answer !== null) return writeAnswer(query, transport, answer.code, answer.records);
    // The host's resolver would carry data out of these networks in the names that it is asked for.
    const hasWayOut = client.networks.some(({ internal }) => !internal);
    if (!hasWayOut) return writeFailure(query, REFUSED);
    return await this.#forwarder.forward(query, transport, client.id);
  }

  /**
   * Answers a container whose runtime has a resolver of its own. That resolver gets all questions but those for names
   * on the container's overlay networks, because it knows the container's other networks and its choice of servers.
   *
   * @param path of the container's namespace
   */
  inFrontOf(
    resolver: HostResolver,
    path: string,
  ): (message: Bytes, transport: DnsTransport) => Promise<Bytes | null> {
    const forwarder = new Forwarder(resolver, this.#clock, this.#random);
    return async (message, transport) => {
      const query = readQuery(message);
      if (query === null) return null;
      const answer = answerQuestion(
        query,
        this.#directory.findAt(path)?.networks ?? [],
        this.#random,
      );
      if (answer?.code === NOERROR) return writeAnswer(query, transport, NOERROR, answer.records);
      return await forwarder.forward(query, transport, path);
    };
  }
}
