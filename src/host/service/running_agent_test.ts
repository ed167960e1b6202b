import assert from "node:assert/strict";
import { pathsOf } from "../files/mod.ts";
import { runArguments } from "./background.ts";
import { RunningAgent } from "./running_agent.ts";

/** Classifies a stand-in that has the agent's arguments, and writes its errors to the log or elsewhere. */
async function isInBackground({ writesLog }) {
  const stateDir = Deno.makeTempDirSync();
  const directories = { stateDir, runDir: stateDir };
  const output = writesLog ? pathsOf(directories).log : "/dev/null";
  const child = new Deno.Command("sh", {
    args: ["-c", 'exec 2>"$0"; echo; read -r _', output, ...runArguments(directories)],
    stdin: "piped",
    stdout: "piped",
  }).spawn();
  const reader = child.stdout.getReader();
  try {
    await reader.read();
    return new RunningAgent(child.pid, directories).isInBackground();
  } finally {
    await Promise.all([reader.cancel(), child.stdin.close(), child.status]);
    Deno.removeSync(stateDir, { recursive: true });
  }
}

Deno.test("an agent that writes to its log file runs in the background", async () => {
  assert.equal(await isInBackground({ writesLog: true }), true);
});

Deno.test("a supervised agent has no log file, and does not run in the background", async () => {
  assert.equal(await isInBackground({ writesLog: false }), false);
});
