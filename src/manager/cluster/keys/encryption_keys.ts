import {
  type Clock,
  formatPrincipal,
  type Id,
  type Logger,
  type Random,
} from "../../../base/mod.ts";
import type {
  CommandBodies,
  MemberReport,
  NetworkPut,
  NetworkWriteRequest,
  NodeReport,
  Outcome,
  RequestOrigin,
  RotateRequest,
} from "../../../model/mod.ts";
import type { Applied, InstalledForm, InstalledSource } from "../../state/mod.ts";
import type { LeaderLog } from "../leader_log.ts";
import { BootKeyPublisher } from "./boot_key_publisher.ts";
import { EpochReports } from "./epoch_reports.ts";
import { FreedNumbers } from "./freed_numbers.ts";
import { KeyRotation } from "./key_rotation.ts";
import { LoanSeeder } from "./loan_seeder.ts";
import { ProjectionRefresher } from "./projection_refresher.ts";
import { Reencryption } from "./reencryption.ts";
import { TransitKeeper } from "./transit_keeper.ts";

/** All that a leader does about the keys of encrypted networks, and about the transit keys. */
export class EncryptionKeys {
  readonly #log: LeaderLog;
  readonly #refresh: (nodeIds: ReadonlySet<Id>) => Promise<void>;
  readonly #epochs: EpochReports;
  readonly #bootKeys: BootKeyPublisher;
  readonly #freed = new FreedNumbers();
  readonly #rotation: KeyRotation;
  readonly #refresher: ProjectionRefresher;
  readonly #transit: TransitKeeper;
  readonly #reencryption: Reencryption;
  readonly #loanSeeder: LoanSeeder;

  /** `refresh` makes new projections for these nodes; it resolves when that is done. */
  constructor(
    log: LeaderLog,
    refresh: (nodeIds: ReadonlySet<Id>) => Promise<void>,
    ports: { readonly clock: Clock; readonly random: Random; readonly logger: Logger },
  ) {
    this.#log = log;
    this.#refresh = refresh;
    this.#epochs = new EpochReports(() => log.state);
    this.#bootKeys = new BootKeyPublisher(log, this.#epochs, ports);
    this.#refresher = new ProjectionRefresher(ports.clock, {
      holders: (networkId) => log.state.keysOf(networkId)?.holders.length ?? 0,
      isAgreed: (networkId) => this.#epochs.isAgreed(networkId),
      refresh: (networkIds) => this.showInstalled(networkIds),
    });
    this.#rotation = new KeyRotation(log, this.#epochs, this.#freed, ports);
    this.#rotation.begin();
    this.#transit = new TransitKeeper(log, () => this.#rotation.newSecret(), ports);
    const withSecrets = { ...ports, newSecret: () => this.#rotation.newSecret() };
    this.#reencryption = new Reencryption(log, withSecrets);
    this.#loanSeeder = new LoanSeeder(log, withSecrets);
  }

  /** Resolves when the transit keys are open, if they are needed and nothing fails. */
  transitOpened(): Promise<void> {
    return this.#transit.look();
  }

  /** Installed epochs, for projections. */
  installed(form: InstalledForm): InstalledSource {
    return { installed: (networkId, known) => this.#epochs.installed(networkId, form, known) };
  }

  /** Tells the holders of these keys now what their peers have reported. */
  showInstalled(networkIds: ReadonlySet<Id>): Promise<void> {
    this.#epochs.show(networkIds);
    return this.#refresh(new Set([...networkIds].flatMap((id) => this.#epochs.takeConcerned(id))));
  }

  /** This is the host's projection of the present state, which it may have already. */
  projected(nodeId: Id, digest: string): void {
    this.#loanSeeder.projected(nodeId, digest);
  }

  /** A projection is sent. */
  sent(nodeId: Id, digest: string, goneUpTo: number): void {
    this.#freed.sent(nodeId, digest, goneUpTo);
  }

  /** Records a report's number. Call it in the order of arrival. Returns `seenBefore` for the answer. */
  see(nodeId: Id, report: NodeReport): number {
    const seenBefore = this.#epochs.see(nodeId, report);
    if (report.number > seenBefore && this.#freed.applied(nodeId, report.applied)) {
      this.#rotation.checkSoon();
    }
    return seenBefore;
  }

  /** Takes a report whose number {@linkcode EncryptionKeys.see} has recorded. */
  async take(nodeId: Id, report: NodeReport): Promise<void> {
    const { gained, lost, any } = await this.#bootKeys.take(nodeId, report);
    this.#refresher.gained(gained);
    this.#refresher.lost(lost);
    if (any.length > 0) this.#rotation.checkSoon();
    this.#loanSeeder.heard(nodeId, report);
    await this.#reencryption.heard(nodeId, report);
  }

  /** Reports about a network's epochs, from nodes that have an endpoint on it or had one. */
  members(networkId: Id): readonly Omit<MemberReport, "alive">[] {
    const keys = this.#log.state.keysOf(networkId);
    if (keys === null) return [];
    const reports = new Map(
      this.#epochs.members(networkId).map(({ nodeId, report }) => [nodeId, report]),
    );
    return keys.holders.map(({ nodeId, leftAtEpoch }) => {
      const report = reports.get(nodeId) ?? null;
      return {
        nodeId,
        state: leftAtEpoch === null ? "attached" : "left",
        report: report && { installed: report.installed, oldestSending: report.oldestSending },
      };
    });
  }

  onApplied({ changed }: Applied): void {
    for (const nodeId of changed.removedNodes) {
      this.#epochs.remove(nodeId);
      this.#bootKeys.forget(nodeId);
      this.#freed.forget(nodeId);
      this.#loanSeeder.forget(nodeId);
    }
    const isDue = changed.removedNodes.size > 0 || this.#log.state.transit?.keys.rotation === "due";
    if (isDue) this.#rotation.checkSoon();
    else this.#rotation.begin();
    void this.#transit.look();
    this.#loanSeeder.check();
  }

  /** Makes a network. Its first secret is drawn here and never shown. */
  createNetwork({ network, ...origin }: NetworkWriteRequest): Promise<Outcome> {
    const { encryption, ...body } = network;
    return this.#log.write({
      ...origin,
      command: {
        kind: "network.create",
        body: encryption === undefined
          ? body
          : { ...body, encryption: { ...encryption, secret: this.#rotation.newSecret() } },
      },
    });
  }

  /** Begins the switchover of a plain network, with a secret that is drawn here. */
  encryptNetwork(origin: RequestOrigin, update: CommandBodies["network.update"]): Promise<Outcome> {
    const body = { ...update, secret: this.#rotation.newSecret() };
    return this.#log.write({ ...origin, command: { kind: "network.update", body } });
  }

  /** Writes a specification, with a new secret if it asks for encryption. A network that has keys ignores the secret. */
  putNetwork(origin: RequestOrigin, put: NetworkPut): Promise<Outcome> {
    const body = { ...put, ...(put.encrypted && { secret: this.#rotation.newSecret() }) };
    return this.#log.write({ ...origin, command: { kind: "network.put", body } });
  }

  /** Runs `work`, and begins no epoch until it has ended. */
  deferRotations(work: () => Promise<void>): Promise<void> {
    return this.#rotation.exclusively(work);
  }

  /**
   * Begins a network's next epoch, after a short wait when several have just begun. A request that was
   * answered before gets the same answer, even if the network has changed since.
   */
  async rotate({ networkId, ...origin }: RotateRequest): Promise<Outcome> {
    const { state } = this.#log;
    const principal = formatPrincipal(origin.principal);
    const isAnswered = () => state.answered({ ...origin, principal }) !== null;
    const asked = state.networks.get(networkId);
    if (asked !== undefined && !isAnswered()) await this.#rotation.waitForTurn(asked);
    return await this.#rotation.exclusively(async () => {
      const network = state.networks.get(networkId);
      const epoch = network === undefined || network.keys === null || isAnswered()
        ? 1
        : await this.#rotation.prepareNext(network);
      return await this.#log.write({
        ...origin,
        command: {
          kind: "network.rotate",
          // The state rejects this when the network does not exist or is not encrypted.
          body: { id: networkId, epoch, secret: this.#rotation.newSecret() },
        },
      });
    });
  }

  close(): void {
    this.#rotation.close();
    this.#refresher.close();
    this.#transit.close();
    this.#loanSeeder.close();
  }
}
