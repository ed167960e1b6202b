import { messageOf } from "../../../../base/mod.ts";
import { command, option } from "../../command.ts";
import { choice, integer, logLevel, runDir, stateDir, text } from "../../options.ts";

/** `agent run` */
export const run = command("run", {
  brief: "Run the agent in the foreground.",
  description:
    "The host must already belong to a cluster. The agent runs until a signal stops it, and " +
    "logs JSON lines to stderr. After it stops, its kernel configuration remains and keeps " +
    "forwarding packets.",
  examples: ["agent run", "agent run --log-level debug"],
  parameters: {
    stateDir,
    runDir,
    logLevel,
    metrics: option(
      "--metrics",
      text("ADDRESS"),
      "Serve /metrics on this address over plain HTTP, without authentication (default port: " +
        "7444).",
    ),
    // Descriptor for one line to the process that starts the agent in the background: `ready`, or the error.
    readyFd: option("--ready-fd", integer("FD", 3)),
    // `stdin`: begin when standard input has data, and end at its end. So the starting process can let the agent
    // load while it waits for other things, and the agent ends if that process dies.
    beginOn: option("--begin-on", choice("INPUT", ["stdin"])),
  },
  run: async (ports, { readyFd, beginOn, ...options }) => {
    const say = async (line: string) => {
      if (readyFd !== undefined) await ports.process.writeLast(readyFd, `${line}\n`);
    };
    let isReady = false;
    try {
      const lifecycle = await ports.lifecycle();
      return await lifecycle.run({
        ...options,
        mayBegin: async () =>
          beginOn === undefined || await ports.process.inputComes() ? "now" : "never",
        onReady: () => {
          isReady = true;
          // The starting process may have stopped listening.
          say("ready").catch(() => {});
        },
      });
    } catch (error) {
      if (!isReady) await say(messageOf(error));
      throw error;
    }
  },
});
