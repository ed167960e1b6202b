/**
 * The hosts that wait for an approval. Their token may be public, so they cost no entry of the log: only the leader knows them, for
 * as long as they keep asking. A new leader learns them from their next requests.
 */
import { Cidr, type Clock, hostOf, type Id, IpAddress } from "../../../base/mod.ts";
import type { JoinRequest, WaitingHost } from "../../../model/mod.ts";

/** Maximum number of waiting hosts. */
export const MAX_WAITING = 2_048;
/** Maximum number from one IPv4 address or IPv6 /48. That is a bench of boxes behind one router. One subscriber can have all 65,536 /64 of a /48. */
export const MAX_WAITING_OF_SOURCE = 64;
/** Minimum and maximum time between two requests of a host. */
const ASK_AGAIN_MS = { least: 1_000, most: 30_000 };
/** How much each waiting host slows the others down. */
const PAUSE_PER_HOST_MS = 20;
/** The share of its wait so far for which a host pauses. */
const PAUSE_SHARE = 0.1;
/** How long a host stays in the list after its last request. */
const LISTED_MS = 4 * ASK_AGAIN_MS.most;
/** Maximum number of join attempts that are remembered for one key. */
const MAX_ATTEMPTS = 64;

/** A waiting host, with all that its approval needs. */
export interface Applicant extends Omit<WaitingHost, "sinceMs" | "publicAddress" | "isKeyShared"> {
  readonly request: JoinRequest;
  /** With its port. */
  readonly peerAddress: string;
}

/** The join attempts that have used one key. */
interface Attempts {
  /** The random probe of each attempt, the most recently heard last. */
  readonly probes: readonly string[];
  /** When two attempts last overlapped. */
  readonly overlapAtMs: number;
}

interface Listed extends Applicant {
  readonly attempts: Attempts;
  readonly source: string;
  readonly since: { readonly wallMs: number; readonly monotonicMs: number };
  readonly askedAtMs: number;
}

/** Keeps a bounded number of waiting hosts, shared fairly among their sources. */
export class WaitingList {
  readonly #clock: Clock;
  /** By fingerprint. The one that has asked last comes last. */
  readonly #listed = new Map<string, Listed>();
  readonly #bySource = new Map<string, Set<string>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Notes a request. @returns whether the host is in the list, and when it should ask again */
  ask(applicant: Applicant): { readonly isListed: boolean; readonly askAgainMs: number } {
    const { fingerprint, peerAddress } = applicant;
    const askedAtMs = this.#clock.monotonicMs();
    const before = this.#find(fingerprint);
    const since = before?.since ?? { wallMs: this.#clock.nowMs(), monotonicMs: askedAtMs };
    const attempts = withAttempt(before?.attempts, applicant.request.probe, askedAtMs);
    this.remove(fingerprint);
    const source = sourceOf(peerAddress);
    if (!this.#makeRoom(source)) return { isListed: false, askAgainMs: ASK_AGAIN_MS.most };
    this.#listed.set(fingerprint, { ...applicant, source, since, askedAtMs, attempts });
    this.#bySource.getOrInsertComputed(source, () => new Set()).add(fingerprint);
    const pauseMs = Math.max(
      ASK_AGAIN_MS.least,
      this.#listed.size * PAUSE_PER_HOST_MS,
      (askedAtMs - since.monotonicMs) * PAUSE_SHARE,
    );
    return { isListed: true, askAgainMs: Math.round(Math.min(pauseMs, ASK_AGAIN_MS.most)) };
  }

  get(fingerprint: string): Applicant | undefined {
    return this.#find(fingerprint);
  }

  /** Those that have waited longest come first. @param admits whether a token still does */
  list(admits: (tokenId: Id) => boolean): WaitingHost[] {
    this.#expire();
    return [...this.#listed.values()].filter(({ tokenId }) => admits(tokenId))
      .sort((one, other) => one.since.monotonicMs - other.since.monotonicMs)
      .map(({ fingerprint, site, hostname, tokenId, request, peerAddress, since, attempts }) => ({
        fingerprint,
        site,
        hostname,
        ...request.machine,
        publicAddress: hostOf(peerAddress),
        tokenId,
        ...(this.#clock.monotonicMs() - attempts.overlapAtMs < LISTED_MS && { isKeyShared: true }),
        sinceMs: since.wallMs,
      }));
  }

  remove(fingerprint: string): void {
    const { source = "" } = this.#listed.get(fingerprint) ?? {};
    const others = this.#bySource.get(source);
    this.#listed.delete(fingerprint);
    others?.delete(fingerprint);
    if (others?.size === 0) this.#bySource.delete(source);
  }

  #find(fingerprint: string): Listed | undefined {
    this.#expire();
    return this.#listed.get(fingerprint);
  }

  #expire(): void {
    const oldestMs = this.#clock.monotonicMs() - LISTED_MS;
    for (const { fingerprint, askedAtMs } of this.#listed.values()) {
      if (askedAtMs > oldestMs) return;
      this.remove(fingerprint);
    }
  }

  /** In a full list, the source with the most hosts gives one up. */
  #makeRoom(source: string): boolean {
    const own = this.#bySource.get(source)?.size ?? 0;
    if (own >= MAX_WAITING_OF_SOURCE) return false;
    if (this.#listed.size < MAX_WAITING) return true;
    const most = this.#bySource.values().reduce((one, other) =>
      other.size > one.size ? other : one
    );
    const [first] = most;
    if (first === undefined || most.size <= own + 1) return false;
    this.remove(first);
    return true;
  }
}

/** A machine that reboots or moves never returns to an earlier attempt. Clones alternate, even behind one NAT. */
function withAttempt(before: Attempts | undefined, probe: string, nowMs: number): Attempts {
  const { probes = [], overlapAtMs = -Infinity } = before ?? {};
  return {
    probes: [...probes.filter((one) => one !== probe), probe].slice(-MAX_ATTEMPTS),
    overlapAtMs: probes.slice(0, -1).includes(probe) ? nowMs : overlapAtMs,
  };
}

function sourceOf(peerAddress: string): string {
  const address = IpAddress.parse(hostOf(peerAddress));
  return `${address.family === 4 ? address : Cidr.containing(address, 48)}`;
}
