import type { Cancel, Slicer } from "../../base/mod.ts";
import { decodeNotifications, type Notification } from "../../lib/netlink/mod.ts";
import type { Host } from "./host.ts";
import { applySteps, type OpenNamespace, type Step, type StepContext } from "./step.ts";

/** What a {@linkcode KeptNamespace} works with. */
export interface KeptNamespaceOptions extends OpenNamespace {
  /** The machine. */
  readonly host: Host;
  /** Gives the thread back between steps. */
  readonly slicer: Slicer;
  /** Called when something may have been changed. */
  readonly onNews: () => void;
}

/** The notifications that concern a planner. */
export interface News {
  /** `RTNLGRP_…` */
  readonly groups: readonly number[];
  /** Whether one makes a new reading necessary. */
  readonly isNews: (notification: Notification) => boolean;
}

/** Counts what was done, and names the repairs. */
export interface StepLog {
  /** `repairs` has a line for each operation that restored something. */
  note(where: string, count: number, repairs: readonly string[]): void;
}

/**
 * Keeps a planner's links, addresses, routes and settings in one namespace. It knows when they have to be read again, and
 * whether a change is a repair. A reading has this order: {@linkcode begin}, read and plan, {@linkcode apply}, and
 * {@linkcode complete}. An aim is all that the plan depends on beside the kernel, as text.
 */
export class KeptNamespace implements StepContext {
  /** The machine. */
  readonly host: Host;
  /** Gives the thread back between steps. */
  readonly slicer: Slicer;
  readonly #options: KeptNamespaceOptions;
  readonly #news: News;
  #cancelWatch: Cancel | null = null;
  #isStale = true;
  #aim: string | null = null;
  #isComplete = false;
  /** Whether the kernel was right for the present aim before, so that changes are repairs. */
  #isRepair = false;
  #settings: { readonly names: readonly string[]; readonly values: string } | null = null;

  /** Hears nothing before {@linkcode watch}. */
  constructor(options: KeptNamespaceOptions, news: News) {
    ({ host: this.host, slicer: this.slicer } = options);
    this.#options = options;
    this.#news = news;
  }

  /** The namespace, whatever steps call it. */
  readonly open = (): OpenNamespace => this.#options;

  /** Whether something may have changed since {@linkcode begin}. */
  get isStale(): boolean {
    return this.#isStale;
  }

  /** Whether the last reading was completed for this aim, and nothing has changed since. */
  isRightFor(aim: string): boolean {
    return this.#isComplete && aim === this.#aim && !this.#isStale;
  }

  /** Makes the namespace count as changed. */
  readAgain(): void {
    this.#isStale = true;
  }

  /** Call it before the kernel is read, so that no later change is missed. */
  begin(aim: string): void {
    this.#isRepair = this.#isComplete && aim === this.#aim;
    this.#isStale = this.#isComplete = false;
    this.#aim = aim;
  }

  /** Takes the changes of this reading for no repairs. */
  excuse(): void {
    this.#isRepair = false;
  }

  /** Follows the kernel's notifications, until {@linkcode close}. */
  watch(): void {
    const { host, namespace, onNews } = this.#options;
    const { groups, isNews } = this.#news;
    const hear = (): void => {
      this.readAgain();
      onNews();
    };
    this.#cancelWatch ??= host.watch(namespace, groups, {
      onDatagram: (datagram, namespaceId) =>
        namespaceId === null && hasNews(() => decodeNotifications(datagram), isNews) && hear(),
      onOverrun: hear,
    });
  }

  /** Those of these settings that the kernel has. */
  readSettings(names: readonly string[]): ReadonlyMap<string, string> {
    return this.host.readSysctls(this.#options.namespace, names);
  }

  /** @returns why a step failed, and none after it was done; then the reading is not complete. Null: all were done. */
  async apply(steps: readonly Step[], log: StepLog): Promise<string | null> {
    const failure = await applySteps(steps, this, (step) => this.note(step, log));
    if (failure !== null) this.forget();
    return failure;
  }

  /** Has the next round read again, without asking for a round. */
  forget(): void {
    this.#aim = null;
  }

  /** Notes a step that was done. */
  note({ where, lines }: Step<never>, log: StepLog): void {
    log.note(where, lines.length, this.#isRepair ? lines.slice(0, 1) : []);
  }

  /** Takes the kernel as right. `values`: those of these settings that the plan was made for; by default the present ones. */
  complete(settingNames: readonly string[] = [], values?: ReadonlyMap<string, string>): void {
    this.#isComplete = true;
    this.#settings = settingNames.length === 0
      ? null
      : { names: settingNames, values: textOf(values ?? this.readSettings(settingNames)) };
  }

  /** Looks at those settings, because the kernel notifies of no change of them. */
  poll(): void {
    if (this.#settings === null) return;
    if (textOf(this.readSettings(this.#settings.names)) !== this.#settings.values) this.readAgain();
  }

  /** Stops watching. The kernel goes on. */
  close(): void {
    this.#cancelWatch?.();
    this.#cancelWatch = this.#settings = null;
  }
}

function textOf(settings: ReadonlyMap<string, string>): string {
  return JSON.stringify([...settings]);
}

/** Whether one of the notifications of a datagram is news. A datagram that cannot be decoded may be about anything. */
export function hasNews<One>(decode: () => readonly One[], isNews: (one: One) => boolean): boolean {
  try {
    return decode().some(isNews);
  } catch {
    return true;
  }
}
