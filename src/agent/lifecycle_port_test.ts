import assert from "node:assert/strict";

/** Runs a script that uses `lifecycle` in a new process, whose argument is `run`. Returns its output and exit status. */
function run(script) {
  const prelude = `import { lifecycle } from "${import.meta.resolve("./lifecycle_port.ts")}";`;
  const { code, stdout } = new Deno.Command(Deno.execPath(), {
    args: ["eval", prelude + script, "run"],
    env: { NOTIFY_SOCKET: "" },
    stdin: "null",
    stderr: "inherit",
  }).outputSync();
  return [new TextDecoder().decode(stdout), code];
}

// systemd would neither restart the agent, nor count the exit towards a fallback.
Deno.test("an agent does not exit with status 0 when nothing keeps its event loop alive", () => {
  const result = run(`
    lifecycle.run = () => new Promise((resolve) => Deno.unrefTimer(setTimeout(resolve, 100, 42)));
    await import("${import.meta.resolve("../../main.ts")}");`);
  assert.deepEqual(result, ["", 42]);
});

Deno.test("the timer that reports readiness starts only after the agent's code has loaded", () => {
  const result = run(`
    globalThis.setTimeout = (task) => void (String(task).includes("READY=1") && console.log("timer"));
    const running = lifecycle.run({ mayBegin: () => "never" });
    console.log("loading");
    Deno.exit(await running);`);
  assert.deepEqual(result, ["loading\ntimer\n", 0]);
});
