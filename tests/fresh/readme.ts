import assert from "node:assert/strict";
import { AS_USER, BareDebian } from "./bare_debian.ts";

/** Runs the demo and then the tests as root. A plain user tries the demo before and after that. */
export async function tryReadme(release: "bookworm" | "trixie"): Promise<void> {
  using machine = await BareDebian.make(release, release);
  const { status, stdout } = await machine.run(`${AS_USER} ./scripts/demo`);
  assert.notEqual(status, 0);
  assert.match(stdout, /^setup: getting Deno.*\nsetup: packages are missing; .* tcpdump .*\n$/);

  await machine.passes("./scripts/demo");
  await machine.passes("./scripts/test");
  await machine.passes(`${AS_USER} ./scripts/demo`);
}
