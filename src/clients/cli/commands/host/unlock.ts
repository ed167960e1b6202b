import { AgentClient } from "../../api/client.ts";
import { pause } from "../../api/poll.ts";
import { command } from "../../command.ts";
import { RefusedError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import { runDir } from "../../options.ts";
import type { Ports } from "../../ports.ts";
import { note } from "../../print.ts";

/** How long an agent may take until its socket answers. */
const START_MS = 60_000;
const PAUSE_MS = 50;

/** `agent unlock` */
export const unlock = command("unlock", {
  brief: "Unlock this manager after it starts with autolock enabled.",
  description:
    "Reads the unlock key from the AGENT_UNLOCK_KEY environment variable or standard input. " +
    "Succeeds if the agent is already unlocked.",
  examples: ["agent unlock"],
  parameters: { runDir },
  run: async (ports, { runDir }) => {
    const agent = new AgentClient(runDir);
    if (await isLocked(agent)) {
      await agent.unlock(readUnlockKey(ports));
      await whenStarted(() => agent.status());
      note(
        ports,
        "This manager is unlocked. The cluster accepts changes once a majority of managers are unlocked.",
      );
    } else note(ports, "This agent is not locked.");
    return EXIT_CODES.ok;
  },
});

/** It is never an argument, because every user of the host can read those. */
export function readUnlockKey({ process }: Ports): string {
  return process.takeVariable("AGENT_UNLOCK_KEY") ?? process.readSecret("Unlock key: ");
}

/** Repeats a request to an agent that is starting, until it succeeds. */
export async function whenStarted(request: () => Promise<unknown>): Promise<void> {
  for (const endMs = performance.now() + START_MS;;) {
    try {
      return void await request();
    } catch (error) {
      if (performance.now() > endMs) throw error;
    }
    await pause(PAUSE_MS);
  }
}

function isLocked(agent: AgentClient): Promise<boolean> {
  return agent.status().then(() => false, (error) => {
    if (error instanceof RefusedError && error.problem.code === "locked") return true;
    throw error;
  });
}
