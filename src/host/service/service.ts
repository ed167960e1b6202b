import { resolve } from "node:path";
import { messageOf } from "../../base/mod.ts";
import type { Directories } from "../../model/mod.ts";
import { isUnitOf, READY_STATUS, UNIT, unitText } from "./service_unit.ts";

const LOOK_AGAIN_MS = 50;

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
   * Installs and enables the service, durably. An identical unit is left alone, so that a read-only image can include it.
   *
   * @param command command line that starts this program
   * @throws {ServiceError}
   */
  async install(command: readonly string[]): Promise<void> {
    const text = unitText(command, this.#directories);
    try {
      if (text !== this.#machine.readUnit()) this.#machine.writeUnit(text);
    } catch (cause) {
      throw new ServiceError(
        `Cannot install ${UNIT}: ${
          messageOf(cause)
        }. Make that file system writable, include this version's ` +
          "unit in the image, or use --no-service",
        { cause },
      );
    }
    await this.#must("daemon-reload");
    await this.#must("enable", UNIT);
    this.#machine.syncEnabled();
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

  /**
   * Stops the service and removes it. Does nothing if this agent is not a service.
   *
   * @throws {ServiceError} when systemd refuses
   */
  async remove(): Promise<void> {
    const text = this.#machine.readUnit();
    if (text === null || !isUnitOf(text, this.#directories)) return;
    if (this.#machine.hasSystemd()) await this.#must("disable", "--now", UNIT);
    await this.#takeAway();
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

/** What the agent has last told systemd about itself. */
export async function statusText(machine: ServiceMachine): Promise<string> {
  const { text } = await machine.systemctl("show", "--property=StatusText", "--value", UNIT);
  return text.trim();
}
