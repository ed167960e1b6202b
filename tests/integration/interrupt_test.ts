// needs: root vxlan by-name
/**
 * `scripts/demo`, `scripts/build` and `scripts/test`, interrupted half way, leave the machine as it was.
 *
 * @module
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { waitFor } from "../lab/cluster/wait.ts";

const root = fileURLToPath(new URL("../..", import.meta.url)).replace(/\/$/, "");

/** All processes with this variable in their environment, including daemons. */
function processesWith(variable: string): string[] {
  return [...Deno.readDirSync("/proc")].map(({ name }) => name).filter((name) => {
    if (!/^\d+$/.test(name)) return false;
    try {
      return Deno.readTextFileSync(`/proc/${name}/environ`).split("\0").includes(variable);
    } catch {
      return false;
    }
  });
}

/** Directories of builds and of test runs. */
function temporary(): string[] {
  return [...Deno.readDirSync("/tmp")].map(({ name }) => name)
    .filter((name) => /^agent-(build|test)\./.test(name));
}

/** Whether no process holds the directory's lock. A build beside this test holds its own. */
function isAbandoned(name: string): boolean {
  try {
    using lock = Deno.openSync(`/tmp/${name}/lock`, { write: true });
    return lock.tryLockSync(true);
  } catch {
    return true;
  }
}

const SCENES = [
  { what: "demo", args: [], until: /host2# agent join/ },
  {
    what: "build",
    args: ["--form", "self-extracting", "--output"],
    until: /^/,
  },
  // In the middle of the tests: an existing build is not repeated.
  { what: "test", args: ["e2e", "isolation"], until: /ok build/ },
] as const;

for (const { what, args, until } of SCENES) {
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    Deno.test(`scripts/${what}, ended by ${signal}, leaves nothing`, async () => {
      const mark = `AGENT_TEST_MARK=${crypto.randomUUID()}`;
      const output = Deno.makeTempDirSync();
      const before = temporary();
      const netns = () => Deno.readTextFileSync("/proc/self/mountinfo").match(/ \/run\/netns.*/g);
      const names = netns();
      const [name = "", value = ""] = mark.split("=");
      const child = spawn(
        `${root}/scripts/${what}`,
        what === "build" ? [...args, output] : [...args],
        {
          detached: true,
          stdio: ["ignore", "pipe", "inherit"],
          env: { ...process.env, [name]: value },
        },
      );
      try {
        const ended = new Promise<void>((resolve) => child.once("close", () => resolve()));
        const made = () => temporary().some((name) => !before.includes(name));
        let said = "";
        child.stdout.on("data", (part) => said += part);
        await waitFor(
          "it to be in the middle of its work",
          () => child.exitCode !== null || until.test(said) && (what === "demo" || made()),
          240_000,
        );
        assert.equal(child.exitCode, null, "it still runs");
        assert(child.pid !== undefined);
        // Like a terminal, sends the signal to the whole process group.
        process.kill(-child.pid, signal);
        await ended;
        assert.notEqual(child.exitCode ?? signal, 0);
        await waitFor("all of its processes to be gone", () => processesWith(mark).length === 0);
        // A build beside this test makes its directory before its lock, and removes it after.
        await waitFor("its directories to be gone", () => {
          const left = temporary().filter((name) => !before.includes(name) && isAbandoned(name));
          assert.deepEqual(left, []);
          return true;
        });
        assert.deepEqual(netns(), names);
      } finally {
        Deno.removeSync(output, { recursive: true });
      }
    });
  }
}
