import type { Clock, Slicer } from "../../../base/mod.ts";
import { applyXfrm } from "../apply.ts";
import type { KernelIpsec } from "../kernel_ipsec.ts";
import type { LiveIpsec } from "../live.ts";
import { blocksOf } from "../operation.ts";
import { planBlocks } from "../plan_slot.ts";
import type { DesiredSlots } from "../slots/desired_slots.ts";
import { type BypassContext, findBypass } from "./bypass.ts";
import { OfferedCleartext } from "./cleartext.ts";

/** What a {@linkcode GuardAlarm} works with. */
export interface GuardAlarmOptions extends Pick<BypassContext, "host" | "namespace" | "route"> {
  readonly clock: Clock;
  readonly slicer: Slicer;
}

/**
 * Notices cleartext that the guard has dropped on its way out, and repairs the cause. With the IPsec policies
 * in place there is none, so each packet means that something bypasses them:
 *
 * - The policies were changed. Everything is read again, and they are put back.
 * - A policy of a different program was deleted. The kernel goes on using the routes that it found under it,
 *   until a policy is inserted (as of Linux 6.18). So one of our own is set again.
 * - Something that only a person can change. {@linkcode describe} names it.
 */
export class GuardAlarm {
  readonly #options: GuardAlarmOptions;
  readonly #offered: OfferedCleartext;
  #isCauseUnknown = false;
  #cause: string | null = null;

  constructor(options: GuardAlarmOptions) {
    this.#options = options;
    this.#offered = new OfferedCleartext(options.clock);
  }

  /** Reads the guard's counters. If they have grown, the next round reads the kernel's state again. */
  look({ live, guard }: KernelIpsec): void {
    const dropped = guard.readOffered();
    if (dropped === null || !this.#offered.take(dropped)) return;
    this.#isCauseUnknown = true;
    live.readAgain();
    live.noteOldRoutes();
    guard.readAgain();
  }

  /** Repairs the cause, if this agent can. To be called in each round, after the look at the policies. */
  async repair(live: LiveIpsec, { bySlot }: DesiredSlots): Promise<void> {
    const { slicer, host, namespace, route } = this.#options;
    const installed = [...bySlot.values()].find((desired) =>
      planBlocks(desired.self.address.family, desired, live.picture).length === 0
    );
    // Missing blocks are about to be inserted, which has the same effect.
    if (live.takeOldRoutes() && installed !== undefined) {
      const { self, slot, port } = installed;
      const blocks = blocksOf(self.address.family, slot, port).slice(0, 1);
      await applyXfrm(live, slicer, blocks.map((block) => ({ kind: "set-block", block })));
    }
    if (!this.#isCauseUnknown || installed === undefined) return;
    this.#isCauseUnknown = false;
    const pause = () => slicer.pause();
    const context = { host, namespace, route, xfrm: live.connection, pause };
    this.#cause = await findBypass(context, installed.self.address.family);
  }

  /**
   * Names the networks whose cleartext was about to leave in the last minute, and the cause; null if none.
   */
  describe({ bySlot }: DesiredSlots): string | null {
    const names = [...bySlot.values()].flatMap(({ port, network }) =>
      network !== null && this.#offered.has(port) ? [network.name] : []
    );
    if (names.length === 0) return null;
    return `cleartext from encrypted networks (${names.join(", ")}) was about to leave this ` +
      "host, and the guard dropped it: " +
      `${this.#cause ?? "the host's IPsec policies had been changed, and have been restored"}`;
  }
}
