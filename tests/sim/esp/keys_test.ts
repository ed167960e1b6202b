import assert from "node:assert/strict";
import { Cluster, type Size } from "./cluster.ts";
import { Installations, Violation } from "./installations.ts";
import { Prng } from "./prng.ts";
import { RULES, type Rules } from "./rules.ts";

const SEED = 20261123;

/** Rotations, with all kinds of faults between them. */
function live(cluster: Cluster, prng: Prng, size: Size, steps: number): void {
  for (let step = 0; step < steps; step++) {
    const hosts = [...cluster.hosts.values()];
    const host = prng.pick(hosts);
    const networks = [...cluster.networks.values()];
    const network = prng.pick(networks);
    switch (prng.below(13)) {
      case 0:
        host.reboot();
        break;
      case 1:
        host.restartAgent();
        break;
      case 2:
        if (prng.chance(0.5)) host.wipeRun();
        else host.loseJournal();
        break;
      case 3:
        host.flush();
        break;
      case 4:
        host.takeSnapshot();
        break;
      case 5:
        for (const one of hosts) if (prng.chance(5 / hosts.length)) one.restore();
        break;
      case 6:
        if (hosts.length > 3) cluster.removeHost(host);
        cluster.addHost(size.hosts + 2);
        break;
      case 7:
        if (networks.length > 1) cluster.deleteNetwork(network);
        cluster.addNetwork(size.membersPerNetwork, size.networks + 2);
        break;
      case 8:
        cluster.toggleMember(network, host);
        break;
      case 9:
        host.connected = !host.connected;
        break;
      case 10:
        if (step % 7 === 0) cluster.restoreCluster();
        break;
      case 11:
        // More epochs than there are tags, while some members are cut.
        for (let count = 0; count < 8; count++) {
          if (cluster.networks.has(network.id)) cluster.rotate(network);
        }
        for (const one of hosts) if (prng.chance(0.5)) one.connected = true;
        break;
      case 12: {
        // A machine was copied: the original and the copy run in turn.
        host.connected = false;
        cluster.rotate(network);
        host.connected = true;
        host.takeSnapshot();
        cluster.visit(network, host);
        host.restore();
        host.restartAgent();
        cluster.actUnheard(network, host);
        cluster.visit(network, host);
        break;
      }
    }
    if (cluster.networks.has(network.id)) cluster.rotate(network);
  }
}

function run(size: Size, steps: number, seed: number, rules: Rules, sampleSize: number) {
  const prng = new Prng(seed);
  const installations = new Installations(sampleSize);
  const cluster = new Cluster(prng, size, rules, installations);
  live(cluster, prng, size, steps);
  return { cluster, installations };
}

Deno.test("in a large cluster no key is installed twice and no SPI collides, for many rotations", () => {
  const size = { hosts: 1000, networks: 100, membersPerNetwork: 20 };
  const { cluster, installations } = run(size, 48, SEED, RULES, 100_000);
  assert.ok(cluster.counts.rotations > 300 && cluster.counts.bootKeys > 1000);
  const { derived, atBothEnds } = installations.deriveKeys();
  assert.equal(derived, 100_000);
  assert.ok(atBothEnds > 40_000);
});

const SMALL = { hosts: 5, networks: 3, membersPerNetwork: 4 };

Deno.test("the same holds in small clusters, where faults coincide more often", () => {
  const happened = new Map<string, number>();
  for (let seed = 1; seed <= 20; seed++) {
    const { cluster } = run(SMALL, 150, seed, RULES, 0);
    cluster.assertConverges();
    for (const [what, count] of Object.entries(cluster.counts)) {
      happened.set(what, (happened.get(what) ?? 0) + count);
    }
  }
  // Everything that is checked has happened at least once.
  for (const [what, count] of happened) assert.ok(count > 0, what);
});

/**
 * Some members are away for any number of rotations. Their kernels keep their SAs, and their agents may run.
 * Other members lose their SAs repeatedly.
 */
function liveWithSilentMembers(seed: number, rules: Rules): void {
  const prng = new Prng(seed);
  const size = { hosts: 6, networks: 1, membersPerNetwork: 6 };
  const cluster = new Cluster(prng, size, rules, new Installations(0));
  cluster.calmDown();
  const hosts = [...cluster.hosts.values()];
  for (const network of cluster.networks.values()) {
    for (let round = 0; round < 60; round++) {
      const host = prng.pick(hosts);
      if (prng.chance(0.2)) host.connected = !host.connected;
      if (prng.chance(0.1)) host.restartAgent();
      for (const one of hosts) if (one.connected && prng.chance(0.5)) one.flush();
      cluster.rotate(network);
      cluster.assertTalking(network);
    }
    // All are back: the newest epoch is enough, although some have missed it.
    for (const host of hosts) host.connected = true;
    cluster.spread(network);
    cluster.assertTalking(network);
  }
}

Deno.test("after each loss the connected members have a key in common, whichever members are away", () => {
  for (let seed = 1; seed <= 10; seed++) liveWithSilentMembers(seed, RULES);
});

/** Mistakes that are easily made. */
const PLANTED: Readonly<Record<string, Partial<Rules>>> = {
  "the journal is not asked": {
    decideSa: (present) => present === "absent" ? "install" : "adopt",
  },
  "a boot key is kept without its journal": {
    decideBootKey: (facts) => RULES.decideBootKey({ ...facts, journal: "intact" }),
  },
  "a copied machine is not noticed": {
    decideBootKey: (facts) => RULES.decideBootKey({ ...facts, seenBefore: null }),
  },
  "a copy is noticed only when it is more than one report behind": {
    decideBootKey: (facts) =>
      RULES.decideBootKey({ ...facts, reportNumber: facts.reportNumber + 1 }),
  },
  "a process installs before the managers have answered it": { mayInstall: () => true },
  "records are written after the installation": { record: "after" },
  "an epoch has the tag of a live one": { nextEpoch: (live) => (live[0]?.epoch ?? 0) + 1 },
  "an SA is known by its SPI alone": {
    decideSa: (present, wanted, journal) =>
      present === "present" ? "adopt" : RULES.decideSa(present, wanted, journal),
  },
  "slots and indexes are used again at once": { reuse: "at-once" },
};

for (const [name, change] of Object.entries(PLANTED)) {
  Deno.test(`planted: ${name}, and it is found`, () => {
    assert.throws(() => {
      for (let seed = 1; seed <= 20; seed++) run(SMALL, 150, seed, { ...RULES, ...change }, 0);
    }, Violation);
  });
}

for (const name of ["an epoch has the tag of a live one", "an SA is known by its SPI alone"]) {
  Deno.test(`planted, with members that are away: ${name}, and it is found`, () => {
    assert.throws(() => {
      for (let seed = 1; seed <= 20; seed++) {
        liveWithSilentMembers(seed, { ...RULES, ...PLANTED[name] });
      }
    }, Violation);
  });
}
