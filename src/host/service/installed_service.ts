import type { Directories } from "../../model/mod.ts";
import { isSameFile } from "./program_files.ts";
import { ServiceError, type ServiceMachine, statusText } from "./service.ts";
import {
  parseUnit,
  READY_STATUS,
  suspensionText,
  UNIT,
  type UnitCommand,
  unitTextOf,
  withCheckedGuard,
  withGuard,
} from "./service_unit.ts";

/** The service that `init` or `join` of any version has installed, while its program is replaced or removed. */
export class InstalledService {
  readonly #machine: ServiceMachine;
  #command: UnitCommand;

  private constructor(machine: ServiceMachine, command: UnitCommand) {
    this.#machine = machine;
    this.#command = command;
  }

  /** Null when there is no unit, or when the agent has not written it. */
  static find(machine: ServiceMachine): InstalledService | null {
    const command = parseUnit(machine.readUnit() ?? "");
    return command === null ? null : new InstalledService(machine, command);
  }

  /** The installed service, or null if there is none or its unit runs a different file. */
  static running(machine: ServiceMachine, program: string): InstalledService | null {
    const service = InstalledService.find(machine);
    return service !== null && isSameFile(service.program, program) ? service : null;
  }

  /** Path of the program that it runs. */
  get program(): string {
    return this.#command.program;
  }

  /** The directories of its agent. */
  get directories(): Directories {
    return this.#command.directories;
  }

  /**
   * Replaces the unit with that of this version, which runs `program` with the same arguments. The running agent
   * stays. Resolves with whether the unit has changed.
   */
  async refresh(program: string): Promise<boolean> {
    this.#command = { ...this.#command, program };
    const text = unitTextOf(this.#command);
    const hasChanged = text !== this.#machine.readUnit();
    if (hasChanged) this.#machine.writeUnit(text);
    this.#machine.setSuspension(null);
    await this.#systemctl("daemon-reload");
    return hasChanged;
  }

  /** Replaces the unit with that of this version, unless it is current. */
  update(): Promise<void> {
    return this.#change(() => unitTextOf(this.#command));
  }

  /** Makes an older unit run the fallback script. All else stays, because the older program may still need it. */
  addGuard(): Promise<void> {
    return this.#change((text) => withGuard(text, this.directories.stateDir));
  }

  /** Corrects only how a unit of 0.7.0 runs the fallback script. A program that was copied into place finds such a unit. */
  secureGuard(): Promise<void> {
    return this.#change(withCheckedGuard);
  }

  /** Whether its agent runs, or would run if {@linkcode suspend} had not stopped it. */
  async isWanted(): Promise<boolean> {
    if (!this.#machine.hasSystemd()) return false;
    const question = this.#machine.isSuspended() ? "is-enabled" : "is-active";
    const { text } = await this.#machine.systemctl(question, UNIT);
    // An agent that fails again and again is `activating`.
    return ["enabled", "active", "activating"].includes(text.trim());
  }

  /**
   * Restarts the agent. Resolves with what it still waits for, or with null when it is ready.
   *
   * @throws {ServiceError} when it does not start
   */
  async restart(): Promise<string | null> {
    const { status } = await this.#machine.systemctl("restart", UNIT);
    const said = await statusText(this.#machine);
    if (status === 0) return said === READY_STATUS ? null : said;
    throw new ServiceError(
      `${
        said || "The agent exited before it was ready"
      }. See \`journalctl -u ${UNIT}\` for details`,
    );
  }

  /** Stops the agent, because its program will be removed. The service starts again once the program is back. */
  async suspend(): Promise<void> {
    this.#machine.setSuspension(suspensionText(this.program));
    await this.#systemctl("daemon-reload");
    await this.#systemctl("stop", UNIT);
  }

  async #change(edit: (text: string) => string): Promise<void> {
    const text = this.#machine.readUnit();
    if (text === null || edit(text) === text) return;
    this.#machine.writeUnit(edit(text));
    await this.#systemctl("daemon-reload");
  }

  /** Does nothing where systemd does not run, such as in the image of a machine. */
  async #systemctl(...args: readonly string[]): Promise<void> {
    if (!this.#machine.hasSystemd()) return;
    const { status, text } = await this.#machine.systemctl(...args);
    if (status === 0) return;
    throw new ServiceError(`systemd refused \`systemctl ${args.join(" ")}\`: ${text.trim()}`);
  }
}
