import assert from "node:assert/strict";
import type { RunOptions } from "../../ports.ts";
import { CLEAN, runLine } from "../../testing/machine.ts";

/** Runs `agent run --ready-fd 3`; `last` has the lines that were written to the descriptor. */
async function runWithFd(run: (options: RunOptions) => Promise<number>) {
  const last: string[] = [];
  const onLast = (fd: number, text: string) => void last.push(`${fd}: ${text}`);
  return { ...await runLine("run --ready-fd 3", { lifecycle: { run }, onLast }), last };
}

Deno.test(
  "run reports once to the starting process that it is ready, or its error",
  CLEAN,
  async () => {
    const ready = await runWithFd(({ onReady }) => {
      onReady();
      return Promise.resolve(0);
    });
    assert.deepEqual([ready.code, ready.last], [0, ["3: ready\n"]]);

    const failed = await runWithFd(() => Promise.reject(new Error("Another agent runs here")));
    assert.deepEqual(
      [failed.code, failed.last, failed.stderr],
      [1, ["3: Another agent runs here\n"], "agent: Another agent runs here\n"],
    );

    const failedLater = await runWithFd(({ onReady }) => {
      onReady();
      return Promise.reject(new Error("The disk is full"));
    });
    assert.deepEqual([failedLater.code, failedLater.last], [1, ["3: ready\n"]]);
  },
);

Deno.test("run passes its options on and returns the exit code", CLEAN, async () => {
  const told: RunOptions[] = [];
  const { code } = await runLine("run --state-dir /a --run-dir /b --log-level debug", {
    lifecycle: {
      run: (options) => {
        told.push(options);
        return Promise.resolve(7);
      },
    },
  });
  assert.equal(code, 7);
  assert.deepEqual(
    told.map(({ stateDir, runDir, logLevel }) => [stateDir, runDir, logLevel]),
    [["/a", "/b", "debug"]],
  );
});

Deno.test("run --begin-on stdin begins when input comes, and not at its end", async () => {
  for (const [comes, expected] of [[true, "now"], [false, "never"]] as const) {
    let answer: string | null = null;
    const { code } = await runLine("run --begin-on stdin", {
      input: Promise.resolve(comes),
      lifecycle: {
        run: async ({ mayBegin }) => {
          answer = await mayBegin();
          return 0;
        },
      },
    });
    assert.equal(code, 0);
    assert.equal(answer, expected);
  }
});
