import assert from "node:assert/strict";

/** Path of the program of a released commit. The first call on a machine builds it from the git history. */
export function releasedProgram(commit: string): string {
  const { success, stdout } = new Deno.Command(new URL("../../scripts/setup", import.meta.url), {
    args: ["--release", commit],
    stderr: "inherit",
  }).outputSync();
  assert.ok(success, `the release ${commit} is built`);
  return new TextDecoder().decode(stdout).trim();
}
