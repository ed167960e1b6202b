/**
 * Moves a node to a new address, and keeps a copy of its machine from doing so:
 *
 * 1. The machine lacks the node's address, and the same interface has one new address. Or a person chooses one.
 *    A worker that is alone in its site also follows its way out, to any interface (`roaming.ts`).
 * 2. A manager calls its old address. If it answers there itself, this machine is a copy.
 *    A worker draws a new boot id instead: the leader refuses that while it hears the old one. One that is alone
 *    in its site draws an id for the move, which has the same effect, and keeps its boot key.
 * 3. The node reports the new address. A manager also announces it, because the others cannot ask.
 * 4. The leader commits it when a host of its site has reached it, unless a different member keeps it. Projections bring it to all kernels.
 * 5. The node writes it into its record.
 *
 * Without a leader, each peer probes the new address itself after step 2 (`offline/statement`).
 *
 * @module
 */
import {
  type Clock,
  type Id,
  type Logger,
  messageOf,
  newId,
  type Random,
  RepeatingTask,
} from "../../base/mod.ts";
import { deadInterface, type Host } from "../../kernel/mod.ts";
import type {
  AddressChoice,
  AdvertisedAddresses,
  MachineChange,
  NodeAddresses,
} from "../../model/mod.ts";
import { sameAddresses } from "../../protocol/mod.ts";
import { type AddressState, type BootId, type HostAgent, HostError } from "../mod.ts";
import { changeAddresses } from "./addresses.ts";
import { ipsOf } from "./find_move.ts";
import type { LocalManager } from "./local_manager.ts";
import type { OwnAddresses } from "./own_addresses.ts";

/** How often to look at the host's addresses. */
const LOOK_MS = 1_000;
/** How often to look at its interfaces: a host with containers has hundreds. */
const INTERFACES_MS = 30_000;
/** How long a person waits for the leader. */
const PATIENCE_MS = 20_000;

/** Ports of {@linkcode AddressWatch}. */
export interface AddressWatchOptions {
  readonly host: Host;
  readonly addresses: OwnAddresses;
  readonly boot: BootId;
  readonly manager: LocalManager;
  readonly agent: () => HostAgent;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/** Runs the steps at the head of this file. */
export class AddressWatch implements AddressState {
  readonly #options: AddressWatchOptions;
  readonly #looks: RepeatingTask;
  #confirmAtMs = 0;
  #moveId: Id | null = null;
  #loggedFault: string | null = null;
  /** Why the leader refuses the present move. */
  #objection: string | null = null;
  /** The answer for which a person waits: whether the leader has confirmed, or its refusal. */
  #asked: PromiseWithResolvers<boolean | HostError> | null = null;

  /** Looks every second until it is closed. */
  constructor(options: AddressWatchOptions) {
    this.#options = options;
    this.#looks = new RepeatingTask(options.clock, async () => {
      await this.#look().catch((error) => this.#warn(error));
      this.#looks.onBeat(LOOK_MS);
    });
    this.#looks.onBeat(LOOK_MS);
  }

  get change(): MachineChange | null {
    return this.#options.addresses.change;
  }

  get vtepAddress(): string {
    return this.#options.addresses.current.vtepAddress;
  }

  get moveId(): Id | null {
    return this.#options.addresses.move === null ? null : this.#moveId;
  }

  fault(): string | null {
    const { addresses } = this.#options;
    return (addresses.move === null ? null : this.#objection) ?? addresses.fault();
  }

  deadInterface(): string | null {
    const { host, addresses } = this.#options;
    return deadInterface(host, ipsOf(addresses.current));
  }

  answered(...[reported, reply]: Parameters<AddressState["answered"]>): void {
    const { addresses, clock, logger, agent } = this.#options;
    if (!sameAddresses(reported, addresses.current)) return;
    if (reply.keepsOldAddresses === true) {
      this.#objection = reply.objection ?? null;
      if (this.#objection === null) return;
      // A person who moves a site to a new underlay moves one host first. Its choice stays until the others follow.
      this.#asked?.resolve(!reply.awaitsProof && new HostError("invalid-value", this.#objection));
      return;
    }
    const { move } = addresses;
    if (move === null && clock.monotonicMs() < this.#confirmAtMs) return;
    this.#confirmAtMs = clock.monotonicMs() + INTERFACES_MS;
    try {
      addresses.confirm();
    } catch (error) {
      this.#warn(error);
    }
    if (move === null || addresses.move !== null) return;
    logger.info("The cluster has the new addresses of this host", { ...move });
    this.#asked?.resolve(true);
    agent().factsChanged();
  }

  /**
   * Takes the addresses that a person has chosen. They take effect even without a leader.
   *
   * @throws {AddressError | HostError} when they are refused; then the earlier ones stay
   */
  async advertise(choice: AddressChoice): Promise<AdvertisedAddresses> {
    const { host, addresses, clock } = this.#options;
    if (this.#asked !== null) {
      throw new HostError("busy", "Another address change is in progress");
    }
    addresses.look();
    const chosen = changeAddresses(host, choice, addresses.current);
    // A full disk must refuse the choice now: the next start would undo it.
    addresses.save();
    const asked = Promise.withResolvers<boolean | HostError>();
    this.#asked = asked;
    const cancel = clock.schedule(PATIENCE_MS, () => asked.resolve(false));
    try {
      await this.#move(chosen);
      const confirmed = await asked.promise;
      if (confirmed instanceof Error) throw confirmed;
      addresses.confirm();
      return { ...chosen, confirmed };
    } catch (error) {
      addresses.move = null;
      addresses.look();
      await this.#placeManager();
      throw error;
    } finally {
      cancel();
      this.#asked = null;
    }
  }

  /** Stops looking. */
  close(): void {
    this.#looks.close();
    this.#asked?.resolve(new HostError("unavailable", "The agent is stopping"));
  }

  async #look(): Promise<void> {
    const { addresses, agent, logger } = this.#options;
    const refusal = agent().refusalAsCopy;
    if (refusal !== null && addresses.move !== null) {
      addresses.disown();
      this.#asked?.resolve(new HostError("node-copied", refusal));
    }
    if (this.#asked !== null) return;
    addresses.roams = agent().place.isAlone && agent().role === "worker";
    const next = addresses.look();
    const fault = addresses.isSettled ? null : this.fault();
    if (fault !== null && fault !== this.#loggedFault) logger.warn(fault);
    this.#loggedFault = fault;
    if (next !== null) await this.#move(next);
    else await this.#placeManager();
  }

  /** @throws {HostError} when this machine is a copy of a manager, or the manager cannot start */
  async #move(next: NodeAddresses): Promise<void> {
    const { addresses, boot, random } = this.#options;
    const agent = this.#options.agent();
    this.#moveId = null;
    if (addresses.usableControlAddress === null) {
      const address = addresses.current.controlAddress;
      if (addresses.roams) this.#moveId = newId(random);
      else if (agent.role === "worker") boot.renew();
      else if (await agent.finds({ id: agent.record.nodeId, address })) {
        addresses.disown();
        throw new HostError(
          "node-copied",
          `This machine is a copy of the manager that runs at ${address}. Run ` +
            "`agent leave --force`, then `agent join`",
        );
      }
    }
    // A manager must listen before the cluster hears of its address.
    await this.#options.manager.setAddress(next.controlAddress).catch((cause) => {
      throw new HostError("invalid-value", `The manager cannot start: ${messageOf(cause)}`, {
        cause,
      });
    });
    if (this.#looks.isClosed) return;
    addresses.move = next;
    this.#objection = null;
    agent.reconnect();
    agent.relocate({ id: agent.record.nodeId, address: next.controlAddress });
  }

  /** A copy must not speak Raft. A manager that only waits for its address stays as it is. */
  async #placeManager(): Promise<void> {
    const { addresses, manager } = this.#options;
    const agent = this.#options.agent();
    if (addresses.change === "foreign" || agent.refusalAsCopy !== null) {
      return await manager.setAddress(null);
    }
    const address = addresses.usableControlAddress;
    if (address === null) return;
    await manager.setAddress(address);
    if (!agent.connected) agent.relocate({ id: agent.record.nodeId, address });
  }

  #warn(error: unknown): void {
    this.#options.logger.warn("The addresses of this host were not updated", {
      reason: messageOf(error),
    });
  }
}
