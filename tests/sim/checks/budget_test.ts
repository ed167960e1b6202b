import assert from "node:assert/strict";
import { upTo, World } from "./world.ts";

/** A world whose new leader has checked each pair once. */
async function settled(size) {
  const world = new World(size);
  await world.run(60);
  return world;
}

/** The cost of the busiest host in ten turns. */
async function idleCost(size) {
  const costs = [...(await (await settled(size)).run(200)).values()];
  const most = (what) => Math.max(...costs.map((cost) => cost[what]));
  return { orders: most("orders"), frames: most("frames"), bytes: most("bytes") };
}

Deno.test("checks: an idle host's frames do not grow with its peers, networks, endpoints or cores", async () => {
  const onePeer = await idleCost({ hosts: 2 });
  console.log("one peer", JSON.stringify(onePeer));
  assert(onePeer.frames > 0);
  for (
    const size of [
      { hosts: 3 },
      { hosts: 8, endpoints: 64, cores: 8 },
      { hosts: 26, endpoints: 8, cores: 8 },
      { hosts: 8, networks: 20, encrypted: ["n3", "n4"] },
      { hosts: 100, networks: 2 },
    ]
  ) {
    const cost = await idleCost(size);
    const line = `${JSON.stringify(size)} ${JSON.stringify(cost)}`;
    console.log(line);
    assert(cost.frames > 0 && cost.frames <= 2 * onePeer.frames, line);
    assert(cost.bytes <= 2 * onePeer.bytes && cost.orders <= onePeer.orders, line);
  }
});

Deno.test("checks: a host that is cut off is found in two turns, and then checked with all peers", async () => {
  const layouts = [
    { hosts: 26 },
    // The first host is the only peer of each other one.
    { hosts: 26, networks: 25, isOn: (host, net) => host === 0 || host === net + 1 },
    // Many small networks compete with the victim's only one.
    { hosts: 8, networks: 20, isOn: (host, net) => net === 0 || host < 2 },
  ];
  for (const layout of layouts) {
    const world = await settled(layout);
    world.drops = (_, to) => to === "h7";
    await world.run(42);
    const faults = upTo(25).reduce((sum, net) => sum + world.faultsOn(`n${net}`), 0);
    assert.equal(faults, layout.networks === 25 ? 1 : layout.hosts - 1);
  }
});

Deno.test("checks: blocked ESP is found in two turns among many plain networks, also while a host lags", async () => {
  const world = await settled({ hosts: 5, networks: 20, encrypted: ["n11"] });
  world.behind.add("h0");
  world.drops = (_, to, network) => to === "h3" && network === "n11";
  await world.run(42);
  assert.equal(world.faultsOn("n11"), 4);
});

Deno.test("checks: a new leader finds a fault of one pair in its first turn", async () => {
  const world = new World({ hosts: 12, networks: 2 });
  world.drops = (from, to, network) => `${from} ${to} ${network}` === "h2 h7 n1";
  await world.run(21);
  assert.equal(world.faultsOn("n1"), 1);
});

Deno.test("checks: a change gets a full check at once", async () => {
  const world = await settled({ hosts: 4, endpoints: 8, cores: 8 });
  world.schedule.changed("h1");
  assert((await world.run(1)).get("h1").frames >= 3 * 4 * 64);
});

Deno.test("checks: a lasting fault backs off, and its end is noticed in five minutes", async () => {
  const world = await settled({ hosts: 2 });
  world.drops = () => true;
  await world.run(1_800);
  assert.equal((await world.run(900)).get("h1").orders, 3);
  assert.equal(world.faultsOn("n0"), 2);
  world.drops = () => false;
  await world.run(300);
  assert.equal(world.faultsOn("n0"), 0);
});

Deno.test("checks: a metered host retries one lasting fault each half hour, and all of them after a repair", async () => {
  const isOn = (host, net) => host === 0 || host === net + 1;
  const world = await settled({ hosts: 5, networks: 4, isOn, metered: ["h0"] });
  world.drops = (_, to) => to === "h0";
  world.schedule.changed("h0");
  await world.run(10_000);
  const { orders, bytes } = (await world.run(3_600)).get("h0");
  console.log(`${(bytes * 720 / 1e6).toFixed(0)} MB of frames a month`);
  assert.equal(orders, 2);
  assert.equal(world.checks.faults.linesFor("h0").length, 4);
  world.drops = () => false;
  await world.run(1_820);
  assert.deepEqual(world.checks.faults.linesFor("h0"), []);
});

Deno.test("checks: a host is unchecked before its first result, while it gives none, and an hour after its last", async () => {
  const isOn = (host, net) => net === 0 || host === 0;
  const world = new World({ hosts: 3, networks: 2, isOn, metered: ["h2"] });
  const uncheckedAfter = async (seconds) => {
    await world.run(seconds);
    return world.ids.filter((id) => world.checks.uncheckedOf(id)).join();
  };
  assert.equal(await uncheckedAfter(5), "h0,h1,h2");
  assert.deepEqual(world.checks.uncheckedOf("h0"), ["n0"]);
  assert.equal(await uncheckedAfter(20), "h2");
  world.checks.start("n0", "asked", null);
  assert.equal(await uncheckedAfter(1), "");
  world.silent.add("h1");
  assert.equal(await uncheckedAfter(20), "h0,h1");
  world.silent.clear();
  assert.equal(await uncheckedAfter(10), "");
  assert.equal(await uncheckedAfter(3_600), "h2");
});
