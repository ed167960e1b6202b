/**
 * A root rotation has these steps. Each is in the state, so the next leader goes on where this one has stopped.
 *
 * 1. A person asks for it, a manager departs, or the last manager locks its disk. In the last two
 *    cases, all join tokens die at once.
 * 2. The leader waits until no former manager gets the log (`RoleChanges`), because the next entry has the new key.
 * 3. `ca.rotate`: the new root signs, and the old one is still trusted.
 * 4. Each node gets both roots, renews its certificate, and reports that it has it (`Renewals`).
 * 5. `ca.finish`: when each member has moved or was given up, only the new root is trusted.
 */
import {
  type Clock,
  decodeBase64url,
  encodeBase64url,
  formatPrincipal,
  type Logger,
  messageOf,
  present,
  type Random,
  RepeatingTask,
} from "../../../base/mod.ts";
import {
  createRoot,
  crossSign,
  externalRootCommand,
  hasPrintableName,
  readExternalRoot,
  type Root,
  RootRejectedError,
} from "../../../lib/ca/mod.ts";
import type { Command, ExternalRoot, Outcome, RequestOrigin } from "../../../model/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import { holdsRotation } from "../../state/mod.ts";
import type { LeaderLog } from "../leader_log.ts";
import { RejectedError } from "../rejected_error.ts";

const RETRY_MS = 1_000;

interface Ports {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/** Begins and ends root rotations. */
export class RootRotation {
  readonly #log: LeaderLog;
  readonly #ports: Ports;
  readonly #steps: RepeatingTask;
  #lastStep: Promise<void> = Promise.resolve();

  constructor(log: LeaderLog, ports: Ports) {
    this.#log = log;
    this.#ports = ports;
    this.#steps = new RepeatingTask(ports.clock, () => this.#lastStep = this.#step());
    this.look();
  }

  /** The state has changed. */
  look(): void {
    const { state } = this.#log;
    if (state.exists && (state.rootHistory.isDue || state.authority.roots.length > 1)) {
      this.#steps.later(0);
    }
  }

  /**
   * Resolves when no rotation is due: one that was due has begun.
   *
   * @throws {RejectedError} `rotation-conflict` when it cannot begin yet
   */
  async begun(): Promise<void> {
    if (!this.#log.state.rootHistory.isDue) return;
    await this.#steps.want();
    await this.#log.read();
    if (!this.#log.state.rootHistory.isDue) return;
    const message = "The root CA is about to be replaced. Try again in a second";
    throw new RejectedError({ code: "rotation-conflict", message });
  }

  /**
   * Begins a rotation for a person, also while an earlier one is under way.
   *
   * @throws {RejectedError} `invalid-value` when the root from outside does not fit
   */
  async rotate(origin: RequestOrigin, external: ExternalRoot | null): Promise<Outcome> {
    await this.begun();
    // A repeated request gets its first answer, whatever the command has. Its root would be refused as used.
    const isRepeated = this.#log.state.answered({
      ...origin,
      principal: formatPrincipal(origin.principal),
    }) !== null;
    const root = external === null || isRepeated
      ? await this.#createRoot()
      : this.#readRoot(external);
    this.#requireReadable(root);
    return await this.#log.write({ ...origin, command: await this.#commandFor(root) });
  }

  /** Resolves when the step that is under way has ended. */
  close(): Promise<void> {
    this.#steps.close();
    return this.#lastStep;
  }

  async #step(): Promise<void> {
    const { logger } = this.#ports;
    const { rootHistory: history, authority, nodes } = this.#log.state;
    try {
      if (history.isDue) {
        await this.#log.commit("leader", await this.#commandFor(await this.#createRoot()));
        logger.info("A CA rotation has begun, because a manager has departed or locked its disk");
      } else if (
        authority.roots.length > 1 && !nodes.values().some((node) => holdsRotation(node, history))
      ) {
        const body = { rootNumber: history.rootNumber };
        await this.#log.commit("leader", { kind: "ca.finish", body });
      }
    } catch (error) {
      if (this.#steps.isClosed) return;
      logger.warn("The CA rotation cannot go on yet", { reason: messageOf(error) });
      this.#steps.later(RETRY_MS);
    }
  }

  #createRoot(): Promise<Root> {
    const { clock, random } = this.#ports;
    const { clusterId, rootHistory } = this.#log.state;
    // A clock that is years behind must not make a root that has expired already.
    const nowMs = Math.max(clock.nowMs(), rootHistory.sinceMs);
    return createRoot({ clusterId, serial: random.bytes(16), nowMs });
  }

  #readRoot(external: ExternalRoot): Root {
    const { clusterId, authority, rootHistory } = this.#log.state;
    const roots = [...authority.roots, ...rootHistory.replaced.map(({ root }) => root)].map(
      decodeBase64url,
    );
    try {
      return readExternalRoot(external, { clusterId, roots }, this.#ports.clock.nowMs());
    } catch (error) {
      if (!(error instanceof RootRejectedError)) throw error;
      const message = `${error.message}. To create a suitable root CA, run: \`${
        externalRootCommand(clusterId)
      }\``;
      throw new RejectedError({ code: "invalid-value", message, field: "/external" });
    }
  }

  /** Every host reads the root, so older workers count too: one that refused it would lose its managers. */
  #requireReadable({ certificate }: Root): void {
    const older = [...this.#log.state.nodes.values()]
      .filter(({ facts }) => facts.featureLevel < Level.names);
    const [first] = older;
    if (first === undefined || !hasPrintableName(certificate)) return;
    throw new RejectedError({
      code: "upgrade-needed",
      message:
        `The root CA's name is a PrintableString, which the agent on ${first.facts.hostname} ` +
        "cannot read. Upgrade all hosts, or create a root CA whose name is a UTF8String",
      details: { level: Level.names, nodes: older.map(({ id }) => id) },
    });
  }

  async #commandFor(next: Root): Promise<Command & { readonly kind: "ca.rotate" }> {
    const { authority: { roots, rootKey }, rootHistory: { rootNumber } } = this.#log.state;
    const old = {
      certificate: decodeBase64url(present(roots[0], "the root certificate")),
      privateKey: decodeBase64url(rootKey),
    };
    const cross = await crossSign(old, next.certificate, this.#ports.random.bytes(16));
    return {
      kind: "ca.rotate",
      body: {
        rootNumber: rootNumber + 1,
        root: encodeBase64url(next.certificate),
        rootKey: encodeBase64url(next.privateKey),
        crossCertificate: encodeBase64url(cross),
      },
    };
  }
}
