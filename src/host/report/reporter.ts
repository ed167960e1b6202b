import {
  type Clock,
  encodeUtf8,
  isObject,
  type Logger,
  messageOf,
  RepeatingTask,
} from "../../base/mod.ts";
import type { CredentialsOrder, HostRate, NodeReport, ReportReply } from "../../model/mod.ts";
import { Level, UNNAMED_LEVEL } from "../../protocol/mod.ts";
import type { LeaderLink } from "../leader/leader_link.ts";
import type { OwnLeader } from "../ports.ts";
import { type PeerCounts, RateMeter } from "./rate_meter.ts";

/** How often to report. The leader must notice a dead host within 10 s. */
const INTERVAL_MS = 3_000;
const SOON_MS = 250;
const DEADLINE_MS = 5_000;
const PATH = "/v1/self/report";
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
  /** The newest reading; asked for only while the leader wants rates. */
  readonly peerCounts: () => PeerCounts;
  /** The same for plain networks. */
  readonly plainRates: () => readonly HostRate[];
  /** The leader has answered this report. It has ignored the report if `seenBefore` is not lower. */
  readonly onTaken: (report: NodeReport, reply: ReportReply) => void;
}

/** Reports this node's status to the leader: every few seconds, and soon after each change. */
export class Reporter {
  readonly #options: ReporterOptions;
  readonly #reports: RepeatingTask;
  /** HTTP status of the last answer. */
  #status = 200;
  #meter: RateMeter | null = null;
  #refusal: string | null = null;
  #level = UNNAMED_LEVEL;
  #knowsLevel = false;

  /** Nothing is sent before the first {@linkcode Reporter.send}. */
  constructor(options: ReporterOptions) {
    this.#options = options;
    this.#reports = new RepeatingTask(options.clock, async () => {
      await this.#post();
      this.#reports.later(INTERVAL_MS);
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

  /** Sends nothing more. */
  close(): void {
    this.#reports.close();
  }

  /** At a different level a report has different fields, so the next one is sent soon. */
  #setLevel(level: number): void {
    if (level !== this.#level) this.sendSoon();
    this.#level = level;
    this.#knowsLevel = true;
  }

  #rates(): Pick<NodeReport, "peerRates" | "plainRates"> {
    if (this.#meter === null) return {};
    const { peerCounts, plainRates } = this.#options;
    return {
      peerRates: this.#meter.take(peerCounts()),
      ...(this.#level >= Level.names && { plainRates: plainRates() }),
    };
  }

  /** Never rejects: the next report replaces one that was lost. */
  async #post(): Promise<void> {
    const { link, ownLeader, logger, onTaken } = this.#options;
    try {
      const tries: NodeReport[] = [];
      const request = {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: () => {
          const report = this.#options.report();
          tries.push(report);
          return encodeUtf8(JSON.stringify({ ...report, ...this.#rates() } satisfies NodeReport));
        },
      } as const;
      const answer = await link.request({ ...request, path: PATH, deadlineMs: DEADLINE_MS })
        .catch(async (error) => {
          // A leader that has lost its address cannot reach itself by network, but must get this report of
          // it.
          if (ownLeader === null) throw error;
          const own = new Request(`http://agent${PATH}`, { ...request, body: request.body() });
          return await ownLeader.fetch(own) ?? Promise.reject(error);
        });
      const { status } = answer;
      const isNews = status !== this.#status;
      this.#status = status;
      const reason = INVALID.includes(status) ? refusalOf(await answer.json()) : null;
      this.#refusal = reason;
      // After a restore, an older program may lead.
      if (reason !== null) this.#level = UNNAMED_LEVEL;
      if (status !== 200) {
        logger[isNews ? "warn" : "debug"]("The leader did not accept a report", { status, reason });
        return;
      }
      const taken = tries.at(-1);
      if (!this.#reports.isClosed && taken !== undefined) {
        const reply = replyOf(await answer.json());
        this.#meter = reply.wantsRates ? this.#meter ?? new RateMeter() : null;
        this.#setLevel(reply.level ?? UNNAMED_LEVEL);
        onTaken(taken, reply);
      }
    } catch (error) {
      this.#refusal = null;
      logger.debug("No leader has accepted a report", {
        reason: messageOf(error),
      });
    }
  }
}

function refusalOf(problem: unknown): string {
  const { detail = "no reason", field = "report" } = isObject(problem) ? problem : {};
  const remedy = field === "/facts/hostname"
    ? "Give this host a valid name"
    : "Run the same version of the agent on all hosts";
  return `The leader refuses the reports of this host, so changes do not arrive (${field}: ${detail}). ${remedy}`;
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
    objection: typeof reply?.objection === "string" ? reply.objection : undefined,
    keepsOldAddresses: reply?.keepsOldAddresses === true,
    wantsRates,
    level: typeof reply?.level === "number" ? reply.level : undefined,
    credentials: credentialsOf(reply?.credentials),
  };
}

function credentialsOf(value: unknown): CredentialsOrder | undefined {
  const { roots, renew } = (value ?? {}) as Partial<Record<keyof CredentialsOrder, unknown>>;
  return Array.isArray(roots) ? { roots: roots.map(String), renew: renew === true } : undefined;
}
