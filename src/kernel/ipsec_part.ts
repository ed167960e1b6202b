import { messageOf } from "../base/mod.ts";
import type { KnownFault } from "../model/mod.ts";
import { faultIf } from "../protocol/mod.ts";
import type { HostIpsec, IpsecPreview, Note } from "./ipsec/mod.ts";
import { sandboxName } from "./names.ts";
import type { Desired, DesiredNetwork } from "./round/desired.ts";
import type { KernelPart, Round } from "./round/kernel_part.ts";
import type { ReconcileResult } from "./round/result.ts";

/** The host's IPsec state. The part of the networks calls it in between, for each encrypted network. */
export class IpsecPart implements KernelPart {
  readonly ipsec: HostIpsec;
  #preview: IpsecPreview | null = null;

  constructor(ipsec: HostIpsec) {
    this.ipsec = ipsec;
  }

  get hasWork(): boolean {
    return this.ipsec.hasWork;
  }

  get sweepInMs(): number | null {
    return this.ipsec.drainedInMs;
  }

  readAgain(): void {
    this.ipsec.readAgain();
  }

  poll(): "all" | readonly string[] {
    return this.ipsec.tick() ? "all" : [];
  }

  async look({ desired, names, problems }: Round): Promise<void> {
    const due = await this.ipsec.look(desired);
    for (const { id, name } of desired.networks) {
      if (!due.has(id)) continue;
      names.add(sandboxName(name));
      // Repair it at once, without waiting: the network may be unprotected.
      problems.delete(sandboxName(name));
    }
  }

  plan(): Promise<readonly string[]> {
    this.#preview = this.ipsec.preview();
    return Promise.resolve(this.#planHost());
  }

  /** What would be done for a network: before its VXLAN device is up, and, when called again, after that. */
  planNetwork(network: DesiredNetwork): () => readonly string[] {
    return this.#preview?.network(network) ?? (() => []);
  }

  async apply(round: Round): Promise<void> {
    await this.ipsec.begin(noteOf("host", round));
  }

  planSweep(): readonly string[] {
    return this.#planHost();
  }

  async sweep(round: Round): Promise<void> {
    let failures: readonly string[];
    try {
      failures = await this.ipsec.sweep(noteOf("host", round));
    } catch (error) {
      failures = [messageOf(error)];
    }
    round.problems.set("ipsec", "what is left of encrypted networks", failures);
  }

  status(_desired: Desired): Pick<ReconcileResult, "encryption"> {
    return { encryption: this.ipsec.status() };
  }

  faults(): readonly KnownFault[] {
    return faultIf("cleartext-dropped", this.ipsec.guardAlarm);
  }

  close(): void {
    this.ipsec.close();
  }

  #planHost(): readonly string[] {
    return this.#preview?.host().map((line) => `host: ${line}`) ?? [];
  }
}

/** Notes the IPsec operations that a round has done. */
export function noteOf(place: string, round: Round): Note {
  return (count, repairs) => round.note(place, count, repairs);
}
