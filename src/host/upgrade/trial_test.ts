import assert from "node:assert/strict";
import { candidateIn } from "./trial.ts";

const sha256 = "ab".repeat(32);
/** Every signature is valid: an old release has a valid one, too. */
const keys = { verify: ({ text }) => text };
const releaseOf = (version) => ({ text: `${sha256}  agent-${version}-linux-${Deno.build.arch}\n` });

Deno.test("a host accepts a signed release only if it is newer than its own", () => {
  for (const version of ["0.9.2", "0.10.0", "1.0.0"]) {
    assert.deepEqual(candidateIn(releaseOf(version), keys, "0.9.1"), { version, sha256 });
  }
  for (const version of ["0.9.1", "0.9.0", "0.8.10"]) {
    assert.throws(() => candidateIn(releaseOf(version), keys, "0.9.1"), /is not newer/, version);
  }
});
