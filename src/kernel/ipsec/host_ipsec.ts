import { type Clock, type Id, inTurns, messageOf, type Slicer } from "../../base/mod.ts";
import type { EncryptionStatus, WornKey } from "../../model/mod.ts";
import { applyGroup } from "./apply_group.ts";
import type { DesiredIpsec, IpsecNetwork } from "./desired.ts";
import { DryRun } from "./dry_run.ts";
import { GuardAlarm } from "./guard/alarm.ts";
import { isGuarded } from "./guard/plan_guard.ts";
import { HostSettings } from "./guard/settings.ts";
import { IpsecWatch } from "./guard/watch.ts";
import type { KernelIpsec, KernelIpsecOptions } from "./kernel_ipsec.ts";
import type { KeyRing } from "./key_ring.ts";
import { SaKeys } from "./keys.ts";
import { formatIpsecOperation, type HostSetting, type IpsecOperation } from "./operation.ts";
import { IpsecPicture } from "./picture.ts";
import { planBlocks } from "./plan_slot.ts";
import {
  type Group,
  type Groups,
  planEnd,
  planNetwork,
  planRound,
  type RoundState,
  unneededBlocks,
} from "./round.ts";
import type { DesiredSlot, DesiredSlots } from "./slots/desired_slots.ts";
import { Draining } from "./slots/draining.ts";
import { PeerStatuses } from "./slots/peer_statuses.ts";
import { PendingWork } from "./slots/pending_work.ts";
import type { SlotPeer } from "./slots/slot_peer.ts";
import { type PeerStatus, peerStatus } from "./slots/status.ts";

/**
 * Called with the number of operations that are done. `repairs` has one line for each of them that undoes a
 * change by a different program.
 */
export type Note = (count: number, repairs: readonly string[]) => void;

/** What a {@linkcode HostIpsec} works with. */
export interface HostIpsecOptions extends KernelIpsecOptions {
  /** Cuts a round into short slices. */
  readonly slicer: Slicer;
  /** The host's time. */
  readonly clock: Clock;
  /** The boot key and its journal. */
  readonly keys: KeyRing;
  /** Ports of the VXLAN devices that exist now. */
  readonly portsInUse: () => ReadonlySet<number>;
  readonly offload: OffloadWatch;
}

/** Knows whether the kernel has the offload of ESP. */
export interface OffloadWatch {
  /** As of the last look. */
  readonly hasOffload: boolean;
  /** Looks again: called after SAs were made, and before policies send through them. Says why they must not; null: they may. */
  beforeSending(): Promise<string | null>;
}

/** The IPsec side of setting up a network. Each function returns why something was not done. */
export interface NetworkSteps {
  /** Blocks the network's port. If that fails, its VXLAN device must not be up. */
  readonly beforeDevices: () => Promise<readonly string[]>;
  /** Installs the SAs and policies of its peers. */
  readonly afterDevices: () => Promise<readonly string[]>;
}

/** What a round would do, one line for each operation. */
export interface IpsecPreview {
  /** The first call: before the networks are set up. The second call: after that. */
  readonly host: () => readonly string[];
  /** The same for one network: before its VXLAN device is up, and after that. */
  readonly network: (network: IpsecNetwork) => () => readonly string[];
}

const NO_SLOT = "another network uses the same encryption slot. Delete one of the two";

/** Maximum number of peers to look at before a pause. */
const PEERS_PER_TURN = 64;

/**
 * The host's policies, SAs, guard and settings, for all of its encrypted networks. `round.ts` has the order
 * of each round; this class runs it on the kernel.
 */
export class HostIpsec {
  readonly #options: HostIpsecOptions;
  readonly #keys: SaKeys;
  readonly #settings: HostSettings;
  readonly #draining: Draining;
  readonly #statuses = new PeerStatuses();
  readonly #work = new PendingWork();
  readonly #watch: IpsecWatch;
  readonly #alarm: GuardAlarm;
  /** Why the guard could not be installed, though this kernel supports it. */
  #unguarded: string | null = null;
  /** The groups of the current round that are still to be run. */
  #round: Groups | null = null;
  /** Whether the kernel had offload when the limits of all SAs were last due. */
  #hadOffload = false;

  /** Does nothing before the first {@linkcode look}. */
  constructor(options: HostIpsecOptions) {
    this.#options = options;
    this.#keys = new SaKeys(options.keys);
    this.#settings = new HostSettings(options.host, options.namespace);
    this.#draining = new Draining(options.clock);
    this.#alarm = new GuardAlarm({ ...options, route: options.connection });
    this.#watch = new IpsecWatch({
      ...options,
      keys: this.#keys,
      settings: this.#settings,
      statuses: this.#statuses,
      work: this.#work,
    });
  }

  /** Whether a round has something to do here. */
  get hasWork(): boolean {
    return this.#watch.hasWork || this.#hadOffload !== this.#options.offload.hasOffload;
  }

  /** Why the guard has dropped cleartext within the last minute, as {@linkcode GuardAlarm.describe} says it. */
  get guardAlarm(): string | null {
    return this.#alarm.describe(this.#slots);
  }

  /** As {@linkcode PeerStatuses.wornKeys}. */
  get wornKeys(): readonly WornKey[] {
    return this.#statuses.wornKeys;
  }

  /** Why the kernel's state cannot be read, so that nothing can be done; null when it can. */
  get fault(): string | null {
    return this.#watch.fault;
  }

  /** Makes the next round read everything again. Where nothing is encrypted, nothing is read. */
  readAgain(): void {
    this.#watch.readAgain();
  }

  /**
   * Looks at state that the kernel does not notify of. To be called every second.
   *
   * @returns whether a round has to look at all networks
   */
  tick(): boolean {
    if (this.#kernel !== null) this.#alarm.look(this.#kernel);
    const isDrained = this.drainedInMs === 0;
    return this.#watch.tick() || isDrained;
  }

  /** Time until the blocks may go that wait for decrypted packets to be delivered; null when none waits. */
  get drainedInMs(): number | null {
    return this.#draining.remainingMs;
  }

  /**
   * Takes the desired state and looks at the kernel. To be called at the beginning of a round.
   *
   * @returns networks that have changed, in the desired state or in the kernel
   */
  async look(desired: DesiredIpsec): Promise<ReadonlySet<Id>> {
    const news = await this.#watch.look(desired);
    const { hasOffload } = this.#options.offload;
    if (hasOffload === this.#hadOffload) return news;
    this.#hadOffload = hasOffload;
    return news.union(new Set(this.#work.addAll()));
  }

  /**
   * Begins a round: does what comes before the networks, and repairs what the guard's alarm has found.
   * Without the guard, {@linkcode setUp} fails.
   */
  async begin(note: Note): Promise<void> {
    this.#round = null;
    if (this.#kernel === null || this.#watch.fault !== null) return;
    const { live, guard } = this.#kernel;
    const wasChanged = [...this.#slots.byNetwork].some(([id, { port }]) =>
      this.#statuses.isUp(id) && !isGuarded(guard.state, port)
    );
    try {
      this.#round = planRound(this.#stateOf(this.#kernel));
      const [failure = null] = await this.#run(
        this.#round,
        note,
        wasChanged ? "repair" : "desired",
      );
      this.#unguarded = failure;
      await this.#alarm.repair(live, this.#slots);
    } catch (error) {
      this.#round = null;
      this.#unguarded = messageOf(error);
    }
  }

  /** Why this host cannot encrypt the network now; null when it can. */
  refusal({ id }: IpsecNetwork): string | null {
    return this.#slotOf(id) === null ? NO_SLOT : this.#watch.refusal;
  }

  /** Whether the network is up, and its peers were handled. */
  isUp(id: Id): boolean {
    return this.#statuses.isUp(id);
  }

  /** Notes that the network is not up, so that no peer is told to send to this host. */
  noteDown(id: Id): void {
    this.#statuses.noteDown(id);
    this.#work.add(id);
  }

  /** Sets up a network, in the same round as its sandbox. */
  setUp({ id }: IpsecNetwork, note: Note): NetworkSteps {
    const kernel = this.#kernel;
    const desired = this.#slotOf(id);
    if (kernel === null || desired === null) {
      const failures = [desired === null ? NO_SLOT : "the kernel does not support IPsec"];
      const fail = () => Promise.resolve(failures);
      return { beforeDevices: fail, afterDevices: fail };
    }
    const state = this.#stateOf(kernel);
    const peers = this.#work.peersOf(desired);
    const groups = planNetwork(state, desired, peers ?? []);
    const why = this.#work.reasonOf(id);
    return {
      beforeDevices: async () => {
        const { family } = desired.self.address;
        // A network that comes up must not rely on a value that was read when a long round began.
        if (planBlocks(family, desired, state.picture).length > 0) {
          this.#settings.lookAtLoopback(family);
        }
        const failures = [
          ...await this.#run(groups, note, why),
          ...this.#isGuarded(desired)
            ? []
            : [this.#unguarded ?? "the second guard is not in place"],
        ];
        if (failures.length > 0) this.noteDown(id);
        return failures;
      },
      afterDevices: async () => {
        if (peers === null) return [];
        const failures = await this.#run(groups, note, why);
        await this.#noteStatuses(state, desired, peers);
        if (failures.length > 0) return failures;
        this.#work.delete(id);
        return [];
      },
    };
  }

  /**
   * Closes a network that ends. To be called before its VXLAN device is deleted.
   *
   * @param port of that device
   */
  async end(port: number, note: Note): Promise<readonly string[]> {
    if (this.#kernel === null) return [];
    return await this.#run(planEnd(this.#stateOf(this.#kernel), port), note, "desired");
  }

  /**
   * Ends a round: removes what is no longer needed. The last of it has to wait for the delivery of decrypted
   * packets, so another round is necessary after {@linkcode drainedInMs}.
   *
   * @returns why some could not be removed
   */
  async sweep(note: Note): Promise<readonly string[]> {
    if (this.#kernel === null || this.#round === null || !this.#work.isSweepDue) return [];
    const failures = await this.#run(this.#round, note, "desired");
    const waiting = unneededBlocks(this.#stateOf(this.#kernel));
    this.#draining.note(waiting);
    if (failures.length === 0) {
      this.#work.isSweepDue = waiting.length > 0;
      this.#keys.compact(this.#slots);
    }
    for (const [id, desired] of this.#slots.byNetwork) {
      this.#statuses.discardReport(id);
      if (desired.network === null) this.#work.delete(id);
    }
    return failures;
  }

  /** The reports to the leader, by network. */
  status(): ReadonlyMap<Id, EncryptionStatus> {
    return this.#statuses.reports(this.#slots, this.#picture, this.#options.keys.journal);
  }

  /** What a round would do; to be called after {@linkcode look}. */
  preview(): IpsecPreview {
    const nothing = () => [];
    if (this.#kernel === null) return { host: nothing, network: () => nothing };
    const state = new DryRun(this.#stateOf(this.#kernel));
    return {
      host: state.linesOf(planRound(state)),
      network: ({ id }) => {
        const desired = this.#slotOf(id);
        return desired === null
          ? nothing
          : state.linesOf(planNetwork(state, desired, [...desired.peers]));
      },
    };
  }

  /** Closes all connections. The kernel keeps its state. */
  close(): void {
    this.#watch.close();
  }

  /** What the groups of a round are planned from. */
  #stateOf({ live, guard }: KernelIpsec): RoundState {
    const { portsInUse, offload } = this.#options;
    const settings = this.#settings;
    const asGroup =
      (kind: "set-host-setting" | "restore-host-setting") => (change: HostSetting | null): Group =>
        change === null ? [] : [{ kind, ...change }];
    return {
      slots: this.#slots,
      picture: live.picture,
      get guard() {
        return guard.state;
      },
      get hasOffload() {
        return offload.hasOffload;
      },
      get portsInUse() {
        return portsInUse();
      },
      keys: (self) => this.#keys.state(self),
      isDrained: (slot) => this.#draining.isOver(slot),
      obeyLoopback: (family) => asGroup("set-host-setting")(settings.loopbackChange(family)),
      restoreLoopback(blocks) {
        const found = blocks.length > 0 ? "changed-by-us" : "unknown";
        return ([4, 6] as const).flatMap((family) =>
          asGroup("restore-host-setting")(settings.loopbackRestoration(family, found))
        );
      },
    };
  }

  /**
   * Runs groups up to the devices' turn, or to the end. Each is planned when the one before it was answered.
   *
   * @returns why some operations were not done
   */
  async #run(
    groups: Groups,
    note: Note,
    why: "desired" | "repair",
  ): Promise<readonly string[]> {
    const { slicer, offload } = this.#options;
    const failures: string[] = [];
    let refusal: string | null = null;
    for (;;) {
      const { value: planned } = groups.next();
      if (planned === undefined || planned === "devices") return failures;
      if (planned === "offload") {
        refusal = await offload.beforeSending();
        continue;
      }
      if (this.#kernel === null) return failures;
      if (refusal !== null && planned.some(beginsToSend)) failures.push(refusal);
      const group = refusal === null ? planned : planned.filter((one) => !beginsToSend(one));
      note(group.length, why === "repair" ? group.map(formatIpsecOperation) : []);
      const context = { ...this.#kernel, slicer, settings: this.#settings, keys: this.#keys };
      failures.push(...await applyGroup({ ...context, slots: this.#slots.bySlot }, group));
      await slicer.pause();
    }
  }

  async #noteStatuses(
    state: RoundState,
    desired: DesiredSlot,
    peers: readonly SlotPeer[],
  ): Promise<void> {
    const keys = state.keys(desired.self);
    const turns = { perTurn: PEERS_PER_TURN, pause: () => this.#options.slicer.pause() };
    const statuses: PeerStatus[] = [];
    await inTurns(peers, turns, (peer) => {
      statuses.push(peerStatus(desired, peer, state.picture, keys));
    });
    this.#statuses.note(desired, statuses);
  }

  get #kernel(): KernelIpsec | null {
    return this.#watch.kernel;
  }

  get #slots(): DesiredSlots {
    return this.#work.slots;
  }

  get #picture(): IpsecPicture {
    return this.#kernel?.live.picture ?? new IpsecPicture();
  }

  #slotOf(id: Id): DesiredSlot | null {
    const desired = this.#slots.byNetwork.get(id) ?? null;
    return desired === null || this.#slots.bySlot.get(desired.slot) !== desired ? null : desired;
  }

  /** Whether the guard covers the network, or an operator has allowed it without one. */
  #isGuarded({ port, network }: DesiredSlot): boolean {
    return (this.#kernel !== null && isGuarded(this.#kernel.guard.state, port)) ||
      (network?.mayBeUnguarded === true && !this.#options.canGuard());
  }
}

/** An outbound policy names one SA, which has sent nothing before. */
function beginsToSend(operation: IpsecOperation): boolean {
  return operation.kind === "set-policy" && operation.policy.direction === "out";
}
