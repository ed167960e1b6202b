import { messageOf } from "../base/mod.ts";
import type { Lifecycle, RunOptions } from "../clients/cli/mod.ts";
import { READY_STATUS } from "../host/service/mod.ts";
import {
  ignoreHangups,
  needingRoot,
  notifyServiceManager,
  raiseOpenFileLimit,
  seedTlsEarly,
} from "../lib/sys/mod.ts";

/**
 * The life of an agent on this host, for the command line. Each part is loaded only when it is needed. Code
 * that begins a membership does not stay in the memory of an agent that runs for months. A host that only
 * joins does not wait until the agent's code is loaded.
 */
export const lifecycle: Lifecycle = {
  init: async (options, say) => (await import("./setup/repeat.ts")).initOnce(options, say),
  join: async (options, say) => {
    seedTlsEarly();
    return (await import("./setup/repeat.ts")).joinOnce(options, say);
  },
  recover: async (...args) => (await import("./setup/recover.ts")).recoverCluster(...args),
  restore: async (options, say, tell) =>
    (await import("./setup/restore.ts")).restoreBackup(options, say, tell),
  ownCommand: async () => (await import("../host/service/mod.ts")).ownCommand(),
  install: (request, say) =>
    needingRoot(
      `install into ${request.prefix}`,
      async () => (await import("./setup/install.ts")).installProgram(request, say),
    ),
  uninstall: (prefix) =>
    needingRoot(
      `remove files from ${prefix}`,
      async () => (await import("./setup/install.ts")).uninstallProgram(prefix),
    ),
  followPackage: async (change, usual, say) => {
    const { releasePackage, usePackage } = await import("./setup/package.ts");
    await (change === "installed" ? usePackage : releasePackage)(usual, say);
  },
  namedWorkload: async (name) => (await import("../host/netns/mod.ts")).namedWorkload(name),
  run: (options) => needingRoot("run the agent", () => runAndTell(options)),
  checkLeave: async (directories) =>
    (await import("../host/service/mod.ts")).checkLeave(directories),
  leave: (directories, say) =>
    needingRoot(
      "remove the agent",
      async () => (await import("./setup/leave.ts")).leaveHost(directories, say),
    ),
};

/** How long a boot waits for a node whose managers are away. */
const READY_AT_LATEST_MS = 10_000;

/** Runs the agent. Tells the service manager that has started it when it is ready, or why it failed. */
async function runAndTell({ mayBegin, ...options }: RunOptions): Promise<number> {
  const socket = Deno.env.get("NOTIFY_SOCKET");
  // Child processes must not notify in the name of this process.
  Deno.env.delete("NOTIFY_SOCKET");
  // systemd counts SIGHUP as a clean exit, and would not restart the agent. Only a terminal's hangup should stop it.
  if (socket !== undefined || !(Deno.stdin.isTerminal() || Deno.stderr.isTerminal())) {
    ignoreHangups();
  }
  const tell = (state: string) => {
    try {
      notifyServiceManager(socket, state);
    } catch {
      // The node works without it. A service manager that gets no message ends the start by itself.
    }
  };
  const readyAtMs = performance.now() + READY_AT_LATEST_MS;
  let timer: ReturnType<typeof setTimeout> | undefined;
  try {
    raiseOpenFileLimit();
    seedTlsEarly();
    const { runAgentOrJudge } = await import("./supervised.ts");
    // Not earlier: READY=1 ends the start timeout, and no watchdog runs while the code loads.
    const leftMs = Math.max(readyAtMs - performance.now(), 0);
    timer = setTimeout(() => tell("READY=1\nSTATUS=Running, waiting for a manager"), leftMs);
    if (await mayBegin() === "never") return 0;
    return await runAgentOrJudge({
      ...options,
      onWaiting: (reason) => {
        // The boot must go on, or a person could not log in to unlock.
        clearTimeout(timer);
        tell(`READY=1\nSTATUS=${reason}`);
      },
      onReady: () => {
        clearTimeout(timer);
        tell(`READY=1\nSTATUS=${READY_STATUS}`);
        options.onReady();
      },
    }, { socket, tell });
  } catch (error) {
    const reason = messageOf(error);
    tell(`STATUS=${reason.replaceAll("\n", " ")}`);
    throw error;
  } finally {
    clearTimeout(timer);
  }
}
