import { existsSync } from "node:fs";
import { pathsOf, StateFiles } from "../../host/files/mod.ts";
import type { BeginOptions, Membership, Say } from "../../clients/cli/mod.ts";
import { BackgroundAgent, PendingService, Service, systemd } from "../../host/service/mod.ts";
import type { Directories } from "../../model/mod.ts";

/** How to start an agent. */
export type StartOptions = Directories & Pick<BeginOptions, "start" | "service">;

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
      const command = (await import("./install.ts")).lastingCommand(say);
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
  async begin(say: Say): Promise<Membership["runs"]> {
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
  async resume(say: Say): Promise<Membership["runs"]> {
    if (this.#process !== null) {
      say("Starting the agent");
      if (await this.#process.resume() === "waits") {
        say("It runs, but is not ready: see `agent status`");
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
