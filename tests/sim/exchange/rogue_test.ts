/**
 * The spokes' property for the exchanges between hosts. A stolen box says and does what it likes to a hub. The hub runs the real
 * plan of its SAs beside the site's, and the real rules for new boot keys and epochs.
 */
import assert from "node:assert/strict";
import { encodeBase64url } from "../../../src/base/mod.ts";
import { decodeMessage, encodeMessage } from "../../../src/host/offline/keys/message.ts";
import { WornKeys } from "../../../src/host/offline/keys/worn_keys.ts";
import { buildIpsec } from "../../../src/kernel/build/build_ipsec.ts";
import { SimulatedIpsec } from "../../../src/kernel/ipsec/testing/ipsec.ts";
import { Journal } from "../../../src/lib/esp/mod.ts";
import { reachIn } from "../../../src/protocol/mod.ts";
import { NETWORK } from "./leader.ts";
import { Site } from "./site.ts";

const SEEDS = Number(Deno.env.get("EXCHANGE_SEEDS") ?? 8);
const DEEDS = 14;

/** The hub's kernel, and what the hub makes of it. */
class Hub {
  readonly kernel = new SimulatedIpsec();
  /** Why its keys for the box have ended so far. */
  readonly causes = new Set();
  readonly #host;
  readonly #box;
  readonly #worn;

  constructor(site, host, box) {
    this.#host = host;
    this.#box = box;
    this.#worn = new WornKeys(site);
  }

  /** Runs a round. Returns whether it makes a new boot key, although the box always answers, and its wish for an epoch. */
  round() {
    const { kernel } = this;
    const projection = this.#host.merged;
    const { host, encryptions } = buildIpsec(projection, reachIn(projection));
    const network = { id: NETWORK, name: "pos", port: 20_001, mayBeUnguarded: false };
    const networks = [{ ...network, encryption: encryptions.get(NETWORK) }];
    kernel.reconcile({ host, networks, retained: [] });
    const statuses = kernel.statuses();
    this.#worn.set(statuses.wornKeys);
    for (const { cause } of statuses.wornKeys) this.causes.add(cause);
    const hosts = [{ nodeId: this.#box.nodeId, site: "shop", isSpoke: true }];
    const { wantsAfter, wantsFor } = statuses.reports(kernel.slots, kernel.picture, kernel.journal)
      .get(NETWORK);
    const renews = this.#worn.takeRenewal({ sites: { own: "hub", hosts } }, () => true);
    return { renews, wish: wantsAfter === null ? null : wantsFor ?? "its own" };
  }

  /** Deletes the SAs that match, as the kernel does at a hard limit or a flush. */
  lose(isLost) {
    const { picture } = this.kernel;
    for (const slot of picture.slots) {
      for (const sa of [...picture.sas(slot).values()].filter(isLost)) picture.removeSa(slot, sa);
    }
  }
}

function scene(seed) {
  const site = new Site(seed, 3);
  const [host, shop, box] = site.hosts;
  const hub = new Hub(site, host, box);
  hub.round();
  // The box may install its own keys twice.
  const installing = site.installing.bind(site);
  site.installing = (one, sa) => one === box || installing(one, sa);
  return { site, host, shop, box, hub };
}

/** What the box can do, and what may happen to the others meanwhile. */
function deedsOf({ site, host, box, hub }) {
  const { random } = site;
  const memories = [box.memory];
  let lie = (message) => message;
  const send = site.send.bind(site);
  site.send = (bytes, from, to) => {
    if (from !== box.vtepAddress) return send(bytes, from, to);
    send(encodeMessage(lie(decodeMessage(bytes).message), box.projection, box.signer), from, to);
  };
  const secret = encodeBase64url(random.bytes(32));
  const goBack = () => {
    const empty = { journal: new Journal(), statements: new Map(), pairings: new Map() };
    box.memory = { ...random.pick(memories), ...empty, sas: new Map(), sending: new Map() };
    site.restartAgent(box);
  };
  const boot = () => {
    site.reboot(box);
    memories.push(box.memory);
  };
  const lend = () => {
    const epoch = site.leader.epochs[0].epoch + random.pick([1, 7]);
    const lends = { [NETWORK]: { epoch, secret } };
    lie = (message) => ({ ...message, receives: { [NETWORK]: [epoch] }, isPaired: false, lends });
  };
  return [
    boot,
    boot,
    goBack,
    goBack,
    lend,
    () => lie = (message) => message,
    () => hub.lose(({ destination }) => `${destination}` === box.vtepAddress),
    () => site.cut(random.pick([box, box, host])),
    () => site.linked.add(random.pick([box, host])),
    () => (site.leader.rotate(), site.retire()),
  ];
}

Deno.test("spokes: no deed of a box interrupts the hub's other pair, or gets an epoch on the hub's account", () => {
  const causes = new Set();
  for (let seed = 1; seed <= SEEDS; seed++) {
    const all = scene(seed);
    const { site, host, shop, box, hub } = all;
    const deeds = deedsOf(all);
    for (let deed = 0; deed < DEEDS; deed++) {
      site.random.pick(deeds)();
      for (let step = 0; step < 80; step++) {
        site.excuse(box);
        site.run(50);
        const { renews, wish } = hub.round();
        const when = `seed ${seed}, deed ${deed}`;
        assert(!renews, `the hub makes a boot key: ${when}`);
        assert.deepEqual(wish ?? [box.nodeId], [box.nodeId], when);
        assert(site.talk(host, shop), when);
      }
    }
    for (const cause of hub.causes) causes.add(cause);
  }
  assert.deepEqual(
    [...causes].sort(),
    ["limit", "peer"],
    "the box has closed its pair in both ways",
  );
});

Deno.test("spokes: a flush on the hub is still the hub's own affair", () => {
  const { hub } = scene(1);
  hub.lose(() => true);
  assert.deepEqual(hub.round(), { renews: true, wish: "its own" });
});
