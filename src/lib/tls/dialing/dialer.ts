import type { TLSSocket } from "node:tls";
import { type Clock, parseNamedAddress } from "../../../base/mod.ts";
import {
  digestOfRoots,
  managerServerName,
  type PeerIdentity,
  PeerVerifier,
  type Trust,
} from "../../ca/mod.ts";
import { Deadline, type DialStage } from "../deadline.ts";
import { ConnectionTable } from "../listening/connection_table.ts";
import type { ByteStream } from "../listening/upgrade.ts";
import { outdatedPeerOf } from "../outdated.ts";
import type { TlsIdentity } from "../peer.ts";
import type { FoundAddress } from "./address_search.ts";
import { diagnose } from "./diagnose.ts";
import { readAnswer, streamAnswer } from "./dial_answer.ts";
import { TlsDialError } from "./dial_error.ts";
import { type DialWay, exchangeHeaders } from "./dial_exchange.ts";
import { DialTurns } from "./dial_turns.ts";
import type {
  DialerOptions,
  DialRequest,
  DialResponse,
  DialRoute,
  DialStream,
} from "./dial_types.ts";
import { exchangeUpgrade, type UpgradeRequest } from "./dial_upgrade.ts";
import { isUnknownRoot, LaterRoots } from "./later_roots.ts";
import { Locator } from "./locator.ts";
import { sightManager } from "./sighting.ts";
import {
  type Connecting,
  type DialedConnection,
  VerifiedAgent,
  verifyManager,
} from "./verified_agent.ts";

const DEFAULT_TIMEOUT_MS = 10_000;
/**
 * How long an unused connection stays open. The listener waits longer, so that it does not end a connection
 * just when it is used again. A host at the slowest pace reports before that.
 */
const IDLE_TIMEOUT_MS = 45_000;

/** Makes requests to managers of one cluster. */
export class Dialer {
  readonly #clock: Clock;
  readonly #screen: DialerOptions["screen"];
  readonly #slackMs: DialerOptions["slackMs"];
  readonly #verifier: PeerVerifier;
  readonly #links: ConnectionTable<DialedConnection>;
  #identity: TlsIdentity | null;
  #trust: Trust;
  #laterRoots: LaterRoots;
  readonly #onLaterRoots: DialerOptions["onLaterRoots"];
  #asking = new AbortController();
  readonly #connecting = new Map<TLSSocket, Connecting>();
  /** When each address has last accepted a connection. */
  readonly #acceptedAtMs = new Map<string, number>();
  readonly #turns = new DialTurns();
  readonly #locator: Locator;
  #pooled: VerifiedAgent;

  /**
   * Makes no connection yet.
   *
   * @throws {RootRejectedError} when `trust` is broken
   */
  constructor(options: DialerOptions) {
    this.#clock = options.clock;
    this.#screen = options.screen;
    this.#slackMs = options.slackMs;
    this.#identity = options.identity;
    this.#trust = options.trust;
    this.#laterRoots = new LaterRoots(options.trust, options.clock);
    this.#onLaterRoots = options.onLaterRoots;
    this.#verifier = new PeerVerifier(options.trust);
    this.#links = new ConnectionTable(options.clock, () => this.#closeIdle());
    this.#pooled = this.#newAgent("keep");
    this.#locator = new Locator({
      ...options,
      sight: async (address, signal, onConnected) => {
        const looker = { clusterId: this.#trust.clusterId, identity: this.#identity, signal };
        const { id, certificate } = await sightManager(address, { ...looker, onConnected });
        const verdict = verifyManager(address, certificate, this.#verifier, this.#clock.nowMs());
        return { id, isProved: !(verdict instanceof Error) || outdatedPeerOf(verdict) !== null };
      },
    });
  }

  /** The IP address and port at which the manager that is known under this address has last answered. */
  reachedAt(address: string): string {
    return this.#locator.lastAddress(address) ?? address;
  }

  /**
   * Looks afresh for an address at which a manager answers, and remembers nothing.
   *
   * @throws {TlsDialError} when it answers at none
   */
  search(route: DialRoute, timeoutMs: number): Promise<FoundAddress> {
    return this.#locator.searchOnce(route, timeoutMs);
  }

  /** Shows this certificate on new connections. Requests that have begun still finish. */
  setIdentity(identity: TlsIdentity): void {
    this.#identity = identity;
    this.#replacePool();
  }

  /** Trusts only these roots from now on, and ends connections to servers that they do not cover. */
  setTrust(trust: Trust): void {
    this.#useTrust(trust);
    this.#laterRoots = new LaterRoots(trust, this.#clock);
  }

  #useTrust(trust: Trust): void {
    this.#verifier.setTrust(trust);
    this.#trust = trust;
    const nowMs = this.#clock.nowMs();
    for (const { socket, server, certificate } of this.#links.values()) {
      const peer = verifyManager(server.address, certificate, this.#verifier, nowMs);
      if (peer instanceof Error) socket.destroy();
    }
  }

  /**
   * Sends a request and reads the answer, whatever its status.
   *
   * @throws {TlsDialError} when there is no complete answer; the signal's reason when it aborts
   */
  request(request: DialRequest): Promise<DialResponse> {
    return this.#locator.dial(request, (at) => this.#withLaterRoots(() => this.#request(at)));
  }

  async #request(request: DialRequest): Promise<DialResponse> {
    const { address, freshConnection = false } = request;
    const deadline = this.#deadlineOf(request);
    const agent = freshConnection ? this.#newAgent("once") : null;
    const send = (onConnected?: () => void) =>
      this.#exchange(
        address,
        agent ?? this.#pooled,
        deadline,
        (way) => exchangeHeaders(request, way, onConnected),
      );
    try {
      const begun = await (agent === null ? this.#turns.inTurn(address, deadline, send) : send());
      return await readAnswer(begun, request, deadline);
    } catch (error) {
      // A router that has forgotten one connection has forgotten the idle ones, too. Each would cost a try.
      const isLost = error instanceof TlsDialError && ["timeout", "closed"].includes(error.code);
      if (isLost && agent === null) this.#closeIdleTo(address);
      throw error;
    } finally {
      deadline.cancel();
      agent?.closeConnecting();
    }
  }

  /**
   * Like {@linkcode Dialer.request}, but on its own connection, and without waiting for the body.
   *
   * @throws {TlsDialError} when no answer begins; the signal's reason when it aborts
   */
  openStream(request: DialRequest): Promise<DialStream> {
    return this.#locator.dial(request, (at) => this.#withLaterRoots(() => this.#openStream(at)));
  }

  async #openStream(request: DialRequest): Promise<DialStream> {
    const agent = this.#newAgent("once");
    const deadline = this.#deadlineOf(request);
    try {
      const begun = await this.#exchange(
        request.address,
        agent,
        deadline,
        (way) => exchangeHeaders(request, way),
      );
      return streamAnswer(begun, request, deadline);
    } catch (error) {
      deadline.cancel();
      agent.closeConnecting();
      throw error;
    }
  }

  /**
   * Switches from HTTP to a different protocol, on its own connection with a full handshake.
   *
   * @throws {TlsDialError} with code `protocol` when the manager does not agree; otherwise as
   * {@linkcode Dialer.request}
   */
  openUpgrade(request: UpgradeRequest): Promise<ByteStream> {
    return this.#locator.dial(request, (at) => this.#upgradeAt(at));
  }

  async #upgradeAt(request: UpgradeRequest): Promise<ByteStream> {
    try {
      return await this.#withLaterRoots(() => this.#openUpgrade(request, null));
    } catch (error) {
      const outdated = outdatedPeerOf(error);
      if (outdated === null || request.acceptsOutdated?.(outdated) !== true) throw error;
      return await this.#openUpgrade(request, outdated);
    }
  }

  async #openUpgrade(
    request: UpgradeRequest,
    outdated: PeerIdentity | null,
  ): Promise<ByteStream> {
    const agent = this.#newAgent("once", outdated);
    const deadline = this.#deadlineOf(request);
    const dates = { clock: this.#clock, isOutdated: outdated !== null };
    try {
      return await this.#exchange(
        request.address,
        agent,
        deadline,
        (way) => exchangeUpgrade(request, { ...way, ...dates }),
      );
    } finally {
      deadline.cancel();
      agent.closeConnecting();
    }
  }

  /** Ends every connection; requests under way fail. */
  closeAll(): void {
    for (const socket of [...this.#connecting.keys()]) socket.destroy();
    this.#links.closeAll();
    this.#acceptedAtMs.clear();
    this.#turns.closeAll();
    this.#locator.closeAll();
    this.#asking.abort();
    this.#asking = new AbortController();
  }

  /** Asks a server for later roots, if the options allow them. Resolves with whether it has shown any. */
  async askForRoots(address: string): Promise<boolean> {
    if (this.#onLaterRoots === undefined) return false;
    if (!await this.#laterRoots.ask(address, this.#asking.signal)) return false;
    const { trust } = this.#laterRoots;
    // Several requests may have asked at once.
    if (digestOfRoots(trust.roots) === digestOfRoots(this.#trust.roots)) return true;
    this.#useTrust(trust);
    this.#onLaterRoots(this.#trust);
    return true;
  }

  /** A second try is safe: a server that is not trusted has got no byte of the request. */
  async #withLaterRoots<Result>(dial: () => Promise<Result>): Promise<Result> {
    const { signal } = this.#asking;
    try {
      return await dial();
    } catch (error) {
      if (!isUnknownRoot(error) || signal.aborted || !await this.askForRoots(error.address)) {
        throw error;
      }
      return await dial();
    }
  }

  #deadlineOf(
    request: Pick<DialRequest, "address" | "signal" | "timeoutMs">,
  ): Deadline {
    const { address, signal, timeoutMs = DEFAULT_TIMEOUT_MS } = request;
    const beganMs = this.#clock.monotonicMs();
    const stage = (): DialStage => {
      const dialled = parseNamedAddress(address).address;
      const stages = [...this.#connecting.values()].filter((to) => to.address === dialled)
        .map((to) => to.stage);
      if (stages.includes("handshake")) return "handshake";
      // The connection that is still being made may be that of a later request.
      if ((this.#acceptedAtMs.get(dialled) ?? -Infinity) >= beganMs) return "established";
      return stages.includes("connecting") ? "connecting" : "established";
    };
    return new Deadline({
      clock: this.#clock,
      address,
      timeoutMs,
      stage,
      ...(signal && { signal }),
    });
  }

  #newAgent(pooling: "keep" | "once", outdated: PeerIdentity | null = null): VerifiedAgent {
    return new VerifiedAgent({
      identity: this.#identity,
      trust: () => this.#trust,
      verifier: this.#verifier,
      screen: this.#screen,
      slackMs: this.#slackMs,
      clock: this.#clock,
      links: this.#links,
      connecting: this.#connecting,
      outdated,
      pooling,
      onAccepted: (address) => this.#acceptedAtMs.set(address, this.#clock.monotonicMs()),
      onIdle: (address) => this.#turns.admitNext(address),
    });
  }

  /** Stops using the open connections that show this key. Requests that have begun still finish. */
  retire({ spkiHash }: PeerIdentity): void {
    const pooled = this.#links.values().filter(({ agent }) => agent === this.#pooled);
    if (pooled.some(({ peer }) => peer.spkiHash === spkiHash)) this.#replacePool();
  }

  #replacePool(): void {
    const old = this.#pooled;
    this.#pooled = this.#newAgent("keep");
    old.retire();
  }

  #closeIdle(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const { socket, idleSinceMs } of this.#links.values()) {
      if (idleSinceMs !== null && nowMs - idleSinceMs >= IDLE_TIMEOUT_MS) socket.destroy();
    }
  }

  #closeIdleTo(address: string): void {
    for (const { socket, server, idleSinceMs } of this.#links.values()) {
      if (idleSinceMs !== null && server.address === address) socket.destroy();
    }
  }

  /** Runs an exchange, and explains its failure. */
  async #exchange<Result>(
    address: string,
    agent: VerifiedAgent,
    deadline: Deadline,
    run: (way: DialWay) => Promise<Result>,
  ): Promise<Result> {
    const server = parseNamedAddress(address);
    const servername = managerServerName(this.#trust.clusterId);
    try {
      return await run({ server, servername, agent, links: this.#links, deadline });
    } catch (cause) {
      if (deadline.error !== null) throw deadline.error;
      throw await diagnose(server, servername, this.#verifier, this.#clock, cause);
    }
  }
}
