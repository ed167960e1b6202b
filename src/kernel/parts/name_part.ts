import { type Cancel, type Id, messageOf } from "../../base/mod.ts";
import type { Namespace } from "../access/mod.ts";
import type { LiveSandbox, Sandboxes } from "../networks/mod.ts";
import type { KernelPart, Round } from "../round/mod.ts";

/** Answers the names that workloads ask for. */
export interface NameService {
  /**
   * Answers at an address of a network's sandbox.
   *
   * @returns a function that ends it
   * @throws when the address is missing or in use
   */
  open(sandbox: Namespace, networkId: Id, ip: string): Cancel;
  /** Says whether this kernel can have virtual IPs. If not, a service's name has to lead to its replicas. */
  useVirtualIps?(isPossible: boolean): void;
}

/** Has the names of each network answered in its sandbox. */
export class NamePart implements KernelPart {
  readonly #sandboxes: Sandboxes;
  readonly #service: NameService;
  /** An open socket keeps a sandbox alive, so it is closed when the sandbox is no longer open. */
  readonly #answered = new Map<LiveSandbox, Cancel>();

  constructor(sandboxes: Sandboxes, service: NameService) {
    this.#sandboxes = sandboxes;
    this.#service = service;
  }

  apply({ names, wanted, problems }: Round): Promise<void> {
    for (const [live, cancel] of this.#answered) {
      if (this.#sandboxes.get(live.name) === live) continue;
      cancel();
      this.#answered.delete(live);
    }
    for (const name of names) {
      const live = this.#sandboxes.get(name);
      const network = wanted.networks.get(name);
      if (live === null || network === undefined || problems.isDown(name)) continue;
      if (this.#answered.has(live)) continue;
      const failures: string[] = [];
      try {
        const { id, nameServer: { ip } } = network;
        this.#answered.set(live, this.#service.open(live.namespace, id, ip));
      } catch (error) {
        failures.push(messageOf(error));
      }
      const subject = { networkId: network.id, endpointId: null };
      problems.set(`names of ${name}`, `names on network ${network.name}`, failures, subject);
    }
    return Promise.resolve();
  }

  close(): void {
    for (const cancel of this.#answered.values()) cancel();
    this.#answered.clear();
  }
}
