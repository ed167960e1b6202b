import { existsSync } from "node:fs";
import type { Directories } from "../../model/mod.ts";
import { pathsOf, StateFiles } from "../files/mod.ts";
import { BackgroundAgent } from "./background.ts";
import { PendingService } from "./pending_service.ts";
import { Service } from "./service.ts";
import { systemd } from "./systemd.ts";

type Say = (step: string) => void;
type RunMode = "as-service" | "as-process" | "not";

/** How to start an agent. */
export interface StartOptions extends Directories {
  /** With `none`, the caller runs the agent itself. */
  readonly start: "background" | "none";
  /** Whether to use systemd. */
  readonly service: "if-available" | "never";
  /** Provides a command line that starts this program after a reboot. */
  readonly lastingCommand: (say: Say) => Promise<readonly string[]>;
}

/** Starts the agent of a host that becomes a member, or that was recovered. */
export class AgentStart {
  readonly #options: StartOptions;
  readonly #service: Service;
  readonly #pending: PendingService;
  readonly #wasManager: boolean;
  #process: BackgroundAgent | null;
  #isPrepared = false;

  /** Loads the agent in the background. It changes nothing before {@linkcode AgentStart.begin}. */
  constructor(options: StartOptions) {
    this.#options = options;
    this.#service = new Service(systemd, options);
    this.#pending = new PendingService(this.#service, new StateFiles(options.stateDir));
    this.#wasManager = this.#isManager();
    const asService = options.service === "if-available" && this.#service.isPossible();
    this.#process = options.start === "background" && !asService
      ? BackgroundAgent.load(options)
      : null;
  }

  /** Installs the service, if the agent will run as one. Call this before the host becomes a member. */
  async prepare(say: Say): Promise<void> {
    if (this.#isPrepared) return;
    if (this.#options.start === "background" && this.#process === null) {
      const command = await this.#options.lastingCommand(say);
      say("Installing agent.service");
      await this.#pending.install(command);
    } else await this.#pending.remove();
    this.#isPrepared = true;
  }

  /**
   * Starts the agent; the lock of its directories must be free. The agent is ready when this resolves.
   *
   * @throws {StartError | ServiceError} when it does not become ready
   */
  async begin(say: Say): Promise<RunMode> {
    if (this.#options.start === "none") return "not";
    if (this.#process === null) {
      await this.prepare(say);
      say("Starting agent.service");
      await this.#service.start();
      return "as-service";
    }
    say("Starting the agent");
    // A manager's runtime gets different options for its memory, which cannot change once it runs.
    if (this.#isManager() && !this.#wasManager) {
      await this.#process.dismiss();
      this.#process = BackgroundAgent.load(this.#options);
    }
    await this.#process.begin();
    return "as-process";
  }

  #isManager(): boolean {
    return existsSync(pathsOf(this.#options).store);
  }

  /**
   * Like {@linkcode AgentStart.begin}, for a host that was a member before. Its agent stays if it is not ready in time:
   * it may wait for managers that start later.
   */
  async resume(say: Say): Promise<RunMode> {
    if (this.#process !== null) {
      say("Starting the agent");
      if (await this.#process.resume() === "waits") {
        say("The agent is running, but is not ready. See `agent status`");
      }
      return "as-process";
    }
    if (this.#options.start === "none" || !this.#service.isInstalled()) return this.begin(say);
    say("Starting agent.service");
    await this.#service.resume();
    return "as-service";
  }

  /** Ends the loaded agent and undoes {@linkcode prepare}, because the host has not become a member. */
  async dismiss(): Promise<void> {
    await this.#process?.dismiss();
    await this.#pending.undo();
  }
}
