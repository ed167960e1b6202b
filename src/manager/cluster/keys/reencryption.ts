import { type Clock, type Id, type Logger, messageOf } from "../../../base/mod.ts";
import type { Network, Node, NodeReport } from "../../../model/mod.ts";
import type { LeaderLog } from "../leader_log.ts";

/** Minimum time between two attempts for one network. Hosts repeat their claim in every report. */
const RETRY_MS = 5_000;

/** What {@linkcode Reencryption} needs. */
export interface ReencryptionOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly newSecret: () => string;
}

/**
 * Starts a switchover when a host reports that a restore or a recovery has made one of its networks plain again.
 *
 * The leader cannot verify that claim, and encryption is irreversible. So it accepts the claim only from a hub host that is on the
 * network, and only in a cluster that has been restored or recovered. In all other cases, `agent doctor` leaves it to the operator.
 */
export class Reencryption {
  readonly #log: Pick<LeaderLog, "state" | "commit">;
  readonly #options: ReencryptionOptions;
  readonly #attempts = new Map<Id, { readonly atMs: number; failure: string | null }>();

  constructor(log: Pick<LeaderLog, "state" | "commit">, options: ReencryptionOptions) {
    this.#log = log;
    this.#options = options;
  }

  /** Acts on the claims in a host's report. Never rejects. */
  async heard(nodeId: Id, { hostFaults = [] }: Pick<NodeReport, "hostFaults">): Promise<void> {
    for (const { code, arguments: { networkId = "" } } of hostFaults) {
      if (code !== "encryption-reverted") continue;
      const { state } = this.#log;
      const [node, network] = [state.nodes.get(nodeId), state.networks.get(networkId)];
      if (state.generation === 0 || node === undefined || node.isSpoke) return;
      if (network?.keys !== null || !state.networksOfNode(nodeId).includes(networkId)) continue;
      await this.#encrypt(network, node);
    }
  }

  async #encrypt({ id, name }: Network, reporter: Node): Promise<void> {
    const { clock, logger, newSecret } = this.#options;
    const previous = this.#attempts.get(id);
    const attempt = { atMs: clock.monotonicMs(), failure: previous?.failure ?? null };
    if (previous !== undefined && attempt.atMs - previous.atMs < RETRY_MS) return;
    this.#attempts.set(id, attempt);
    const fields = { network: name, reportedBy: reporter.facts.hostname };
    try {
      const body = { id, secret: newSecret() };
      await this.#log.commit("leader", { kind: "network.update", body });
      this.#attempts.delete(id);
      logger.warn("Encrypting a network again that a restore or recovery made plain", fields);
    } catch (error) {
      const reason = messageOf(error);
      if (reason === attempt.failure) return;
      attempt.failure = reason;
      logger.warn("Cannot encrypt a network that a restore or recovery made plain", {
        ...fields,
        reason,
      });
    }
  }
}
