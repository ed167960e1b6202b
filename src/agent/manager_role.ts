import {
  type Id,
  type Logger,
  messageOf,
  RepeatingTask,
  type Role,
  shortageOf,
} from "../base/mod.ts";
import { removeStore } from "../host/files/mod.ts";
import { requireRoom } from "../host/machine/mod.ts";
import { IdentityStore, type OwnLeader } from "../host/mod.ts";
import type { LockableFiles } from "../lib/autolock/mod.ts";
import type { Trust } from "../lib/ca/mod.ts";
import { systemClock, systemRandom } from "../lib/sys/mod.ts";
import type { TlsIdentity } from "../lib/tls/mod.ts";
import type { OwnManager, ProjectionHeader } from "../model/mod.ts";
import type { AppCounters } from "../protocol/http/mod.ts";
import type { Manager, ManagerOptions } from "./manager.ts";

/** How often a manager whose disk is full looks for room. */
const RESUME_MS = 2_000;

/** Ports and callbacks of {@linkcode ManagerRole}. */
export interface ManagerRoleOptions extends Pick<ManagerOptions, "metrics" | "onPackets"> {
  readonly files: LockableFiles;
  /** The disk now follows a changed setting of autolock. */
  readonly onAutolock?: (() => void) | undefined;
  /** Directory of the store. */
  readonly directory: string;
  readonly logger: Logger;
  /** As for {@linkcode ManagerRole.setAddress}. */
  readonly address: string | null;
  /** There may be an unknown manager at this address. */
  readonly onStranger: (address: string) => void;
  /** Ends the process, because the disk no longer works. */
  readonly stop: (code: number) => void;
}

/** Gives this host its role. The manager's part of the agent is loaded only while this host is a manager. */
export class ManagerRole implements OwnLeader {
  readonly #options: ManagerRoleOptions;
  readonly #identity: IdentityStore;
  #manager: Manager | null = null;
  /** The last change of role: changes run one after the other. */
  #turn: Promise<void> = Promise.resolve();
  #isClosed = false;
  /** The disk has lost acknowledged data: this host is no manager, whatever its certificate says. */
  #isLost = false;
  #fault: string | null = null;
  readonly #resumption = new RepeatingTask(systemClock, () => this.#resume());
  /** Control address of this host; null while this machine must not act as a manager. */
  #address: string | null;

  constructor(options: ManagerRoleOptions) {
    this.#options = options;
    this.#address = options.address;
    this.#identity = new IdentityStore(options.files);
  }

  /**
   * Starts the manager if this host is one.
   *
   * @throws {DataLostError} when this is the only manager, and its disk has lost acknowledged data
   */
  async start(): Promise<void> {
    const { role, managers, nodeId } = this.#identity.readRecord();
    if (role === "worker") return this.#forget();
    // This host was demoted, but killed before the change was complete. `settle` completes it.
    if (this.#identity.readTls().role === "worker") return;
    try {
      await this.#begin();
    } catch (error) {
      if (this.#pauseFor(error)) return;
      const others = managers.filter(({ id }) => id !== nodeId);
      if (!isFinal(error) || others.length === 0) throw error;
      this.#isLost = true;
      this.#fault = error.message;
      this.#options.logger.error(
        `${error.message}. The rest of this host goes on; the other managers decide without it`,
      );
    }
  }

  /**
   * Gives this host the `role` in its certificate, after a promotion or demotion. `incarnation` is the
   * cluster's, and `committed` the leader's. Call it only when the leader has accepted the certificate. A late certificate that a newer
   * change has replaced must not make a voting manager delete its store.
   */
  settle(role: Role, incarnation: Id, committed?: ProjectionHeader["committed"]): void {
    const isSettled = role === this.#identity.readRecord().role;
    if (isSettled && (role === "worker" || this.#manager !== null || this.#fault !== null)) return;
    // A failure here, for example a port that is in use, must not end the agent: its networks go on.
    this.#turn = this.#turn.then(() => this.#settle(incarnation, committed)).catch(
      (error: unknown) => {
        this.#options.logger.error("This host cannot take the role that the cluster has given it", {
          reason: messageOf(error),
        });
      },
    );
  }

  /**
   * Starts the manager again with a changed control address. Null stops it: this machine may be a copy.
   *
   * @throws when it cannot start, for example because its port is in use
   */
  setAddress(address: string | null): Promise<void> {
    const done = this.#turn.then(async () => {
      if (address === this.#address || this.#isClosed) return;
      await this.#end();
      this.#address = address;
      if (!this.#isLost) await this.start();
    });
    // After a failure no manager runs at any address, so the next call tries again.
    this.#turn = done.catch(() => void (this.#address = null));
    return done;
  }

  /** Why the disk keeps this host from working as a manager, and what to do; null when it does not. */
  get fault(): string | null {
    return this.#fault;
  }

  /** Null while this host does not act as a manager. */
  get running(): Pick<Manager, "relocate" | "memberAddresses"> | null {
    return this.#manager;
  }

  certify(...[request]: Parameters<OwnLeader["certify"]>): ReturnType<OwnLeader["certify"]> {
    if (this.#manager !== null) return this.#manager.certify(request);
    return Promise.reject(new Error("This host is not a manager"));
  }

  leads(): boolean {
    return this.#manager?.leads() ?? false;
  }

  fetch(request: Request): Promise<Response | null> {
    return this.#manager?.fetch(request) ?? Promise.resolve(null);
  }

  /** Those of the API on the control port; undefined while this host is not a manager. */
  get counters(): AppCounters | undefined {
    return this.#manager?.counters;
  }

  /** Null while this host is not a manager. */
  status(): OwnManager | null {
    return this.#manager?.status() ?? null;
  }

  /** The managers in this host's record have changed. */
  managersChanged(): void {
    this.#manager?.setRecord(this.#identity.readRecord());
  }

  setIdentity(identity: TlsIdentity, trust: Trust): void {
    this.#manager?.setIdentity(identity, trust);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#resumption.close();
    await this.#turn;
    await this.#end();
  }

  async #settle(incarnation: Id, committed: ProjectionHeader["committed"]): Promise<void> {
    const { logger, directory } = this.#options;
    const record = this.#identity.readRecord();
    const { role } = this.#identity.readTls();
    if (this.#isClosed) return;
    if (role === record.role) {
      // This process had begun as a worker, with a certificate that is now replaced.
      if (role === "manager" && this.#manager === null && !this.#isLost) await this.#begin();
      return;
    }
    logger.info("The cluster has given this host a new role", { role });
    if (role === "worker") {
      // Write the role before the store is deleted: a manager's record requires a store.
      this.#identity.writeRecord({ ...record, role });
      await this.#end();
      this.#forget();
      return;
    }
    // A store that is still here is from an earlier time as a manager.
    this.#forget();
    const { createStore } = await import("../manager/store/mod.ts");
    // A manager that was off may still count this host as a voter, and lack what this host had acknowledged.
    createStore({ directory, incarnation, random: systemRandom, promised: committed });
    this.#identity.writeRecord({ ...record, role });
    this.#isLost = false;
    await this.#begin();
  }

  async #begin(): Promise<void> {
    const { files, directory, logger, onStranger, stop } = this.#options;
    const controlAddress = this.#address;
    if (controlAddress === null) return;
    const { Manager } = await import("./manager.ts");
    this.#fault = null;
    this.#manager = await Manager.start({
      record: { ...this.#identity.readRecord(), controlAddress },
      files,
      directory,
      logger,
      onStranger,
      onAutolock: this.#options.onAutolock,
      metrics: this.#options.metrics,
      onPackets: this.#options.onPackets,
      onFailure: (kind, error) => {
        if (kind === "lost") {
          this.#isLost = true;
          this.#fault = messageOf(error);
        } else if (!this.#pauseFor(error)) return stop(1);
        this.#turn = this.#turn.then(() => this.#end());
      },
    });
  }

  /**
   * Whether the error is a shortage. Then the manager reads its store anew when there is room, as after a restart. The
   * rest of the agent goes on: it answers names, repairs the kernel, and can say what is wrong.
   */
  #pauseFor(error: unknown): boolean {
    const shortage = shortageOf(error);
    if (shortage === null) return false;
    this.#fault =
      `${this.#options.directory}: ${shortage}. The manager will then resume automatically`;
    this.#resumption.later(RESUME_MS);
    return true;
  }

  #resume(): void {
    const { directory, logger, stop } = this.#options;
    this.#turn = this.#turn.then(async () => {
      if (this.#isClosed || this.#fault === null) return;
      await this.#end();
      requireRoom(directory);
      await this.start();
    }).catch((error: unknown) => {
      if (shortageOf(error) !== null) return this.#resumption.later(RESUME_MS);
      logger.error(messageOf(error));
      stop(1);
    });
  }

  async #end(): Promise<void> {
    const manager = this.#manager;
    this.#manager = null;
    await manager?.close();
  }

  /** Deletes the store: a worker must not keep the authority's key and the networks' secrets. */
  #forget(): void {
    this.#fault = null;
    removeStore(this.#options.directory);
    this.#options.files.forgetStore();
    this.#options.onAutolock?.();
  }
}

/** Whether a restart would not help. Compares the name, so that the store's code need not be loaded. */
function isFinal(error: unknown): error is Error {
  return error instanceof Error && ["DataLostError", "NotUnderstoodError"].includes(error.name);
}
