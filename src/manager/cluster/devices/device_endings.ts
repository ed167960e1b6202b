import { type Clock, type Id, type Logger, messageOf, RepeatingTask } from "../../../base/mod.ts";
import type {
  CommandBodies,
  DeviceQuestion,
  DeviceReport,
  Fault,
  Node,
  StoredDevice,
} from "../../../model/mod.ts";
import { DEVICES, Level } from "../../../protocol/mod.ts";
import type { Applied, NetworkDevices } from "../../state/mod.ts";
import type { LeaderLog } from "../leader_log.ts";

/** How long to wait after a failed write. */
const RETRY_MS = 5_000;
/** How long to wait for a host's answer: a little longer than it waits for a revision. */
const ANSWER_MS = DEVICES.confirmMs + 500;

/** What {@linkcode DeviceEndings} needs. */
export interface DeviceEndingsOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Whether the node has acknowledged all projections. */
  readonly isUpToDate: (nodeId: Id) => boolean;
  readonly ask: (
    node: Node,
    question: DeviceQuestion & { readonly networkId: Id },
    timeoutMs: number,
  ) => Promise<Pick<DeviceReport, "problem" | "devices">>;
}

type EndingLog = Pick<LeaderLog, "state" | "now" | "commit">;

/** Writes expiries and blocks into the log, so that neither a wrong clock nor a new device host can undo them. */
export class DeviceEndings {
  readonly #log: EndingLog;
  readonly #options: DeviceEndingsOptions;
  readonly #expiries: RepeatingTask;
  /** The hosts whose blocks are being stored. */
  readonly #busy = new Set<Id>();
  /** For each network, the circumstances in which its host was last asked about all devices. */
  readonly #surveyed = new Map<Id, string>();
  #level: number;

  constructor(log: EndingLog, options: DeviceEndingsOptions) {
    this.#log = log;
    this.#options = options;
    this.#level = log.state.level;
    this.#expiries = new RepeatingTask(options.clock, () => this.#storeExpiries());
    this.#scheduleAll();
  }

  /** Notices new deadlines: the outcomes of `device.add` and `device.renew` have one, and level 14 gives one to all. */
  onApplied({ outcome }: Applied): void {
    const { level } = this.#log.state;
    if (level !== this.#level) this.#scheduleAll();
    this.#level = level;
    if (outcome.ok && typeof outcome.value.expiresSteadyMs === "number") {
      this.#schedule(outcome.value.expiresSteadyMs);
    }
  }

  /** Call it with the faults of each report. Never rejects: the next report tries again. */
  async heard(node: Node, faults: readonly Fault[] = []): Promise<void> {
    const { state } = this.#log;
    if (state.level < Level.tenants || this.#busy.has(node.id)) return;
    if (!faults.some(({ code }) => code === "device-blocked")) return;
    this.#busy.add(node.id);
    try {
      for (const devices of state.devices.values()) {
        if (state.deviceHostOf(devices.gateway)?.id !== node.id) continue;
        await this.#storeBlocks(node, devices, faults);
      }
    } catch (error) {
      this.#options.logger.debug("A block is not stored yet", { reason: messageOf(error) });
    } finally {
      this.#busy.delete(node.id);
    }
  }

  close(): void {
    this.#expiries.close();
  }

  async #storeBlocks(node: Node, devices: NetworkDevices, faults: readonly Fault[]): Promise<void> {
    const { networkId, revision } = devices.gateway;
    const { incarnation, networks } = this.#log.state;
    // A long list of faults is cut short, and may then hide any block.
    const omitted = faults.find(({ code }) => code === "more")?.arguments.count;
    const survey = `${node.id} ${revision} ${omitted}`;
    const isSurvey = omitted !== undefined && this.#surveyed.get(networkId) !== survey;
    const reported = faults.flatMap(({ code, subject, arguments: { network } }) =>
      code === "device-blocked" && network === networks.get(networkId)?.name
        ? devices.named(subject ?? "") ?? []
        : []
    );
    const suspects = (isSurvey ? devices.all() : reported)
      .filter(({ ended }) => ended?.reason !== "blocked");
    if (suspects.length > 0) {
      // The report may predate a renewal. A host with a full disk or a broken tunnel never confirms, but does acknowledge.
      const isUpToDate = this.#options.isUpToDate(node.id);
      const question = { ask: "confirm", networkId, incarnation, revision } as const;
      const { problem } = await this.#options.ask(node, question, ANSWER_MS);
      if (problem !== undefined && !isUpToDate) return;
    }
    for (let start = 0; start < suspects.length; start += DEVICES.statusBatch) {
      const batch = suspects.slice(start, start + DEVICES.statusBatch);
      const question = { ask: "status", networkId, deviceIds: batch.map(({ id }) => id) } as const;
      const { devices: statuses } = await this.#options.ask(node, question, ANSWER_MS);
      if (statuses === undefined) return;
      const blocked = new Set(statuses.filter(({ isBlocked }) => isBlocked).map(({ id }) => id));
      for (const device of batch) if (blocked.has(device.id)) await this.#end(device, "blocked");
    }
    if (isSurvey) this.#surveyed.set(networkId, survey);
  }

  async #storeExpiries(): Promise<void> {
    try {
      for (const device of this.#withAccess()) {
        const { expiresSteadyMs = Infinity } = device;
        if (expiresSteadyMs <= this.#log.now().steadyMs) await this.#end(device, "expired");
      }
      this.#scheduleAll();
    } catch (error) {
      this.#options.logger.debug("An expiry is not stored yet", { reason: messageOf(error) });
      this.#expiries.later(RETRY_MS);
    }
  }

  #scheduleAll(): void {
    this.#schedule(
      this.#withAccess().reduce((ms, one) => Math.min(ms, one.expiresSteadyMs ?? ms), Infinity),
    );
  }

  #schedule(steadyMs: number): void {
    this.#expiries.later(Math.max(0, steadyMs - this.#log.now().steadyMs));
  }

  #withAccess(): StoredDevice[] {
    return [...this.#log.state.devices.values()].flatMap((devices) => devices.all())
      .filter(({ ended }) => ended === undefined);
  }

  async #end(
    { id, networkId, name, renewedAtMs }: StoredDevice,
    reason: CommandBodies["device.end"]["reason"],
  ): Promise<void> {
    const body = { id, networkId, name, renewedAtMs, reason };
    await this.#log.commit("leader", { kind: "device.end", body });
  }
}
