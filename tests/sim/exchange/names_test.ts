/** Hosts give their spares to changing workloads, on a network that loses, delays and repeats their messages. */
import assert from "node:assert/strict";
import { newId } from "../../../src/base/mod.ts";
import { NameExchange } from "../../../src/host/offline/names/name_exchange.ts";
import { withPlaces } from "../../../src/host/offline/merge/places.ts";
import { usesOf } from "../../../src/host/workloads/spares/spare.ts";
import { Spares } from "../../../src/host/workloads/spares/spares.ts";
import { nodeSigner } from "../../../src/lib/ca/mod.ts";
import { Prng } from "../esp/prng.ts";
import { newNodeKey } from "./host.ts";

const SEEDS = Number(Deno.env.get("EXCHANGE_SEEDS") ?? 3);
const STEP_MS = 100;
const NAMES = ["a", "b", "c", null];

class Site {
  nowMs = 0;
  wire = [];
  recording = [];
  weather = { loss: 0, delay: 0, replay: 0 };

  constructor(seed) {
    const random = this.random = new Prng(seed);
    this.hosts = [1, 2, 3].map((index) => {
      const { privateKey, hash: nodeKey } = newNodeKey();
      const signer = nodeSigner({ current: privateKey, pending: null, links: [] });
      return {
        index,
        nodeId: newId(random),
        vtepAddress: `192.0.2.${index}`,
        nodeKey,
        signer,
        disk: [],
        heard: new Map(),
        used: new Set(),
        isAlone: true,
      };
    });
    const endpoints = this.hosts.flatMap(({ nodeId }) =>
      [1, 2].map(() => ({
        id: newId(random),
        nodeId,
        name: null,
        aliases: [],
        ports: [],
        isSpare: true,
      }))
    ).sort((one, other) => one.id < other.id ? -1 : 1);
    const networks = [{
      id: "shop",
      name: "shop",
      endpoints,
      spareHosts: this.hosts,
      rules: { defaultAction: "deny" },
    }];
    for (const host of this.hosts) {
      host.projection = {
        clusterId: "c",
        incarnation: "i",
        node: { id: host.nodeId },
        ingress: [],
        networks,
      };
      this.start(host);
      host.spares.follow(host.projection);
    }
  }

  /** A new process. */
  start(host) {
    host.spares = new Spares({
      readSpares: () => host.disk,
      writeSpares: (all) => host.disk = all,
    });
    host.exchange = new NameExchange({
      clock: { monotonicMs: () => this.nowMs },
      random: this.random,
      signer: host.signer,
      heard: host.heard,
      store: (heard) => !host.isFull && !!(host.heard = heard),
      send: (bytes, { nodeId }) => {
        const datagram = { bytes, from: host.vtepAddress, to: nodeId };
        this.recording.push(datagram);
        const delayMs = this.random.chance(this.weather.delay) ? this.random.below(8_000) : 0;
        if (!this.random.chance(this.weather.loss)) {
          this.wire.push({ ...datagram, atMs: this.nowMs + delayMs });
        }
      },
    }, { ...host, spares: host.spares.all });
  }

  follow(host) {
    host.spares.freeAllBut(host.used);
    host.exchange.set({ ...host, spares: host.spares.all });
    host.spares.confirm((id) => host.exchange.unconfirmedOn(id).length === 0);
    host.exchange.set({ ...host, spares: host.spares.all });
  }

  named(host) {
    return withPlaces(host.projection, usesOf(host.spares.all), host.heard);
  }

  /** False: no spare is free for this name. */
  attach(host, name) {
    this.follow(host);
    const wanted = [{ network: "shop", name: name && `${name}${host.index}` }];
    const facts = { projection: this.named(host), used: host.used, unconfirmedOn: () => [] };
    try {
      host.used.add(
        host.spares.lend(wanted, { key: name ?? null, tellsAliasesLater: false }, facts)[0].id,
      );
      return true;
    } catch (error) {
      assert.match(error.code, /^(unavailable|name-taken)$/);
      return false;
    }
  }

  /** For each workload and each host: its name, and the one that this host has for its address. */
  views() {
    return this.hosts.flatMap((host) =>
      this.named(host).networks[0].endpoints.flatMap(({ id, nodeId, name }) => {
        const use = this.hosts.find((one) => one.nodeId === nodeId).spares.useOf(id);
        return use === null ? [] : [[use.name, name]];
      })
    );
  }

  step() {
    this.nowMs += STEP_MS;
    const due = this.wire.filter(({ atMs }) => atMs <= this.nowMs);
    this.wire = this.wire.filter(({ atMs }) => atMs > this.nowMs);
    if (this.recording.length > 0 && this.random.chance(this.weather.replay)) {
      due.push(this.random.pick(this.recording.slice(-60)));
    }
    for (const host of this.hosts) {
      this.follow(host);
      for (const { bytes, from } of due.filter(({ to }) => to === host.nodeId)) {
        host.exchange.receive(bytes, from);
      }
      host.exchange.tick();
    }
    for (const [own, seen] of this.views()) {
      assert(seen === null || seen === own, `${own} has the rights of ${seen}`);
    }
  }

  run(ms) {
    for (let left = ms; left > 0; left -= STEP_MS) this.step();
  }
}

Deno.test("no workload on a spare has the rights of a different name, and all find each other in the end", () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const site = new Site(seed);
    const { random, hosts } = site;
    let started = 0;
    site.weather = { loss: 0.2, delay: 0.2, replay: 0.5 };
    for (let round = 0; round < 150; round++) {
      const host = random.pick(hosts);
      const event = random.below(20);
      if (event < 9) started += Number(site.attach(host, random.pick(NAMES) ?? undefined));
      else if (event < 16) host.used.delete([...host.used][random.below(2)]);
      else if (event === 16) host.isAlone = !host.isAlone;
      else if (event === 17) host.isFull = !host.isFull;
      else {site.start(
          Object.assign(host, event === 18 ? {} : { heard: new Map(), used: new Set() }),
        );}
      site.run(random.below(800));
    }
    assert(started > 10, `seed ${seed}`);
    site.weather = { loss: 0, delay: 0, replay: 0 };
    for (const host of hosts) Object.assign(host, { isFull: false, isAlone: true });
    site.run(20_000);
    for (const host of hosts) host.used.clear();
    site.run(1_000);
    for (const host of hosts) {
      assert(site.attach(host, "new") && site.attach(host, "newer"), `seed ${seed}`);
    }
    site.run(1_000);
    assert.deepEqual(site.views().filter(([own, seen]) => own !== seen), [], `seed ${seed}`);
  }
});

Deno.test("hosts with a leader send nothing, and a stranger gets no answer", () => {
  const site = new Site(1);
  const [one, two] = site.hosts;
  for (const host of site.hosts) host.isAlone = false;
  site.run(120_000);
  assert.deepEqual(site.recording, []);
  one.signer = nodeSigner({ current: newNodeKey().privateKey, pending: null, links: [] });
  site.start(one);
  site.attach(one, "forged");
  site.run(5_000);
  assert.deepEqual(new Set(site.recording.map(({ from }) => from)), new Set([one.vtepAddress]));
  assert.equal(two.heard.size, 0);
});

Deno.test("a host that boots learns the names of a peer, whichever of the two has a leader", () => {
  for (const isAlone of [true, false]) {
    const site = new Site(1);
    const [one, two] = site.hosts;
    site.attach(one, "stock");
    site.run(2_000);
    one.isAlone = !isAlone;
    site.start(Object.assign(two, { heard: new Map(), isAlone }));
    site.run(6_000);
    assert.deepEqual(site.views(), Array(3).fill(["stock1", "stock1"]));
  }
});
