import assert from "node:assert/strict";
import { runScript } from "../testing/script.ts";

Deno.test("SIGUSR1 no longer reaches the runtime, and SIGTERM reaches its listener", async () => {
  const { stdout, stderr } = await runScript(`
    import { claimSignals } from "${import.meta.resolve("./signals.ts")}";
    claimSignals();
    // Deno's debugger subscribes in the same way.
    Deno.addSignalListener("SIGUSR1", () => console.log("caught"));
    sys.ignoreHangups();
    const timer = setTimeout(() => {}, 30_000);
    sys.onStopSignal(() => {
      console.log("stopped");
      clearTimeout(timer);
    });
    for (const signal of ["SIGUSR1", "SIGHUP", "SIGTERM"]) Deno.kill(Deno.pid, signal);
  `);
  assert.equal(stdout, "stopped\n", stderr);
});
