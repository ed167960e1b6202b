import {
  type Clock,
  encodeUtf8,
  isId,
  isObject,
  type Logger,
  messageOf,
  RepeatingTask,
} from "../../base/mod.ts";
import type {
  CredentialsOrder,
  HostRate,
  NodeReport,
  ReportReply,
  UnchangedReport,
  UpgradeOrder,
} from "../../model/mod.ts";
import { Level, namedTimeMs, QUICK_PACE, UNNAMED_LEVEL } from "../../protocol/mod.ts";
import type { LeaderLink } from "../leader/leader_link.ts";
import type { OwnLeader, PeerCounts } from "../ports.ts";
import { RateMeter } from "./rate_meter.ts";
import { WholeReport } from "./whole_report.ts";

/** How often to look for a change that no event announces. */
const LOOK_MS = QUICK_PACE.reportMs;
/** After a failure, the next try comes in this share of the usual time. So a busy leader gets no flood of them. */
const RETRY_SHARE = 1 / 4;
const SOON_MS = 250;
const DEADLINE_MS = 5_000;
const WHOLE_PATH = "/v1/self/report";
const UNCHANGED_PATH = "/v1/self/unchanged";
/** Statuses that say that a report itself is at fault. So the next one will be refused, too. */
const INVALID = [400, 413, 422];

/** Ports and callbacks of {@linkcode Reporter}. */
export interface ReporterOptions {
  readonly link: LeaderLink;
  /** The manager in this process; null: it can have none. */
  readonly ownLeader: OwnLeader | null;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Makes a report of the present state. Each try needs a new one, because each has its own number. */
  readonly report: () => NodeReport;
  /** Whether the leader should get a report before one is due. */
  readonly isChanged: () => boolean;
  /** The newest reading; asked for only while the leader wants rates. */
  readonly peerCounts: () => PeerCounts;
  /** The same for plain networks. */
  readonly plainRates: () => readonly HostRate[];
  /** The leader has answered this report. It has ignored the report if `seenBefore` is not lower. */
  readonly onTaken: (report: NodeReport, reply: ReportReply) => void;
  /** The leader has named a different format level. */
  readonly onLevel?: () => void;
}

/** Reports this node's status to the leader: at the pace that the leader names, and soon after each change. */
export class Reporter {
  readonly #options: ReporterOptions;
  readonly #reports: RepeatingTask;
  readonly #looks: RepeatingTask;
  /**
   * The shortest round trip since the stream opened, of a report or of a TCP handshake. A busy leader must not pass for a long line,
   * and after a failover it is busy from the first report on.
   */
  #roundTripMs: number | null = null;
  /** The time until the next report, as the leader has last named it. */
  #nextMs = QUICK_PACE.reportMs;
  /** The last whole report, if the leader has taken it and knows unchanged ones. */
  #whole: WholeReport | null = null;
  #networksDigest: string | null = null;
  /** HTTP status of the last answer. */
  #status = 200;
  #meter: RateMeter | null = null;
  #refusal: string | null = null;
  #level = UNNAMED_LEVEL;
  #knowsLevel = false;
  /** Whether the next report is so far off that a change must not wait for it. */
  #isLooking = false;

  /** Nothing is sent before the first {@linkcode Reporter.send}. */
  constructor(options: ReporterOptions) {
    this.#options = options;
    this.#reports = new RepeatingTask(options.clock, async () => {
      this.#isLooking = false;
      const isTaken = await this.#post();
      const waitMs = isTaken ? this.#nextMs : Math.max(LOOK_MS, this.#nextMs * RETRY_SHARE);
      if (waitMs === LOOK_MS) this.#reports.onBeat(waitMs);
      else this.#reports.later(waitMs);
      this.#isLooking = isTaken && waitMs > LOOK_MS;
      if (this.#isLooking) this.#looks.onBeat(LOOK_MS);
    });
    this.#looks = new RepeatingTask(options.clock, () => {
      if (!this.#isLooking) return;
      this.#looks.onBeat(LOOK_MS);
      // A rate needs two readings that are close together.
      this.#rates();
      if (options.isChanged()) void this.send();
    });
  }

  /** The cluster's format level, as the leader last named it. */
  get level(): number {
    return this.#level;
  }

  /** Whether a leader has answered a report of this process. */
  get knowsLevel(): boolean {
    return this.#knowsLevel;
  }

  /** Digest of the networks that this host may join, from the last answer; null: it had none. */
  get networksDigest(): string | null {
    return this.#networksDigest;
  }

  /** Why the leader has found the last report invalid, and the remedy; or null. */
  get refusal(): string | null {
    return this.#refusal;
  }

  /**
   * Sends a report now, or as soon as the one under way is answered. Resolves when that report was accepted or
   * has failed.
   */
  send(): Promise<void> {
    return this.#reports.want();
  }

  /** Sends a report in a moment, when other hosts have had the time to finish the same work. */
  sendSoon(): void {
    this.#reports.later(SOON_MS);
  }

  /** A different manager may lead now, which would refuse an unchanged report. The line may be a different one, too. */
  streamOpened(): void {
    this.#roundTripMs = null;
    this.#whole = null;
  }

  /** Sends nothing more. */
  close(): void {
    this.#reports.close();
    this.#looks.close();
  }

  /** At a different level a report has different fields, so the next one is sent soon. */
  #setLevel(level: number): void {
    const isNews = level !== this.#level;
    this.#level = level;
    this.#knowsLevel = true;
    if (!isNews) return;
    this.sendSoon();
    this.#options.onLevel?.();
  }

  #rates(): Pick<NodeReport, "peerRates" | "plainRates"> {
    if (this.#meter === null) return {};
    const { peerCounts, plainRates } = this.#options;
    return {
      peerRates: this.#meter.take(peerCounts()),
      ...(this.#level >= Level.names && { plainRates: plainRates() }),
    };
  }

  /** Resolves with whether the leader has answered. Never rejects: the next report replaces one that was lost. */
  async #post(): Promise<boolean> {
    const { logger, onTaken } = this.#options;
    try {
      const { answer, report, form } = await this.#deliver();
      const { status } = answer;
      const isNews = status !== this.#status;
      this.#status = status;
      const reason = INVALID.includes(status) ? refusalOf(await answer.json()) : null;
      this.#refusal = reason;
      // After a restore, an older program may lead.
      if (reason !== null) this.#level = UNNAMED_LEVEL;
      if (status !== 200) {
        logger[isNews ? "warn" : "debug"]("The leader did not accept a report", { status, reason });
        return false;
      }
      if (this.#reports.isClosed) return true;
      const reply = replyOf(await answer.json());
      if (reply.nextReportMs === undefined) this.#whole = null;
      else if (form === "whole") {
        this.#whole = new WholeReport(report, this.#options.clock.monotonicMs());
      }
      this.#nextMs = namedTimeMs(reply.nextReportMs, QUICK_PACE.reportMs);
      this.#networksDigest = reply.networksDigest ?? null;
      this.#options.link.returns.spreadMs = reply.spreadMs ?? 0;
      this.#options.link.watchesElections = reply.watchElections === true;
      this.#meter = reply.wantsRates ? this.#meter ?? new RateMeter() : null;
      this.#setLevel(reply.level ?? UNNAMED_LEVEL);
      // The leader must learn of a growing queue before it misses a report. At a slow pace there is time enough.
      if (this.#nextMs === LOOK_MS && this.#slackMs > (report.slackMs ?? 0)) this.sendSoon();
      onTaken(report, reply);
      return true;
    } catch (error) {
      this.#refusal = null;
      logger.debug("No leader has accepted a report", {
        reason: messageOf(error),
      });
      return false;
    }
  }

  /** Sends a few bytes if the leader has the same report already, and the whole report if not. */
  async #deliver(): Promise<Delivery> {
    const whole = this.#whole;
    const first = this.#make();
    if (!whole?.standsFor(first, this.#options.clock.monotonicMs())) {
      return await this.#request("whole", first, (report) => report);
    }
    const delivery = await this.#request(
      "unchanged",
      first,
      ({ number, nowMs = 0 }) => ({ v: 1, since: whole.number, number, nowMs }),
    );
    // A different manager leads now.
    if (delivery.answer.status !== 404) return delivery;
    this.#whole = null;
    return await this.#deliver();
  }

  #make(): NodeReport {
    const slackMs = this.#slackMs;
    const roundTripMs = this.#level >= Level.tenants ? Math.round(this.#roundTripMs ?? 0) : 0;
    return {
      ...this.#options.report(),
      ...this.#rates(),
      ...(slackMs > 0 && { slackMs }),
      ...(roundTripMs > 0 && { roundTripMs }),
    };
  }

  get #slackMs(): number {
    return this.#level >= Level.unattended ? this.#options.link.measuredSlackMs : 0;
  }

  async #request(
    form: Delivery["form"],
    first: NodeReport,
    bodyOf: (report: NodeReport) => NodeReport | UnchangedReport,
  ): Promise<Delivery> {
    const { link, ownLeader, clock } = this.#options;
    const path = form === "whole" ? WHOLE_PATH : UNCHANGED_PATH;
    let report = first;
    let tries = 0;
    let sentAtMs = 0;
    const request = {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: () => {
        if (tries++ > 0) {
          const next = this.#make();
          // An unchanged report stays what it is. A change since the first try is in the next report.
          report = form === "whole"
            ? next
            : { ...first, number: next.number, nowMs: next.nowMs ?? 0 };
        }
        sentAtMs = clock.monotonicMs();
        return encodeUtf8(JSON.stringify(bodyOf(report)));
      },
    } as const;
    const answer = await link.request({ ...request, path, deadlineMs: DEADLINE_MS, isReport: true })
      .catch(async (error) => {
        // A leader that has lost its address cannot reach itself by network, but must get this report of it.
        if (ownLeader === null) throw error;
        const own = new Request(`http://agent${path}`, { ...request, body: request.body() });
        return await ownLeader.fetch(own) ?? Promise.reject(error);
      });
    const tookMs = clock.monotonicMs() - sentAtMs;
    const connectMs = "connectMs" in answer ? answer.connectMs : undefined;
    this.#roundTripMs = Math.min(this.#roundTripMs ?? tookMs, tookMs, connectMs ?? tookMs);
    return { answer, report, form };
  }
}

/** A report that was sent, and its answer. */
interface Delivery {
  readonly form: "whole" | "unchanged";
  /** The report of the last try. */
  readonly report: NodeReport;
  readonly answer: { readonly status: number; json(): unknown };
}

function refusalOf(problem: unknown): string {
  const { detail = "no reason", field = "report" } = isObject(problem) ? problem : {};
  const remedy = field === "/facts/hostname"
    ? "Give this host a valid name"
    : "Run the same version of the agent on all hosts";
  return `The leader rejects this host's reports, so the host receives no updates (${field}: ` +
    `${detail}). ${remedy}`;
}

/** @throws {TypeError} when it is not a reply */
function replyOf(value: unknown): ReportReply {
  const reply = value as Partial<Record<keyof ReportReply, unknown>> | null;
  const { stateTimeMs, steadyMs, seenBefore, faults } = reply ?? {};
  if (
    typeof stateTimeMs !== "number" || !Number.isSafeInteger(seenBefore) ||
    !Array.isArray(faults) || !faults.every((fault) => typeof fault?.text === "string")
  ) {
    throw new TypeError("The leader's answer to a report cannot be read");
  }
  const wantsRates = reply?.wantsRates === true;
  return {
    v: 1,
    stateTimeMs,
    ...(typeof steadyMs === "number" && { steadyMs }),
    seenBefore: Number(seenBefore),
    faults,
    uncheckedNetworks: Array.isArray(reply?.uncheckedNetworks)
      ? reply.uncheckedNetworks.map(String)
      : undefined,
    objection: typeof reply?.objection === "string" ? reply.objection : undefined,
    keepsOldAddresses: reply?.keepsOldAddresses === true,
    awaitsProof: reply?.awaitsProof === true,
    wantsRates,
    watchElections: reply?.watchElections === true,
    level: typeof reply?.level === "number" ? reply.level : undefined,
    credentials: credentialsOf(reply?.credentials),
    upgrade: upgradeOf(reply?.upgrade),
    nextReportMs: typeof reply?.nextReportMs === "number" ? reply.nextReportMs : undefined,
    spreadMs: typeof reply?.spreadMs === "number" ? reply.spreadMs : undefined,
    networksDigest: typeof reply?.networksDigest === "string" ? reply.networksDigest : undefined,
  };
}

/** Checks only what no later step would refuse: signatures and hashes decide about the rest. */
function upgradeOf(value: unknown): UpgradeOrder | undefined {
  if (!isObject(value)) return undefined;
  const order = value as unknown as UpgradeOrder;
  const { rolloutId, offer, mirror = [], retained = [] } = order;
  const numbers = [
    ...[...mirror, ...retained].map(({ sizeBytes }) => sizeBytes),
    ...offer ? [offer.sizeBytes, offer.trialMs] : [],
  ];
  const isValid = (rolloutId === null || (typeof rolloutId === "string" && isId(rolloutId))) &&
    numbers.every((one) => Number.isSafeInteger(one) && one > 0);
  return isValid ? order : undefined;
}

function credentialsOf(value: unknown): CredentialsOrder | undefined {
  const { roots, renew } = (value ?? {}) as Partial<Record<keyof CredentialsOrder, unknown>>;
  return Array.isArray(roots) ? { roots: roots.map(String), renew: renew === true } : undefined;
}
