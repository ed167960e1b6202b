import type { KnownFault } from "../model/mod.ts";
import { faultIf } from "../protocol/mod.ts";
import { formatStep } from "./access/mod.ts";
import { containerShare } from "./filters/container_filter.ts";
import type { GuardSupport } from "./filters/guard_support.ts";
import type { HostNamespace } from "./host_namespace/mod.ts";
import type { DesiredEndpoint } from "./round/desired.ts";
import type { KernelPart, Round } from "./round/kernel_part.ts";

/** The turn of the {@linkcode HostNamespace} in a round. It comes before all links that its table guards. */
export class HostNamespacePart implements KernelPart {
  readonly #owner: HostNamespace;
  readonly #support: Pick<GuardSupport, "lacks">;

  constructor(owner: HostNamespace, support: Pick<GuardSupport, "lacks">) {
    this.#owner = owner;
    this.#support = support;
  }

  get hasWork(): boolean {
    return this.#owner.hasWork;
  }

  /** Why a container must not be attached now; null when it may. */
  refusal({ isContainer }: DesiredEndpoint): string | null {
    const failure = isContainer && !this.#support.lacks("members")
      ? this.#owner.failureOf(4)
      : null;
    return failure && `the kernel has refused the filter of containers' packets: ${failure}`;
  }

  readAgain(): void {
    this.#owner.readAgain();
  }

  poll(): readonly string[] {
    this.#owner.poll();
    return [];
  }

  /** Containers have no part of their own. */
  look({ desired }: Round): Promise<void> {
    const share = this.#support.lacks("members") ? null : containerShare(desired);
    this.#owner.offer("containers", 4, share);
    this.#owner.offer("containers", 6, null);
    return Promise.resolve();
  }

  plan(): Promise<readonly string[]> {
    return Promise.resolve(this.#owner.preview().flatMap(formatStep));
  }

  async apply(round: Round): Promise<void> {
    const failures = await this.#owner.keep(round);
    round.problems.set("host namespace", "the agent's rules in the host's namespace", failures);
  }

  faults(): readonly KnownFault[] {
    return this.#owner.alarms.flatMap((alarm) => faultIf("firewall-drops", alarm));
  }

  close(): void {
    this.#owner.close();
  }
}
