/**
 * Keeps the agent running, as a systemd {@linkcode Service} or, without systemd, as a background process.
 * {@linkcode ProgramFiles}, {@linkcode InstalledService} and {@linkcode RunningAgent} replace its program. Start with
 * `service_unit.ts`, which generates the unit.
 *
 * @module
 */
export { AgentStart } from "./agent_start.ts";
export { checkContainer, checkLeave } from "./container.ts";
export { ownCommand } from "./background.ts";
export { isSameFile, ProgramFiles, versionOfProgram } from "./program_files.ts";
export { installInto, type Replacement } from "./install.ts";
export { InstalledService } from "./installed_service.ts";
export { lastingProgram } from "./lasting_program.ts";
export {
  adoptStateDirectory,
  fileFaults,
  releaseStateDirectory,
  removeRuntime,
} from "./state_directory.ts";
export { OtherServices } from "./other_services.ts";
export { PendingService } from "./pending_service.ts";
export { RunningAgent } from "./running_agent.ts";
export { Service, type ServiceMachine } from "./service.ts";
export { hasGuard, READY_STATUS, RUN_GUARD, UNIT } from "./service_unit.ts";
export { stopAgent } from "./stop_agent.ts";
export { systemd, UNIT_PATH } from "./systemd.ts";
export { mayRestart, POLICY_PATH } from "./restart_policy.ts";
export { armForStart, type Notify, type StartPace, Watchdog } from "./watchdog.ts";
