import assert from "node:assert/strict";
import { chooseBackends } from "./backends.ts";
import { readinessIn } from "./readiness.ts";

/** The replicas, and the backends of a name, of a service, and of one that fails closed. */
const CASES = [
  ["ready silent starting unhealthy drained", "ready", "ready", "ready"],
  ["silent unhealthy unreachable", "silent", "silent", "silent"],
  [
    "unhealthy check-failed starting stopping",
    "unhealthy check-failed",
    "unhealthy check-failed",
    "",
  ],
  ["unreachable starting", "unreachable", "unreachable", ""],
  ["starting paused drained", "starting paused", "", ""],
  ["drained", "drained", "", ""],
  ["ready of-a-later-release", "ready", "ready", "ready"],
];

for (const [states, ...wanted] of CASES) {
  Deno.test(`the backends among replicas that are ${states}`, () => {
    const replicas = states.split(" ").map((id) => ({ id, reason: id }));
    const readinessOf = readinessIn({ absent: replicas.filter(({ id }) => id !== "ready") });
    const chosen = [undefined, {}, { failsClosed: true }].map((service) =>
      chooseBackends(replicas, readinessOf, service).map(({ id }) => id).join(" ")
    );
    assert.deepEqual(chosen, wanted);
  });
}
