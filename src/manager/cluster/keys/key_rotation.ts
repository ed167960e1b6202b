import {
  type Clock,
  encodeBase64url,
  type Id,
  type Logger,
  messageOf,
  pause,
  present,
  type Random,
  RepeatingTask,
} from "../../../base/mod.ts";
import {
  cutOffMembers,
  epochInTheWay,
  NETWORK_SECRET_BYTES,
  nextEpoch,
  retiringEpochs,
} from "../../../lib/esp/mod.ts";
import type { Command, Epoch, Network, NetworkKeys } from "../../../model/mod.ts";
import { ageMs, TRANSIT_NAME } from "../../../protocol/mod.ts";
import type { LeaderLog } from "../leader_log.ts";
import { hostnameOf } from "../nodes/lookup.ts";
import { EpochPace } from "./epoch_pace.ts";
import type { EpochReports } from "./epoch_reports.ts";
import { EpochWishes, payersOf } from "./epoch_wishes.ts";
import type { FreedNumbers } from "./freed_numbers.ts";

/** How often all networks are checked. The shortest rotation interval is five times as long. */
const TICK_MS = 1000;
/** How long changes are collected before the networks are checked. */
const COLLECT_MS = 20;
/** Maximum number of networks that are checked at the same time. */
const AT_ONCE = 64;

type KeyLog = Pick<LeaderLog, "state" | "now" | "commit">;
type KeyEpochs = Pick<EpochReports, "members" | "wantingAfter">;

/**
 * The leader's work on keys: it begins epochs, retires them, and frees numbers. It keeps nothing that a new
 * leader would need: the next tick, here or on the new leader, finds again what has not been done. The transit
 * keys count as one more network.
 */
export class KeyRotation {
  readonly #log: KeyLog;
  readonly #epochs: KeyEpochs;
  readonly #freed: Pick<FreedNumbers, "free">;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #logger: Logger;
  readonly #pace: EpochPace;
  readonly #wishes: EpochWishes;
  readonly #warned = new Set<string>();
  readonly #checks: RepeatingTask;
  #turn: Promise<unknown> = Promise.resolve();

  constructor(
    log: KeyLog,
    epochs: KeyEpochs,
    freed: Pick<FreedNumbers, "free">,
    ports: { readonly clock: Clock; readonly random: Random; readonly logger: Logger },
  ) {
    this.#log = log;
    this.#epochs = epochs;
    this.#freed = freed;
    this.#clock = ports.clock;
    this.#random = ports.random;
    this.#logger = ports.logger;
    this.#pace = new EpochPace(ports.clock);
    this.#wishes = new EpochWishes(ports.clock);
    this.#checks = new RepeatingTask(ports.clock, async () => {
      await this.exclusively(() => this.#checkAll());
      this.begin();
    });
  }

  /** Schedules the next check of all networks, if there is anything to check. */
  begin(): void {
    if (this.#isNeeded()) this.#checks.onBeat(TICK_MS);
  }

  /** Something has changed: checks all networks soon. */
  checkSoon(): void {
    if (this.#isNeeded()) this.#checks.later(COLLECT_MS);
  }

  /** Begins nothing new; work that is under way is finished. */
  close(): void {
    this.#checks.close();
  }

  /** Runs `work` alone, so that no other epoch begins in between. */
  exclusively<Result>(work: () => Promise<Result>): Promise<Result> {
    const done = this.#turn.then(work, work);
    this.#turn = done.catch(() => {});
    return done;
  }

  /** Resolves when the network's next epoch may begin: at once, unless several have begun just now. */
  async waitForTurn({ id, keys }: Network): Promise<void> {
    const waitMs = this.#pace.take(id, keys?.holders.length ?? 0);
    if (waitMs > 0) await pause(this.#clock, waitMs);
  }

  /** Makes room for a network's next epoch, and returns its number. */
  async prepareNext({ id }: Pick<Network, "id">): Promise<number> {
    const { state } = this.#log;
    const inTheWay = epochInTheWay(epochsOf(state.keysOf(id)), this.#epochs.members(id));
    if (inTheWay !== null) await this.#retire(id, [inTheWay]);
    return nextEpoch(epochsOf(state.keysOf(id)));
  }

  /** 32 random bytes, in base64url. */
  newSecret(): string {
    return encodeBase64url(this.#random.bytes(NETWORK_SECRET_BYTES));
  }

  /** Without keys and waiting numbers, nothing becomes due. */
  #isNeeded(): boolean {
    const { state } = this.#log;
    for (const _ of state.waitingNumbers) return true;
    for (const _ of state.keyedIds) return true;
    return false;
  }

  async #checkAll(): Promise<void> {
    if (this.#checks.isClosed) return;
    const { state } = this.#log;
    const numbers = this.#freed.free(state);
    if (numbers !== null) await this.#write({ kind: "numbers.free", body: numbers }, "numbers");
    const encrypted = [...state.keyedIds];
    for (let start = 0; start < encrypted.length && !this.#checks.isClosed; start += AT_ONCE) {
      await Promise.all(
        encrypted.slice(start, start + AT_ONCE).map((id) => this.#checkNetwork(id)),
      );
    }
  }

  async #checkNetwork(id: Id): Promise<void> {
    const { state } = this.#log;
    const live = epochsOf(state.keysOf(id));
    // The newest epoch never retires, and a look at all members is dear.
    const epochs = live.length < 2 ? [] : retiringEpochs(live, this.#epochs.members(id), {
      nowMs: this.#log.now().steadyMs,
      limitMs: state.settings.epochLimitMs,
    });
    if (epochs.length > 0) await this.#retire(id, epochs);
    const keys = state.keysOf(id);
    if (this.#checks.isClosed || keys === null) return;
    const reason = this.#reasonToRotate(id, keys);
    const members = keys.holders.length;
    if (reason === null || this.#pace.waitMs(id, members) > 0) return;
    this.#pace.take(id, members);
    const epoch = await this.prepareNext({ id });
    const secret = this.newSecret();
    const kind = id === state.transit?.id ? "transit.rotate" : "network.rotate";
    const done = await this.#write({ kind, body: { id, epoch, secret } }, id);
    if (done) {
      this.#logger.info("A network has a new key", { network: this.#nameOf(id), epoch, reason });
    }
  }

  /** Retires epochs, and logs the members that have none of the live ones left. */
  async #retire(id: Id, epochs: readonly number[]): Promise<void> {
    const { state } = this.#log;
    const before = epochsOf(state.keysOf(id));
    const kind = id === state.transit?.id ? "transit.retire" : "network.retire";
    if (!await this.#write({ kind, body: { id, epochs } }, id)) return;
    const cutOff = cutOffMembers(before, epochsOf(state.keysOf(id)), this.#epochs.members(id));
    if (cutOff.length === 0) return;
    this.#logger.warn(
      "Hosts have missed all live keys of a network, and are cut off from it until they report again: " +
        "remove those that are gone for good (agent node rm)",
      {
        network: this.#nameOf(id),
        nodes: cutOff.map((nodeId) => hostnameOf(state, nodeId)).join(", "),
      },
    );
  }

  /** For the log. */
  #nameOf(id: Id): string {
    const { networks, transit } = this.#log.state;
    return id === transit?.id ? TRANSIT_NAME : networks.get(id)?.name ?? id;
  }

  #reasonToRotate(id: Id, keys: NetworkKeys): "due" | "wanted" | "interval" | null {
    if (keys.rotation === "due") return "due";
    const newest = present(keys.epochs[0], "The newest epoch");
    const wanting = payersOf(this.#epochs.wantingAfter(id, newest.epoch), this.#log.state.nodes);
    if (this.#wishes.grant(id, newest.epoch, wanting)) return "wanted";
    // Without holders no host has the key, so it needs no change.
    if (keys.holders.length === 0) return null;
    const intervalMs = keys.rotationIntervalMs ?? this.#log.state.settings.keyRotationIntervalMs;
    return ageMs(newest.since, this.#log.now()) >= intervalMs ? "interval" : null;
  }

  /** Returns whether it was done; if not, the next tick tries again. */
  async #write(command: Command, subject: string): Promise<boolean> {
    const what = `${command.kind} ${subject}`;
    try {
      await this.#log.commit("leader", command);
      this.#warned.delete(what);
      return true;
    } catch (error) {
      if (!this.#checks.isClosed) {
        this.#warnOnce(what, "Key rotation failed and will be retried", {
          command: command.kind,
          subject,
          reason: messageOf(error),
        });
      }
      return false;
    }
  }

  /** Logs a problem once, not each second. */
  #warnOnce(what: string, message: string, fields: Parameters<Logger["warn"]>[1]): void {
    if (this.#warned.has(what)) return;
    if (this.#warned.size > 10_000) this.#warned.clear();
    this.#warned.add(what);
    this.#logger.warn(message, fields);
  }
}

/** Newest first. */
function epochsOf(keys: NetworkKeys | null): readonly Epoch[] {
  return keys?.epochs ?? [];
}
