import { resolve } from "node:path";
import { messageOf } from "../../base/mod.ts";
import type { Directories } from "../../model/mod.ts";
import {
  isUnitOf,
  parseUnit,
  preinstalledText,
  READY_STATUS,
  UNIT,
  unitText,
} from "./service_unit.ts";

const LOOK_AGAIN_MS = 50;
const READ_ONLY = `Cannot install ${UNIT}, because /etc/systemd/system is read-only`;

/** Result of a command. */
export interface CommandResult {
  /** Exit status. */
  readonly status: number;
  /** Its standard output and standard error. */
  readonly text: string;
}

/** The parts of the machine that a service needs. */
export interface ServiceMachine {
  /**
   * Whether systemd is this host's first process, and would start the agent in the network and mount
   * namespaces of this program.
   */
  hasSystemd(): boolean;
  /** Whether the unit's file is on a read-only file system. */
  isReadOnly(): boolean;
  /** Text of the unit's file, or null when there is none. */
  readUnit(): string | null;
  /** Replaces the unit's file. */
  writeUnit(text: string): void;
  /** Makes the link durable that `systemctl enable` has created. */
  syncEnabled(): void;
  /** Does nothing if the file does not exist. */
  removeUnit(): void;
  /** Whether the drop-in of a removed package exists. */
  isSuspended(): boolean;
  /** Writes that drop-in, or removes it. */
  setSuspension(text: string | null): void;
  /** Whether the drop-in of `agent install --service` exists. */
  isPreinstalled(): boolean;
  /** Writes that drop-in, or removes it. */
  setPreinstalled(text: string | null): void;
  /** Runs `systemctl`. */
  systemctl(...args: readonly string[]): Promise<CommandResult>;
  /** How long an agent may take here to become ready. */
  readyDeadlineMs(): number;
  /** Waits. */
  pause(ms: number): Promise<void>;
}

/** The service could not be installed, started or removed. */
export class ServiceError extends Error {
  /** `ServiceError`. */
  override name = "ServiceError";
}

/** `agent.service` on a host whose first process is systemd. */
export class Service {
  readonly #machine: ServiceMachine;
  readonly #directories: Directories;

  constructor(machine: ServiceMachine, directories: Directories) {
    this.#machine = machine;
    // A relative path would mean a different directory to the service: its working directory is the root.
    this.#directories = {
      stateDir: resolve(directories.stateDir),
      runDir: resolve(directories.runDir),
    };
  }

  /** Whether this agent can be a service: systemd runs, and the unit's name is free or this agent's. */
  isPossible(): boolean {
    if (!this.#machine.hasSystemd()) return false;
    const text = this.#machine.readUnit();
    return text === null || isUnitOf(text, this.#directories);
  }

  /**
   * Installs and enables the service, durably. The unit of a read-only image is used as it is, if it runs the same program.
   *
   * @param command command line that starts this program
   * @throws {ServiceError}
   */
  async install(command: readonly string[]): Promise<void> {
    const [text, found] = [unitText(command, this.#directories), this.#machine.readUnit()];
    if (text !== found && this.#machine.isReadOnly()) requireImageUnit(found, command);
    else if (text !== found) this.#write(text);
    // It does not run while an image is built, but `enable` works without it.
    if (this.#machine.hasSystemd()) await this.#must("daemon-reload");
    await this.#must("enable", UNIT);
    this.#machine.syncEnabled();
  }

  /** @throws {ServiceError} if {@linkcode preinstall} would fail, or would replace someone else's unit */
  checkPreinstall(): void {
    const text = this.#machine.readUnit();
    if (text !== null && !isUnitOf(text, this.#directories)) {
      throw new ServiceError(`A different ${UNIT} already exists. Remove it, or omit --service`);
    }
    if (this.#machine.isReadOnly()) {
      throw new ServiceError(`${READ_ONLY}. Run this command while you build the image`);
    }
    if (/[\r\n]/.test(this.#directories.stateDir)) {
      throw new ServiceError(
        "The state directory has a line break in its name. Use a different --state-dir",
      );
    }
  }

  /** Installs a service that systemd skips whenever the host is not a member. @throws {ServiceError} */
  async preinstall(command: readonly string[]): Promise<void> {
    this.#machine.setPreinstalled(preinstalledText(this.#directories.stateDir));
    await this.install(command);
  }

  /** Undoes {@linkcode preinstall} on a host that has not joined. Resolves with whether the service was removed. */
  async removePreinstalled(): Promise<boolean> {
    if (!this.#machine.isPreinstalled()) return false;
    await this.remove();
    return !this.#machine.isPreinstalled();
  }

  /**
   * Starts the installed service, and waits until the agent is ready.
   *
   * @throws {ServiceError} if it is not ready in time. The service stays, because nothing else would start a member's agent
   */
  async start(): Promise<void> {
    const deadlineMs = this.#machine.readyDeadlineMs();
    await this.resume();
    for (
      let waitedMs = 0;
      await statusText(this.#machine) !== READY_STATUS;
      waitedMs += LOOK_AGAIN_MS
    ) {
      if (waitedMs >= deadlineMs) throw await this.#notStarted();
      await this.#machine.pause(LOOK_AGAIN_MS);
    }
  }

  /** Whether systemd has a unit for this agent. */
  isInstalled(): boolean {
    return this.isPossible() && this.#machine.readUnit() !== null;
  }

  /** Starts the installed service, which stays installed whatever happens. @throws {ServiceError} when the agent ends */
  async resume(): Promise<void> {
    if ((await this.#machine.systemctl("start", UNIT)).status !== 0) throw await this.#notStarted();
  }

  /** Stops the installed service until its next start. @throws {ServiceError} */
  async stop(): Promise<void> {
    await this.#must("stop", UNIT);
  }

  /**
   * Stops the service and removes it unless it is part of a read-only image. Does nothing if this agent is not a service.
   *
   * @throws {ServiceError} when systemd refuses
   */
  async remove(): Promise<void> {
    const text = this.#machine.readUnit();
    if (text === null || !isUnitOf(text, this.#directories)) return;
    const isFixed = this.#machine.isReadOnly();
    if (this.#machine.hasSystemd()) {
      await this.#must(...isFixed ? ["stop"] : ["disable", "--now"], UNIT);
    }
    if (!isFixed) await this.#takeAway();
  }

  #write(text: string): void {
    try {
      this.#machine.writeUnit(text);
    } catch (cause) {
      const problem = `Cannot install ${UNIT}: ${messageOf(cause)}`;
      throw new ServiceError(`${problem}. Fix the cause, or use --no-service`, { cause });
    }
  }

  async #notStarted(): Promise<ServiceError> {
    const said = await statusText(this.#machine);
    const reason = said === "" ? "The agent exited before it was ready" : said;
    return new ServiceError(
      `${reason}. This host is a member, and its service keeps trying: see \`journalctl -u ${UNIT}\``,
    );
  }

  /** Removes the service in any state, so each of these commands may fail. */
  async #takeAway(): Promise<void> {
    if (this.#machine.hasSystemd()) await this.#machine.systemctl("disable", "--now", UNIT);
    // First, because a leftover would keep the service of a different state directory from starting.
    this.#machine.setPreinstalled(null);
    this.#machine.removeUnit();
    this.#machine.setSuspension(null);
    if (!this.#machine.hasSystemd()) return;
    await this.#machine.systemctl("daemon-reload");
    // A unit that failed would be listed until the next boot.
    await this.#machine.systemctl("reset-failed", UNIT);
  }

  async #must(...args: readonly string[]): Promise<void> {
    const { status, text } = await this.#machine.systemctl(...args);
    if (status === 0) return;
    throw new ServiceError(
      `systemd refused \`systemctl ${args.join(" ")}\`. Fix the cause, or use --no-service. ` +
        `Details: ${text.trim() || `status ${status}`}`,
    );
  }
}

function requireImageUnit(unit: string | null, [program]: readonly string[]): void {
  const expected = parseUnit(unit ?? "")?.program;
  if (expected === program) return;
  const fix = expected === undefined
    ? "Run `agent install --service` when you build the image"
    : `Run this command with ${expected}, which the existing unit starts`;
  throw new ServiceError(`${READ_ONLY}. ${fix}, or use --no-service`);
}

/** What the agent has last told systemd about itself. */
export async function statusText(machine: ServiceMachine): Promise<string> {
  const { text } = await machine.systemctl("show", "--property=StatusText", "--value", UNIT);
  return text.trim();
}
