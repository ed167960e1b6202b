import assert from "node:assert/strict";
import { HandClock } from "../../../base/testing/clock.ts";
import { keepingLogger } from "../../../base/testing/logger.ts";
import { testRandom } from "../testing/plane.ts";
import { EspMoves } from "./esp_moves.ts";

const [FIRST, TWO] = ["first", "two"].map((id) => ({ id, facts: { hostname: id } }));

/** Creates a network while the host `two` lacks ESP, and nothing in the state prevents its move. Returns the notes. */
async function create(update, transports = {}) {
  const moves = new EspMoves({
    state: () => ({
      managers: () => [FIRST],
      hostsWithoutEsp: () => [TWO],
      obstacleToOwnSite: () => null,
      sites: new Map(),
      siteMembers: new Map([["default", new Set(["first", "two"])]]),
    }),
    transports: {
      untilConnected: () => {},
      untilIpsecTested: () => {},
      isAvailable: () => true,
      referenceIn: () => FIRST,
      relayFor: () => FIRST,
      test: (transport) => transport === "esp" ? "blocked" : "passed",
      ...transports,
    },
    update,
    clock: new HandClock(),
    random: testRandom,
    logger: keepingLogger(),
  });
  return (await moves.moveFor("shop")).join("\n");
}

Deno.test("a refused move becomes a warning with the command", async () => {
  const notes = await create(() => Promise.reject(new Error("no leader")));
  assert.match(notes, /the move failed: no leader[^]*agent node update two --new-site two/);
});

Deno.test("a host is not moved while it is offline, or if its test is inconclusive", async () => {
  const updates = [];
  const update = (body) => Promise.resolve(updates.push(body.site));
  assert.match(await create(update, { isAvailable: () => false }), /its agent is not responding/);
  assert.match(await create(update, { test: () => "unknown" }), /the new test has not finished/);
  assert.deepEqual(updates, []);
  await create(update);
  assert.deepEqual(updates, ["two"]);
});
