import assert from "node:assert/strict";
import { BackgroundAgent, StartError } from "./background.ts";

/** The error of a start in which the program does `script` as soon as it is loaded. */
async function failureOf(script: string): Promise<unknown> {
  const directory = Deno.makeTempDirSync();
  const program = `${directory}/agent`;
  Deno.writeTextFileSync(program, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  Deno.env.set("AGENT_EXECUTABLE", program);
  try {
    const agent = BackgroundAgent.load({ stateDir: directory, runDir: directory });
    // The caller does other things first, for example asks for a certificate.
    await new Promise((resolve) => setTimeout(resolve, 200));
    return await agent.begin().then(() => undefined, (error: unknown) => error);
  } finally {
    Deno.env.delete("AGENT_EXECUTABLE");
    Deno.removeSync(directory, { recursive: true });
  }
}

Deno.test("an agent that ended while it was loaded is reported at once", async (t) => {
  await t.step("with its reason", async () => {
    const error = await failureOf("echo 'a module is damaged' >&3; exit 1");
    assert(error instanceof StartError);
    assert.match(error.message, /^a module is damaged\. .*agent\.log for details$/);
  });
  await t.step("without a reason", async () => {
    const error = await failureOf("kill -KILL $$");
    assert(error instanceof StartError);
    assert.match(error.message, /^The agent exited before it was ready\. /);
  });
});
