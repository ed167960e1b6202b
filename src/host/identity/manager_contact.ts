import { type Bytes, type Id, messageOf } from "../../base/mod.ts";
import { type ByteStream, Dialer } from "../../lib/tls/mod.ts";
import type { FollowOptions, ManagerAddress } from "../../model/mod.ts";
import { Header, incarnationHeader } from "../../protocol/mod.ts";
import { dialAddressOf, ManagerKeys } from "../../protocol/trust/mod.ts";
import type { HostAgentOptions } from "../host_agent_options.ts";
import { DialOrders } from "../leader/dial_trial.ts";
import { LeaderLink } from "../leader/leader_link.ts";
import type { ReceivedProjection } from "../leader/projection_assembly.ts";
import type { LineFacts } from "../leader/slow_link.ts";
import { type Greeting, greetManager } from "./greet_manager.ts";
import type { IdentityStore } from "./identity.ts";
import { KnownIncarnation } from "./known_incarnation.ts";
import { LastAddresses } from "./last_addresses.ts";

/** How long a manager may take to answer. The kernel gives up on an unused address of its link after this time, too. */
const FIND_TIMEOUT_MS = 3_000;
/** How long a manager may take to switch protocols, on a link that is not slow. */
const UPGRADE_TIMEOUT_MS = 4_000;

/** How long one part of a download may take. */
const FETCH_TIMEOUT_MS = 30_000;

/** The managers that this node believes, and its connections to them. */
export class ManagerContact {
  readonly incarnation: KnownIncarnation;
  readonly dialer: Dialer;
  readonly link: LeaderLink;
  readonly dialOrders: DialOrders;
  readonly #options: HostAgentOptions;
  readonly #keys: ManagerKeys;
  /** The projection that came last. */
  #received: ReceivedProjection | null = null;
  /** Counts to the manager that downloads come from. */
  #source: number | null = null;

  constructor(store: IdentityStore, options: HostAgentOptions, line: LineFacts) {
    this.#options = options;
    const { clock, random, logger } = options;
    const { nodeId, managers } = store.readRecord();
    const { identity, trust } = store.readTls();
    this.incarnation = new KnownIncarnation(store, options.onManagers);
    const keys = new ManagerKeys(() => this.incarnation.managers, clock);
    this.#keys = keys;
    this.dialer = new Dialer({
      identity,
      trust,
      clock,
      screen: (peer, address) => keys.screen(peer, address, this.incarnation),
      onLaterRoots: () => {},
      memory: new LastAddresses(options.files, logger),
      routeOf: (address) => this.link.routes.routeOf(address),
      slackMs: () => this.link.measuredSlackMs,
    });
    this.link = new LeaderLink({
      dialer: this.dialer,
      managers,
      keys,
      clock,
      random,
      logger,
      line,
      selfId: nodeId,
      givenAddress: () => this.incarnation.givenAddress,
      headers: () => this.#headers(),
      onConfirmed: () => this.#takeManagers(),
    });
    this.dialOrders = new DialOrders({
      dialer: this.dialer,
      link: this.link,
      clock,
      logger,
      controlAddress: () => options.facts().controlAddress,
    });
  }

  /** Takes the managers that came with a projection. */
  take(received: ReceivedProjection): void {
    this.#received = received;
    this.#takeManagers();
  }

  /** A known manager, perhaps this host, has a new address. Ends the tries at the old one. */
  relocate(manager: ManagerAddress): void {
    if (this.link.relocate(manager)) this.dialer.closeAll();
  }

  /** Whether this known manager answers at this address within 3 s. */
  async finds({ id, address }: ManagerAddress): Promise<boolean> {
    const { managers } = this.incarnation;
    if (!managers.some((manager) => manager.id === id)) return false;
    const found = await greetManager(this.dialer, address, FIND_TIMEOUT_MS, managers);
    return !(found instanceof Error) && found.peer.id === id && this.#keys.knows(found.peer);
  }

  /** Makes a connection for a different protocol than HTTP, on the ways of all others; null: no such manager is known. */
  openUpgrade(id: Id, protocol: string): Promise<ByteStream> | null {
    const manager = this.incarnation.managers.find((one) => one.id === id);
    if (manager === undefined) return null;
    const address = dialAddressOf(manager);
    const timeoutMs = UPGRADE_TIMEOUT_MS + this.link.slackMs;
    return this.dialer.openUpgrade({ address, path: "/", protocol, timeoutMs }).then((stream) => {
      if (stream.peer.id === id) return stream;
      stream.close();
      throw new Error(`A different manager answers at ${address}`);
    });
  }

  /** Reads a path that every manager answers by itself. Each host begins at a random manager, and stays while that one answers. */
  async fetchFromAny(path: string): Promise<Bytes> {
    const { managers } = this.incarnation;
    const first = this.#source ??= this.#options.random.below(managers.length);
    let failure = "";
    for (const manager of [...managers.slice(first), ...managers.slice(0, first)]) {
      const request = {
        address: dialAddressOf(manager),
        method: "GET",
        path,
        timeoutMs: FETCH_TIMEOUT_MS,
      };
      const answer = await this.dialer.request(request).catch(messageOf);
      if (typeof answer !== "string" && answer.status === 200) {
        this.#source = managers.indexOf(manager);
        return answer.body;
      }
      failure = typeof answer === "string" ? answer : `${request.address} answers ${answer.status}`;
    }
    throw new Error(
      `Cannot download the program from any manager: ${failure}. If this persists, run ` +
        "`agent upgrade start` again",
    );
  }

  /** Replaces all managers by the one that a person has named. */
  follow(givenAddress: string, found: Greeting, options: FollowOptions): void {
    const { id, spkiHash } = found.peer;
    const managers = [{ id, address: found.address, keys: [spkiHash] }];
    this.incarnation.follow(managers, found.incarnation, { ...options, givenAddress });
    this.link.setManagers(managers);
    this.link.forgetLeader();
  }

  close(): void {
    this.dialOrders.close();
    this.link.close();
    this.dialer.closeAll();
  }

  /** What this node says of itself in each request. */
  #headers(): Readonly<Record<string, string>> {
    const { change, moveId = null } = this.#options.addresses;
    return {
      ...incarnationHeader(this.incarnation.known),
      ...(this.link.isUnlisted && { [Header.hostname]: this.#options.facts().hostname }),
      ...(change !== null && { [Header.machine]: change }),
      ...(moveId !== null && { [Header.move]: moveId }),
      [Header.boot]: this.#options.boot.text,
    };
  }

  #takeManagers(): void {
    if (this.#received === null) return;
    const leader = this.link.isConfirmed ? "confirmed" : "unconfirmed";
    this.link.setManagers(this.incarnation.take(this.#received, leader));
  }
}
