import { JOINING_FILE, type StateFiles } from "../files/mod.ts";
import type { Service } from "./service.ts";

type Files = Pick<StateFiles, "read" | "write" | "remove">;

/**
 * The service of a host that is not a member yet. It is enabled first, so that any boot after the write of `node.json` starts
 * the agent. Until that write, {@linkcode JOINING_FILE} makes systemd skip it.
 */
export class PendingService {
  readonly #service: Service;
  readonly #files: Files;
  #hasCreatedUnit = false;

  constructor(service: Service, files: Files) {
    this.#service = service;
    this.#files = files;
  }

  /** @throws {ServiceError} */
  async install(command: readonly string[]): Promise<void> {
    this.#hasCreatedUnit ||= !this.#service.isInstalled();
    this.#files.write(JOINING_FILE, new Uint8Array());
    await this.#service.install(command);
  }

  /** Stops the service of a host that is about to join again. systemd skips it from the end of the old membership until then. */
  async suspend(): Promise<void> {
    if (!this.#service.isInstalled()) return;
    this.#files.write(JOINING_FILE, new Uint8Array());
    await this.#service.stop();
  }

  /** Undoes {@linkcode install} after a failed join. A unit that was already there stays, and systemd keeps skipping it. */
  async undo(): Promise<void> {
    if (this.#hasCreatedUnit) await this.remove();
  }

  /** Removes the service of an unfinished join. @returns whether there was one */
  async remove(): Promise<boolean> {
    if (this.#files.read(JOINING_FILE) === null) return false;
    await this.#service.remove();
    this.#files.remove(JOINING_FILE);
    return true;
  }
}
