import { Backoff, type Id, pause, type Random } from "../../base/mod.ts";
import type { PeerIdentity } from "../../lib/ca/mod.ts";
import {
  type Dialer,
  type DialRequest,
  type DialResponse,
  type DialStream,
  TlsDialError,
} from "../../lib/tls/mod.ts";
import type { ManagerAddress } from "../../model/mod.ts";
import { Header, MAX_SLACK_MS, NOT_LEADING } from "../../protocol/mod.ts";
import {
  followRedirects,
  type ManagerKeys,
  type ManagerPlace,
  ManagerRoutes,
  NodeError,
} from "../../protocol/trust/mod.ts";
import { ElectionWatch } from "./election/election_watch.ts";
import { type Claimant, LeaderCheck } from "./leader_check.ts";
import { LeaderChoice } from "./leader_choice.ts";
import { LeaderWatch } from "./leader_watch.ts";
import { ManagerList, type ManagerListOptions } from "./manager_list.ts";
import { DialFailures, noLeader, otherIncarnation, rejectionOf, unknownKey } from "./no_leader.ts";
import { ReturnPace } from "./return_pace.ts";
import { SearchPace } from "./search_pace.ts";
import { type LineFacts, SlowLink } from "./slow_link.ts";
import { UnlistedPause } from "./unlisted_pause.ts";

const FIRST_PAUSE_MS = 50;
const LONGEST_PAUSE_MS = 1_000;
/** Maximum time for one try: a manager that drops packets must not use up the deadline. */
const TRY_TIMEOUT_MS = 4_000;
/** Minimum time for one try: a shorter one would fail, and wrongly blame the manager or the network. */
const SHORTEST_TRY_MS = 1_000;

/** Ports and callbacks of {@linkcode LeaderLink}. */
export interface LeaderLinkOptions extends ManagerListOptions {
  readonly dialer: Dialer;
  /** Tells which managers can be witnesses. The link closes it. */
  readonly keys: ManagerKeys;
  readonly random: Random;
  /** Absent: all managers count as near. */
  readonly line?: LineFacts;
  /** The address that a person has given for a manager, if the cluster does not know it. */
  readonly givenAddress?: () => string | undefined;
  /** Headers that identify this node in each request, beside its certificate. */
  readonly headers?: () => Readonly<Record<string, string>>;
  /** A leader that was accepted without confirmation is now confirmed by a second manager. */
  readonly onConfirmed?: () => void;
}

/**
 * A request to the leader. It is sent again if no answer comes. So the leader must recognize a repeat, or a
 * repeat must do no harm.
 */
export type LeaderRequest = Omit<DialRequest, "address" | "timeoutMs" | "body"> & {
  /** The whole body, or a function that makes a new one for each try. */
  readonly body?: Uint8Array | (() => Uint8Array);
  /** How long to look for a leader that answers, over all tries. */
  readonly deadlineMs: number;
  /** Maximum time for one try, if the answer takes the leader seconds. */
  readonly tryMs?: number;
  /**
   * Maximum pause between two tries, and how long a manager may be silent before the others are asked who
   * leads; 1 s by default. Shorter where a person waits.
   */
  readonly longestPauseMs?: number;
  /** Replaces `deadlineMs` while the leader's stream is open: such a leader is slow, and not gone. */
  readonly slowDeadlineMs?: number;
  /** Whether it is a report, whose time measures the line. */
  readonly isReport?: boolean;
  /** Asked before each try. True ends the search as if it had found no leader. */
  readonly isNeedless?: () => boolean;
};

interface Answer {
  readonly status: number;
  readonly headers: Headers;
  readonly peer: PeerIdentity;
}

/** A try that has not reached the leader. */
interface Miss {
  readonly failure: Error;
  /** The leader that the manager or its witnesses have named instead. */
  readonly redirect: string | null;
  /** Whether the manager has said itself that it does not lead. */
  readonly isFollower: boolean;
}

/** A streamed response, and the leader's address. */
export interface LeaderStream {
  readonly stream: DialStream;
  readonly address: string;
}

/**
 * Finds the leader among the managers, and sends requests to it. The search begins again after a 421 (which
 * names the leader), a 503, or no answer. If this node knows several managers, it accepts a leader only when
 * a second one names it, or if none of the others objects.
 */
export class LeaderLink {
  /** All addresses of each manager, for the dialer. */
  readonly routes: ManagerRoutes;
  /** When this host comes back after it has lost its stream. */
  readonly returns: ReturnPace;
  readonly #options: LeaderLinkOptions;
  readonly #closing = new AbortController();
  readonly #managers: ManagerList;
  #leader: string | null = null;
  /** Counts the answers that were accepted as a leader's. */
  #adoptions = 0;
  #leaderId: Id | null = null;
  readonly #pace: SearchPace;
  readonly #unlisted: UnlistedPause;
  readonly #dialFailures = new DialFailures();
  readonly #choice: LeaderChoice;
  readonly #watch: LeaderWatch;
  readonly #elections: ElectionWatch;
  /** Aborts when the followers report a new leader, which ends the pauses between tries. */
  #elected = new AbortController();
  readonly #slowLink: SlowLink;
  /** The stream that was opened last, until it is closed. */
  #stream: LeaderStream | null = null;
  /** Aborts when that stream ends; null until the leader has answered a report beside it. */
  #streamEnd: AbortController | null = null;

  /** Begins without a known leader. */
  constructor(options: LeaderLinkOptions) {
    this.#options = options;
    this.#slowLink = new SlowLink(options.line);
    this.#pace = new SearchPace(options.clock);
    this.#unlisted = new UnlistedPause(options.clock, options.random);
    this.returns = new ReturnPace(options.clock, options.random);
    this.#managers = new ManagerList(options);
    this.routes = new ManagerRoutes(() => this.#managers.all, options.givenAddress);
    const { dialer, keys, clock, onConfirmed = () => {} } = options;
    const slackMs = () => this.returns.slackMs + this.slackMs;
    const ports = { dialer, keys, clock, slackMs, headers: () => this.#headers() };
    const othersThan = (address: string) => this.#managers.othersThan(address);
    this.#elections = new ElectionWatch({
      ...ports,
      othersThan,
      random: options.random,
      spreadMs: () => this.returns.spreadMs,
      onElected: (winner) => this.#moveTo(winner),
    });
    this.#watch = new LeaderWatch({
      ...ports,
      othersThan,
      searchDelayMs: (address) => this.#elections.searchDelayMs(address),
      adopt: (claimant) => this.#adopt(claimant),
    });
    this.#choice = new LeaderChoice({
      check: new LeaderCheck({
        ...ports,
        routes: this.routes,
        connectedWitnessesOf: (id) => this.#elections.witnessesOf(id),
      }),
      clock,
      managersToAsk: (claimant) =>
        this.#managers.witnessesOf(claimant.address, keys.has(claimant) ? claimant.id : null),
      onConfirmed,
      onDisputed: () => {
        this.forgetLeader();
        this.#stream?.stream.close();
      },
    });
  }

  /** IP address and port at which the leader last answered, or null. It is never null while a stream is open. */
  get leaderAddress(): string | null {
    const address = this.#leader ?? this.#stream?.address;
    return address === undefined ? null : this.#options.dialer.reachedAt(address);
  }

  /** Where to ask outside this link: the leader first, then the other managers. Any failed request makes the link forget its leader. */
  get addressesToAsk(): readonly string[] {
    const managers = this.#managers.trusted.map((one) => this.#options.dialer.reachedAt(one));
    return [...new Set([this.leaderAddress, ...managers])].filter((one) => one !== null);
  }

  /** Further time that all waits for a manager get, because this host's link is slow. */
  get slackMs(): number {
    return this.#slowLink.slackMs;
  }

  /** The part of that time which measured round trips justify. */
  get measuredSlackMs(): number {
    return this.#slowLink.measuredSlackMs;
  }

  /** The leader that has answered last, and the number of all leaders' answers. */
  get lastLeader(): { readonly nodeId: Id; readonly answers: number } | null {
    return this.#leaderId === null ? null : { nodeId: this.#leaderId, answers: this.#adoptions };
  }

  /** Whether a second manager has confirmed the leader. Also true if this node knows only one. */
  get isConfirmed(): boolean {
    return this.#choice.isConfirmed;
  }

  /** Whether a restored leader has said that it has no record of this node, and no other has accepted it since. */
  get isUnlisted(): boolean {
    return this.#unlisted.isUnlisted;
  }

  /** Whether to poll the followers for elections, as the leader has last said. */
  set watchesElections(isWanted: boolean) {
    this.#elections.isEnabled = isWanted;
  }

  /** Adds an address at which there may be an unknown manager: it is asked, too, if no leader is found. */
  consider(address: string): void {
    this.#managers.consider(address);
  }

  /** A known manager has a new address. Returns whether that is news. */
  relocate(manager: ManagerAddress): boolean {
    const oldAddress = this.#managers.relocate(manager);
    if (oldAddress === null) return false;
    if (this.#leader === oldAddress) this.#leader = manager.address;
    this.#elections.update();
    return true;
  }

  /** Replaces the known managers, for example when a leader has named them. */
  setManagers(managers: readonly ManagerPlace[]): void {
    this.#managers.replace(managers);
    this.#unlisted.end();
    this.#elections.update();
  }

  /**
   * Avoids the manager at this address, because it belongs to a different incarnation. If no other manager is
   * known, streams are still tried: it may join the right cluster again.
   */
  avoid(address: string): void {
    this.#managers.avoid(address);
    this.#elections.close();
    if (this.#leader === address) this.#leader = null;
  }

  /** The next request goes to this address first. The manager there is checked like any other that claims to lead. */
  tryFirst(address: string): void {
    this.#leader = address;
  }

  /** Forgets which manager leads: the next request goes to any manager. */
  forgetLeader(): void {
    this.#leader = null;
    this.#choice.forget();
  }

  /**
   * Sends a request to the leader and gives the complete answer, whatever its status.
   *
   * @throws {NodeError} `unavailable` when no leader has answered in time
   */
  request(request: LeaderRequest): Promise<DialResponse> {
    return this.#seek(
      request,
      "trusted",
      (dialled) => request.isReport ? this.#report(dialled) : this.#options.dialer.request(dialled),
    );
  }

  /**
   * Opens a streamed response from the leader.
   *
   * @throws {NodeError} `unavailable` when no leader has answered in time
   */
  async openStream(request: LeaderRequest): Promise<LeaderStream> {
    // Streams last long: the leader of the previous one may have been removed since.
    this.#choice.forget();
    const found = await this.#seek(request, "all", async (dialled) => {
      const stream = await this.#options.dialer.openStream(dialled);
      const { status, headers, peer } = stream;
      if (NOT_LEADING.includes(status)) stream.close();
      return { stream, address: dialled.address, status, headers, peer };
    }, ({ stream }) => stream.close()).finally(() => this.returns.searched());
    if (found.status !== 200) return found;
    const close = () => {
      found.stream.close();
      if (this.#stream !== opened) return;
      this.#stream = null;
      this.#streamEnd?.abort(
        new TlsDialError("closed", found.address, "The stream from the leader has ended"),
      );
      this.#streamEnd = null;
      this.returns.streamEnded();
    };
    const opened = { address: found.address, stream: { ...found.stream, close } };
    if (!this.#closing.signal.aborted) {
      this.#elections.follow({ id: found.peer.id, address: found.address });
    }
    return this.#stream = opened;
  }

  /** Aborts the requests that are under way. */
  close(): void {
    this.#closing.abort(new NodeError("unavailable", "The agent is stopping"));
    this.returns.hurry();
    this.#elections.close();
    this.#options.keys.close();
  }

  /**
   * A queue can grow faster than any estimate, and replacing a connection takes five round trips through it. So a report to a
   * different site keeps waiting while the leader's stream lives. What breaks one of the two connections usually breaks both.
   */
  async #report(request: DialRequest): Promise<DialResponse> {
    const { dialer, line } = this.#options;
    const stream = this.#stream;
    if (!line?.isLeaderFar || stream?.address !== request.address) {
      return await dialer.request(request);
    }
    const end = this.#streamEnd;
    try {
      const answer = await dialer.request(
        end === null ? request : {
          ...request,
          timeoutMs: Math.max(request.timeoutMs ?? 0, MAX_SLACK_MS + this.measuredSlackMs),
          signal: AbortSignal.any([end.signal, request.signal ?? this.#closing.signal]),
        },
      );
      if (this.#stream === stream) this.#streamEnd = new AbortController();
      return answer;
    } catch (error) {
      this.#streamEnd = null;
      throw error;
    }
  }

  async #seek<Found extends Answer>(
    { deadlineMs, tryMs, body, longestPauseMs: askedPauseMs, slowDeadlineMs = 0, ...request }:
      LeaderRequest,
    among: "trusted" | "all",
    ask: (request: DialRequest) => Promise<Found>,
    discard: (found: Found) => void = () => {},
  ): Promise<Found> {
    const { clock, random, keys, dialer } = this.#options;
    const closing = this.#closing.signal;
    const signal = request.signal ? AbortSignal.any([request.signal, closing]) : closing;
    const returned = this.returns.turnOf(among === "all" ? "stream" : "request");
    if (returned !== null) await returned;
    const { spreadMs } = this.returns;
    // Without a stream the manager may as well hang, and a person must not wait longer for that news.
    const linkSlackMs = among === "all" || this.#stream !== null ? this.slackMs : 0;
    const slackMs = this.returns.slackMs + linkSlackMs;
    // The more hosts there are, the less each may ask of the managers.
    const longestPauseMs = Math.max(askedPauseMs ?? LONGEST_PAUSE_MS, spreadMs / 40);
    const patienceMs = longestPauseMs + spreadMs / 4;
    const beganMs = clock.monotonicMs();
    const slowEndMs = beganMs + slowDeadlineMs;
    let endMs = beganMs + deadlineMs + slackMs;
    let longestTryMs = TRY_TIMEOUT_MS + slackMs;
    const pauses = new Backoff({ firstMs: FIRST_PAUSE_MS, longestMs: longestPauseMs });
    /** Why a claim to lead was not accepted: the most useful error if no leader is found. */
    let rejection: Error | null = null;
    let turn = random.below(Math.max(1, this.#managers.size));
    let elected = this.#elected.signal;
    const tryOnce = async (redirects: number): Promise<Found | Miss> => {
      const unlisted = this.#unlisted.isUnlisted ? await this.#unlisted.turn(endMs, signal) : null;
      if (unlisted !== null && !signal.aborted) throw noLeader(unlisted);
      const isPaced = this.#pace.failure !== null && among === "trusted" && redirects === 0;
      const late = isPaced ? await this.#pace.turn(endMs, signal) : null;
      if (late !== null) throw noLeader(rejection ?? late);
      signal.throwIfAborted();
      if (request.isNeedless?.()) throw noLeader(new Error("the leader has changed"));
      // A try at the named leader does not use up a turn: it may be dead while all others still name it.
      const address = this.#leader ?? this.#managers.at(turn++, among);
      const adoptions = this.#adoptions;
      elected = this.#elected.signal;
      const triedAtMs = clock.monotonicMs();
      const leftMs = endMs - triedAtMs;
      try {
        // A second try would cost a busy leader a handshake, and the same work again.
        const longestMs = this.#watch.isBusy(address) ? leftMs : longestTryMs;
        const timeoutMs = tryMs ?? Math.max(SHORTEST_TRY_MS, Math.min(leftMs, longestMs));
        const sent = typeof body === "function" ? body() : body;
        const whole = sent === undefined ? request : { ...request, body: sent };
        const headers = { ...request.headers, ...this.#headers() };
        const dialled = { ...whole, headers, address, signal, timeoutMs };
        const answer = await this.#watch.during(dialled, patienceMs, ask);
        this.#dialFailures.forget();
        this.#slowLink.answered(clock.monotonicMs() - triedAtMs, request);
        keys.hear(answer);
        // A connection shows the key of its handshake for ever. The manager may have retired that key since.
        if (keys.of(answer.peer.id).length > 0 && !keys.has(answer.peer)) {
          dialer.retire(answer.peer);
        }
        if (!NOT_LEADING.includes(answer.status)) {
          // A refused stream only makes this node ask for a certificate, and that answer decides.
          const wantsRenewal = among === "all" && answer.headers.has("retry-after");
          const refuses = (answer.status === 401 || answer.status === 403) && !wantsRenewal;
          if (await this.#adopt({ ...answer.peer, address, refuses })) {
            this.#pace.failure = null;
            this.#watch.noteAnswer(address);
            return answer;
          }
          discard(answer);
          // The other managers may know of that before this node does.
          if (keys.has(answer.peer)) dialer.retire(answer.peer);
          rejection = rejectionOf(address, { refuses });
        }
        // A different request has found the leader meanwhile: this older answer must not undo that.
        if (this.#adoptions !== adoptions && (this.#leader ?? address) !== address) {
          return tryOnce(redirects);
        }
        if (answer.headers.has(Header.unlisted)) {
          this.#leader = null;
          throw noLeader(this.#unlisted.begin(address));
        }
        const said = this.routes.leaderIn(answer.headers);
        if (said !== null && keys.has(answer.peer)) this.#choice.name(said, answer.peer.id);
        // After a rejected claim, the managers that were asked may have named the leader.
        const leader = NOT_LEADING.includes(answer.status) ? said : this.#choice.namedAddress;
        this.#leader = leader !== null && this.#managers.isAvoided(leader) ? null : leader;
        const failure = new Error(
          answer.status === 421
            ? `${address} is not the leader`
            : `${address} has no quorum, or is busy`,
        );
        if (answer.headers.get("www-authenticate")?.includes("unknown-key")) {
          rejection = unknownKey(address);
          this.#unlisted.end();
        }
        if (answer.headers.has(Header.incarnation)) rejection = otherIncarnation(address);
        const redirect = this.#leader === address ? null : this.#leader;
        return { failure, redirect, isFollower: NOT_LEADING.includes(answer.status) };
      } catch (error) {
        if (!(error instanceof TlsDialError)) throw error;
        const tookMs = clock.monotonicMs() - triedAtMs;
        this.#slowLink.failed(address, error, { tookMs, slackMs: linkSlackMs });
        const isSlow = error.code === "timeout" && this.#stream?.address === address;
        if (isSlow && slowDeadlineMs > 0) {
          // A try that is given up has wasted the leader's work, so the next one gets more time.
          longestTryMs *= 2;
          endMs = Math.max(endMs, Math.min(slowEndMs, clock.monotonicMs() + longestTryMs));
        }
        const isBusy = isSlow || (error.code === "timeout" && this.#watch.isBusy(address));
        // A search during the election would cost handshakes, and find nothing.
        const awaitsElection = clock.monotonicMs() - beganMs <
          Math.min(this.#elections.searchDelayMs(address), deadlineMs / 2);
        if (this.#leader === address && !isBusy && !awaitsElection) this.#leader = null;
        else if (this.#leader !== null && !awaitsElection) pauses.reset();
        return {
          failure: this.#dialFailures.mostTelling(error),
          redirect: null,
          isFollower: false,
        };
      }
    };
    for (;;) {
      const last = await followRedirects(null, {
        // All requests share the named leader, so a try goes to the newest one.
        ask: (_leader, redirects) => tryOnce(redirects),
        redirectIn: (tried) => "failure" in tried ? tried.redirect : null,
        // During an election, managers may name each other.
        maxRedirects: 1,
      });
      if (!("failure" in last)) return last;
      const { failure, isFollower } = last;
      // A former manager could keep this node from the others by redirects without end.
      if (isFollower) this.#leader = null;
      this.#pace.failure = failure;
      if (clock.monotonicMs() + pauses.ms >= endMs) throw noLeader(rejection ?? failure);
      await pause(clock, pauses.nextJittered(random), AbortSignal.any([signal, elected]));
    }
  }

  /** Sends all requests and the stream to the winner of an election. Its answers are checked like those of any claimant. */
  #moveTo({ id, address }: ManagerAddress): void {
    this.#options.logger.info("The managers report a new leader", { address });
    this.#leader = address;
    this.#watch.moveTo(address);
    if (this.#stream?.stream.peer.id !== id) this.#stream?.stream.close();
    this.#elected.abort();
    this.#elected = new AbortController();
  }

  /** Takes the claimant as the leader, if this node accepts it. */
  async #adopt(claimant: Claimant): Promise<boolean> {
    if (!await this.#choice.accepts(claimant)) return false;
    this.#leader = claimant.address;
    this.#leaderId = claimant.id;
    this.#adoptions++;
    this.#unlisted.end();
    // The stream of a leader that has died without a word would stay open for seconds.
    if (this.#stream?.stream.peer.id !== claimant.id) this.#stream?.stream.close();
    return true;
  }

  #headers(): Readonly<Record<string, string>> {
    return this.#options.headers?.() ?? {};
  }
}
