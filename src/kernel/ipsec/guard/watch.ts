import { type Id, type IpFamily, messageOf, type Slicer } from "../../../base/mod.ts";
import type { DesiredIpsec } from "../desired.ts";
import {
  closeKernelIpsec,
  type KernelIpsec,
  type KernelIpsecOptions,
  openKernelIpsec,
} from "../kernel_ipsec.ts";
import type { SaKeys } from "../keys.ts";
import type { IpsecNews } from "../live.ts";
import type { PeerStatuses } from "../slots/peer_statuses.ts";
import type { PendingWork } from "../slots/pending_work.ts";
import type { HostSettings } from "./settings.ts";

/** What an {@linkcode IpsecWatch} works with. */
export interface IpsecWatchOptions extends KernelIpsecOptions {
  readonly slicer: Slicer;
  readonly keys: SaKeys;
  readonly settings: HostSettings;
  readonly statuses: PeerStatuses;
  /** Gets what the next round has to do. */
  readonly work: PendingWork;
}

/**
 * Finds what has changed for the host's IPsec: in the desired state, in the kernel, in the host's settings and
 * in its boot key. It changes nothing in the kernel.
 */
export class IpsecWatch {
  readonly #options: IpsecWatchOptions;
  #kernel: KernelIpsec | null = null;
  /** Whether the kernel was read, so that it is known whether there is something to remove. */
  #looked = false;
  /** Whether `settings` knows which devices matter. */
  #areDevicesKnown = false;
  #fault: string | null = null;
  #refusal: string | null = null;

  /** Does nothing before the first {@linkcode look}. */
  constructor(options: IpsecWatchOptions) {
    this.#options = options;
  }

  /** The connections to the kernel; null while nothing is encrypted here. */
  get kernel(): KernelIpsec | null {
    return this.#kernel;
  }

  /** Whether {@linkcode look} has something to read again. */
  get hasWork(): boolean {
    return this.#kernel?.live.hasWork === true || this.#kernel?.guard.hasWork === true;
  }

  /** Why the kernel's state cannot be read, so that nothing can be done; null when it can. */
  get fault(): string | null {
    return this.#fault;
  }

  /** Why this host cannot encrypt any network now; null when it can. */
  get refusal(): string | null {
    return this.#refusal;
  }

  /** Makes the next look read everything again. Where nothing is encrypted, nothing is read. */
  readAgain(): void {
    this.#kernel?.live.readAgain();
    this.#kernel?.guard.readAgain();
    this.#areDevicesKnown = false;
  }

  /**
   * Looks at state that the kernel does not notify of. To be called every second.
   *
   * @returns whether a round has to look at all networks
   */
  tick(): boolean {
    const { keys, settings, work } = this.#options;
    const family = this.#family;
    if (family === null) return false;
    const haveKeysChanged = keys.refresh();
    if (haveKeysChanged) work.addAll();
    const hasRefusalChanged = this.#lookAtRefusal();
    settings.lookAtLoopback(family);
    return haveKeysChanged || hasRefusalChanged || settings.loopbackChange(family) !== null;
  }

  /**
   * Takes the desired state and looks at the kernel. To be called at the beginning of a round.
   *
   * @returns networks that have changed, in the desired state or in the kernel
   */
  async look(desired: DesiredIpsec): Promise<ReadonlySet<Id>> {
    const { slicer, keys, settings, work } = this.#options;
    const pause = () => slicer.pause();
    const news = new Set(await this.#take(desired, pause));
    if (keys.refresh()) { for (const id of work.addAll()) news.add(id); }
    try {
      this.#open();
      this.#fault = null;
      if (this.#kernel === null) return news;
      const { live, guard } = this.#kernel;
      for (const id of this.#takeNews(await live.look(pause))) news.add(id);
      this.#looked = true;
      const hasGuardChanged = guard.look();
      if (hasGuardChanged) work.isSweepDue = true;
      await this.#lookAtDevices(pause);
      // For networks that are up, the next tick is soon enough: this takes about twenty system calls.
      if (!hasGuardChanged && this.#areAllUp) return news;
      // `#lookAtRefusal` reports a change only once, so act on it here.
      if (this.#lookAtRefusal() || hasGuardChanged) {
        for (const id of work.slots.byNetwork.keys()) news.add(id);
      }
      if (this.#family !== null) settings.lookAtLoopback(this.#family);
      return news;
    } catch (error) {
      this.#fault = `the host's IPsec state cannot be read: ${messageOf(error)}`;
      return news;
    }
  }

  /** Closes all connections. The kernel keeps its state. */
  close(): void {
    if (this.#kernel !== null) closeKernelIpsec(this.#kernel);
    this.#kernel = null;
  }

  get #areAllUp(): boolean {
    const { statuses, work } = this.#options;
    return [...work.slots.byNetwork].every(([id, { network }]) =>
      network === null || statuses.isUp(id)
    );
  }

  get #family(): IpFamily | null {
    for (const { self } of this.#options.work.slots.bySlot.values()) return self.address.family;
    return null;
  }

  /** @returns networks whose desired state has changed */
  async #take(desired: DesiredIpsec, pause: () => Promise<void>): Promise<Iterable<Id>> {
    const { statuses, work } = this.#options;
    const changes = await work.take(desired, pause);
    for (const [id, change] of changes) {
      if (change === "all") this.#areDevicesKnown = false;
      if ((work.slots.byNetwork.get(id)?.network ?? null) === null) statuses.noteDown(id);
      statuses.discardReport(id);
    }
    return changes.keys();
  }

  /** Connects to the kernel when a network is encrypted, or when state of an earlier one may be left. */
  #open(): void {
    const { work: { slots, isSweepDue } } = this.#options;
    const needed = slots.bySlot.size > 0 || !this.#looked || isSweepDue;
    if (this.#kernel !== null) {
      const { live, guard } = this.#kernel;
      if (!needed && live.picture.isEmpty && guard.isEmpty) this.close();
      return;
    }
    if (!needed) return;
    try {
      this.#kernel = openKernelIpsec(this.#options);
    } catch (error) {
      // A kernel without IPsec has nothing of ours in it.
      this.#looked = true;
      if (slots.bySlot.size > 0) throw error;
    }
  }

  /** @returns networks that the changes are about */
  #takeNews(news: IpsecNews): ReadonlySet<Id> {
    const { statuses, work } = this.#options;
    const found = new Set<Id>();
    if (news.full || news.slots.size > 0 || news.ports.size > 0) work.isSweepDue = true;
    for (const [id, { slot, port, network }] of work.slots.byNetwork) {
      if (!news.full && !news.slots.has(slot) && !news.ports.has(port)) continue;
      found.add(id);
      if (network === null) continue;
      if (statuses.isUp(id)) work.addRepair(id);
      else work.add(id);
    }
    return found;
  }

  /** @returns whether the refusal has changed, or its reason */
  #lookAtRefusal(): boolean {
    const before = this.#refusal;
    const family = this.#family;
    this.#refusal = family === null ? null : this.#options.settings.refusal(family);
    return this.#refusal !== before;
  }

  async #lookAtDevices(pause: () => Promise<void>): Promise<void> {
    const { connection, settings, work, canGuard } = this.#options;
    const [desired] = work.slots.bySlot.values();
    if (this.#areDevicesKnown || desired === undefined) return;
    const own = desired.self.address;
    await settings.lookAtDevices(connection, { own, isGuarded: canGuard() }, pause);
    this.#areDevicesKnown = true;
  }
}
