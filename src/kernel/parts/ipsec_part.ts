import { messageOf } from "../../base/mod.ts";
import type { KnownFault } from "../../model/mod.ts";
import { faultIf } from "../../protocol/mod.ts";
import {
  type HostIpsec,
  type IpsecPreview,
  type NetworkSteps,
  type Note,
  statusWithoutPeers,
} from "../ipsec/mod.ts";
import {
  type Desired,
  type DesiredNetwork,
  type KernelPart,
  type ReconcileResult,
  type Round,
  sandboxName,
} from "../round/mod.ts";

/** Key of the problem of the transit keys, and what it calls them. */
const TRANSIT_PROBLEM = "transit keys";
const TRANSIT_TITLE = "the encryption for ingress ports";

/** The host's IPsec state. The part of the networks calls it in between, for each encrypted network. */
export class IpsecPart implements KernelPart {
  readonly ipsec: HostIpsec;
  #preview: IpsecPreview | null = null;
  /** The port of the transit keys, while it is blocked and guarded. */
  #sealedPort: number | null = null;
  /** What this round still has to do for the transit keys. */
  #transitSteps: NetworkSteps | null = null;

  constructor(ipsec: HostIpsec) {
    this.ipsec = ipsec;
  }

  get hasWork(): boolean {
    return this.ipsec.hasWork;
  }

  get sweepInMs(): number | null {
    return this.ipsec.drainedInMs;
  }

  /** Whether a VXLAN device may be up on this port of the transit keys: no cleartext can leave by it. */
  isSealed(port: number): boolean {
    return port === this.#sealedPort;
  }

  readAgain(): void {
    this.ipsec.readAgain();
  }

  poll(): "all" | readonly string[] {
    return this.ipsec.tick() ? "all" : [];
  }

  async look({ desired, names, problems }: Round): Promise<void> {
    const { transit } = desired;
    const networks = transit === undefined ? desired.networks : [...desired.networks, transit];
    const due = await this.ipsec.look({ ...desired, networks });
    if (transit === undefined || due.has(transit.id)) problems.delete(TRANSIT_PROBLEM);
    for (const { id, name } of desired.networks) {
      if (!due.has(id)) continue;
      names.add(sandboxName(name));
      // Repair it at once, without waiting: the network may be unprotected.
      problems.delete(sandboxName(name));
    }
  }

  plan({ desired: { transit } }: Round): Promise<readonly string[]> {
    this.#preview = this.ipsec.preview();
    const lines = this.#planHost();
    const next = transit === undefined ? () => [] : this.#preview.network(transit);
    return Promise.resolve([...lines, ...[...next(), ...next()].map((line) => `host: ${line}`)]);
  }

  /** What would be done for a network: before its VXLAN device is up, and, when called again, after that. */
  planNetwork(network: DesiredNetwork): () => readonly string[] {
    return this.#preview?.network(network) ?? (() => []);
  }

  async apply(round: Round): Promise<void> {
    await this.ipsec.begin(noteOf("host", round));
    await this.#sealTransit(round);
  }

  planSweep(): readonly string[] {
    return this.#planHost();
  }

  async sweep(round: Round): Promise<void> {
    // By now the gateway has its device on that port.
    if (this.#transitSteps !== null) {
      const failures = await this.#transitSteps.afterDevices().catch((error) => [messageOf(error)]);
      round.problems.set(TRANSIT_PROBLEM, TRANSIT_TITLE, failures);
    }
    let failures: readonly string[];
    try {
      failures = await this.ipsec.sweep(noteOf("host", round));
    } catch (error) {
      failures = [messageOf(error)];
    }
    round.problems.set("ipsec", "the cleanup of encrypted networks", failures);
  }

  /** Transit keys that are not in use in this site must not hold back their rotation, or the packets of other sites. */
  status({ heldTransit: held }: Desired): Pick<ReconcileResult, "encryption" | "wornKeys"> {
    const encryption = new Map(this.ipsec.status());
    if (held?.encryption && !this.ipsec.isUp(held.id)) {
      encryption.set(held.id, statusWithoutPeers(held.encryption));
    }
    return { encryption, wornKeys: this.ipsec.wornKeys };
  }

  faults(): readonly KnownFault[] {
    return faultIf("cleartext-dropped", this.ipsec.guardAlarm);
  }

  close(): void {
    this.ipsec.close();
  }

  async #sealTransit(round: Round): Promise<void> {
    const { desired: { transit }, problems } = round;
    this.#transitSteps = null;
    if (transit === undefined) this.#sealedPort = null;
    if (transit === undefined || problems.has(TRANSIT_PROBLEM)) return;
    // Its blocks may be as they should be, so it is left alone.
    const { fault } = this.ipsec;
    if (fault !== null) return problems.set(TRANSIT_PROBLEM, TRANSIT_TITLE, [fault]);
    const refusal = this.ipsec.refusal(transit);
    if (refusal !== null) this.ipsec.noteDown(transit.id);
    const steps = this.ipsec.setUp(transit, noteOf("host", round));
    const failures = refusal === null
      ? await steps.beforeDevices().catch((error) => [messageOf(error)])
      : [refusal];
    problems.set(TRANSIT_PROBLEM, TRANSIT_TITLE, failures);
    this.#sealedPort = failures.length === 0 ? transit.port : null;
    if (failures.length === 0) this.#transitSteps = steps;
  }

  #planHost(): readonly string[] {
    return this.#preview?.host().map((line) => `host: ${line}`) ?? [];
  }
}

/** Notes the IPsec operations that a round has done. */
export function noteOf(place: string, round: Round): Note {
  return (count, repairs) => round.note(place, count, repairs);
}
