/**
 * Keeps the agent running: as a {@linkcode Service} of systemd, or as a {@linkcode BackgroundAgent} on a host without it.
 *
 * @module
 */
export { BackgroundAgent, ownCommand } from "./background.ts";
export { Service } from "./service.ts";
export { READY_STATUS } from "./service_unit.ts";
export { systemd } from "./systemd.ts";
