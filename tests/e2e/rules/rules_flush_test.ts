// needs: root vxlan nft rules by-name
import assert from "node:assert/strict";
import { waitFor } from "../../lab/cluster/wait.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import type { Talk } from "../../lab/traffic/talks.ts";
import { assertNoPlans, generationOf, nft, type Shop, UDP, withShop } from "./closed_shop.ts";

const FLUSHES = 10;

Deno.test(
  "rules: flushes and kills",
  { sanitizeOps: true, sanitizeResources: true },
  (t) =>
    withShop({}, async (shop) => {
      const { two, web, job, db, cache, talks } = shop;
      await shop.change("rule add shop --from web --to db --port 5432");
      const capture = await Capture.start({
        host: two.lab,
        netns: "db",
        device: "eth0",
        direction: "in",
      });
      const scene = {
        ...shop,
        allowed: talks.open(web, db, db.ip, 5432),
        far: talks.open(job, db, db.ip, 53, UDP),
        near: talks.open(cache, db, db.ip, 53, UDP),
      };
      await talks.expect({ pass: [scene.allowed], stop: [scene.far, scene.near] });
      await t.step(
        "flushed rules come back, and an owned table is not flushed at all",
        () => flushes(scene),
      );
      await t.step("rules hold without an agent", () => kills(scene));
      await t.step(
        "with no agent and no table, only workloads of that host reach each other",
        () => both(scene),
      );
      await t.step("nothing forbidden has come from the other host", async () => {
        await capture.sees(new RegExp(`${cache.ip}\\.\\d+ > ${db.ip}\\.22:`));
        assert.deepEqual(await capture.stop(`ip and src host ${job.ip}`), []);
      });
    }),
);

/** The host of `db` is the one that is damaged. `far` is forbidden and comes from the other host, `near` from the same. */
type Scene = Shop & Readonly<Record<"allowed" | "far" | "near", Talk>>;

async function flushes(scene: Scene): Promise<void> {
  const { two, talks, allowed, far, near } = scene;
  const isOwned = /flags owner/.test(await nft(two, "--terse list ruleset"));
  const timer = setInterval(() => [far, near].forEach((talk) => talk.say()), 1);
  try {
    for (let flush = 0; flush < FLUSHES; flush++) {
      await nft(two, "flush ruleset");
      await waitFor(
        "the tables to be back",
        async () =>
          await generationOf(two) !== null && /table netdev/.test(await nft(two, "list tables")),
      );
    }
  } finally {
    clearInterval(timer);
  }
  await talks.expect({ pass: [allowed], stop: [far, near] });
  console.log(
    `${near.arrived} datagrams came through in ${FLUSHES} flushes; owned table: ${isOwned}`,
  );
  if (isOwned) assert.equal(near.arrived, 0);
  await assertNoPlans(scene);
}

async function kills({ two, web, db, talks, allowed, far, near }: Scene): Promise<void> {
  await two.killAgent();
  await talks.expect({ pass: [allowed, talks.open(web, db, db.ip, 5432)], stop: [far, near] });
}

async function both(scene: Scene): Promise<void> {
  const { two, web, db, cache, talks, allowed, far, near } = scene;
  await nft(two, "flush ruleset");
  const begun = talks.open(cache, db, db.ip, 22);
  const outward = talks.open(db, web, web.ip, 22);
  await talks.expect({ pass: [allowed, near, begun], stop: [far, outward] });
  await two.restartAgent();
  await talks.expect({ pass: [allowed], stop: [far, near, begun, outward] });
  await assertNoPlans(scene);
}
