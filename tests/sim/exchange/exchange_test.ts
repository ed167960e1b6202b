/** The exchange of boot keys under random events. `EXCHANGE_SEEDS=1000` runs more of them, `EXCHANGE_SEED=7` one. */
import assert from "node:assert/strict";
import type { Host } from "./host.ts";
import { CALM, Site } from "./site.ts";

const ONE_SEED = Deno.env.get("EXCHANGE_SEED");
const SEEDS = ONE_SEED ? [Number(ONE_SEED)] : [
  ...Array.from({ length: Number(Deno.env.get("EXCHANGE_SEEDS") ?? 8) }, (_, at) => at + 1),
  // A peer with a leader retires the epoch in use, and its word of the next one is lost.
  57,
];

function happen(site: Site): void {
  const { random, hosts, leader } = site;
  const host = random.pick(hosts);
  const events = [
    () => site.reboot(host),
    () => site.reboot(host),
    () => site.reboot(...hosts),
    () => site.restartAgent(host),
    () => site.restartAgent(host),
    () => site.cut(host),
    () => site.cut(host),
    () => site.cut(...hosts),
    () => site.linked.add(host),
    () => site.linked.add(host),
    () => host.writeDisk(),
    () => leader.rotate(),
    () => leader.change(),
    () => site.retire({ isTimeUp: random.chance(0.2) }),
    () => {
      if (leader.members.size < hosts.length || !random.chance(0.2)) return;
      leader.members.delete(host.nodeId);
      site.excuse(host);
      leader.rotate();
    },
  ];
  random.pick(events)();
}

/** Whether each knows the other as a member, and they have an epoch in common. */
function canTalk(one: Host, other: Host): boolean {
  const [mine, theirs] = [one, other].map(({ projection }) => projection?.networks[0]?.encryption);
  return areMembers(one, other) &&
    mine?.epochs.some(({ epoch }) => theirs?.epochs.some((its) => its.epoch === epoch)) === true;
}

/** Whether each knows the other as a member. */
function areMembers(one: Host, other: Host): boolean {
  const knows = ({ projection }: Host, { nodeId }: Host) =>
    projection?.networks[0]?.encryption?.holders.some((its) => its.nodeId === nodeId) === true;
  return knows(one, other) && knows(other, one);
}

function assertAllTalk(site: Site, when: string, should = canTalk): number {
  const pairs = site.hosts.flatMap((one, at) =>
    site.hosts.slice(at + 1).map((other) => [one, other] as const)
  )
    .filter(([one, other]) => should(one, other));
  for (const [one, other] of pairs) {
    assert(site.talk(one, other), `hosts ${one.index} and ${other.index} do not talk ${when}`);
  }
  return pairs.length;
}

Deno.test("exchange: whatever happens, no key is used twice, and pairs open and stay open", () => {
  let [pairs, datagrams] = [0, 0];
  for (const seed of SEEDS) {
    try {
      const site = new Site(seed, 3);
      for (let round = 0; round < 3; round++) {
        site.weather = { loss: 0.2, delay: 0.1, replay: 0.02, lag: 0.5 };
        for (let event = 0; event < 10; event++) {
          happen(site);
          site.run(site.random.pick([50, 200, 3_200, 4_000]));
        }
        site.weather = CALM;
        site.run(20_000);
        pairs += assertAllTalk(site, "after the storm");
      }
      for (const host of site.hosts) site.linked.add(host);
      site.run(5_000);
      assertAllTalk(site, "with the leader");
      const members = site.hosts.filter(({ nodeId }) => site.leader.members.has(nodeId));
      for (const { memory } of members) {
        assert.equal(memory.statements.size, 0, "a statement is left");
      }
      datagrams += site.recording.length;
    } catch (cause) {
      throw new Error(`Repeat it with EXCHANGE_SEED=${seed}`, { cause });
    }
  }
  assert(pairs > SEEDS.length && datagrams > 10 * SEEDS.length, "the hosts have exchanged keys");
});

Deno.test("exchange: hosts that have missed any number of epochs talk after a boot, and use no key twice", () => {
  let loans = 0;
  for (const seed of SEEDS) {
    try {
      const site = new Site(seed, 3);
      const { hosts, leader, random } = site;
      for (let round = 0; round < 2; round++) {
        site.weather = { loss: 0.2, delay: 0.1, replay: 0.02, lag: 0.5 };
        for (const host of hosts) {
          site.cut(host);
          for (let left = random.below(9); left > 0; left--) {
            leader.rotate();
            site.retire({ isTimeUp: random.chance(0.8) });
            site.run(200);
          }
        }
        site.reboot(...hosts.filter((_, at) => at !== round));
        for (let event = 0; event < 4; event++) {
          site.run(random.pick([200, 3_200, 4_000]));
          const host = random.pick(hosts);
          random.pick([() => site.restartAgent(host), () => site.reboot(host)])();
        }
        site.weather = CALM;
        site.run(20_000);
        assertAllTalk(site, "without a leader", areMembers);
        loans += hosts.filter(({ merged }) => merged?.networks[0]?.encryption?.borrowed).length;
        site.weather = { ...CALM, lag: 0.5 };
        for (const host of hosts) {
          site.linked.add(host);
          site.run(random.pick([50, 2_000]));
        }
        site.weather = CALM;
        site.run(5_000);
        assertAllTalk(site, "with the leader", areMembers);
        for (const { memory } of hosts) {
          assert.equal(memory.statements.size, 0, "a statement is left");
        }
      }
    } catch (cause) {
      throw new Error(`Repeat it with EXCHANGE_SEED=${seed}`, { cause });
    }
  }
  assert(loans >= SEEDS.length, "the hosts have borrowed epochs");
});
