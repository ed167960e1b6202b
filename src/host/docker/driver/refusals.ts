/** dockerd keeps the reason of a failed start until the container runs. By that text, the plan knows which containers to start later. */
import { messageOf } from "../../../base/mod.ts";
import { DRIVER, hasCode } from "../host.ts";
import { PLUGIN_SOCKET } from "./protocol.ts";

/** How the driver's refusals begin if their cause can pass. Earlier releases have left these words in Docker, so they must not change. */
export const REFUSALS = {
  noLeader: "The agent needs its cluster's leader to start a container",
  /** The attachment that has it may be left from a call that was cut off. */
  addressTaken: "The container's address is not free",
  unnamed: "No leader answers, and Docker does not say which of its containers starts",
  unchecked:
    "dockerd did not list the container's network in time, so the agent cannot check its name",
  unknownBridge: "dockerd did not say in time which bridge its network docker_gwbridge uses",
  noGateway: "The agent cannot create Docker's network docker_gwbridge",
  withdrawn: "The cluster no longer offers this host the network",
  locked: "This manager is locked",
  interrupted: "The agent restarted during this call",
} as const;

/** The driver's error for an attachment that the agent could not make. */
export function refusalOf(cause: unknown, network: string): unknown {
  const refusal = hasCode(cause, "address-taken")
    ? REFUSALS.addressTaken
    : hasCode(cause, "unavailable")
    ? REFUSALS.noLeader
    : hasCode(cause, "not-found") || hasCode(cause, "node-not-allowed")
    ? `${REFUSALS.withdrawn} ${network}. See \`agent status\`. Details`
    : null;
  return refusal === null ? cause : new Error(`${refusal}: ${messageOf(cause)}`, { cause });
}

/** Whether a start has failed because the agent, one of its networks or one of its directories was not ready. */
export function isAgentsFailure(error: string, runDirectory: string): boolean {
  return /network \S+ not found/.test(error) || [
    ...Object.values(REFUSALS),
    PLUGIN_SOCKET,
    `plugin "${DRIVER}" not found`,
    // dockerd and runc word a missing mount source differently.
    `${runDirectory}/`,
  ].some((reason) => error.includes(reason));
}
