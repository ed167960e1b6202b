// needs: root netns vxlan nft rules
/** `CHANGES_SEEDS=1,2,3 ./scripts/test integration overlay_changes` tries other seeds. */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { continueTable } from "../../../src/base/mod.ts";
import { buildDesired } from "../../../src/kernel/mod.ts";
import { TestHost } from "./overlay_host.ts";
import { overlayTest } from "./overlay_lab.ts";

const SEEDS = (Deno.env.get("CHANGES_SEEDS") ?? "1,2,3").split(",").map(Number);
const STEPS = 60;
const NAMES = ["web", "db", "cache"];
const WORKLOADS = ["w0", "w1", "w2"];
const RTM_NEWNEIGH = 28;
const [NFT_NEWSETELEM, NFT_DELSETELEM] = [0x0a0c, 0x0a0e];

/** Spoils the requests for entries, neighbours and elements, so that the kernel refuses them. */
class RefusingHost extends TestHost {
  isRefusing = false;
  refusals = 0;

  openTransport(...args) {
    return this.#spoiling(super.openTransport(...args));
  }

  openNftTransport(...args) {
    return this.#spoiling(super.openNftTransport(...args));
  }

  #spoiling(transport) {
    for (const method of ["send", "sendOffThread"]) {
      const send = transport[method].bind(transport);
      transport[method] = (datagram) => send(this.isRefusing ? this.#spoil(datagram) : datagram);
    }
    return transport;
  }

  #spoil(datagram) {
    const bytes = Buffer.from(datagram);
    for (let at = 0; at < bytes.length; at += (bytes.readUInt32LE(at) + 3) & ~3) {
      const type = bytes.readUInt16LE(at + 4);
      // A link that does not exist, and a table that does not.
      if (type === RTM_NEWNEIGH) bytes.writeUInt32LE(0x7fff_0000, at + 20);
      else if (type === NFT_NEWSETELEM || type === NFT_DELSETELEM) bytes.write("x", at + 24);
      else continue;
      this.refusals++;
    }
    return new Uint8Array(bytes);
  }
}

function ruleFor(from, to) {
  const [one, other] = [from, to].map((name) => ({ kind: "name", name }));
  return { id: `${from} ${to}`, from: one, to: other, protocol: "any", ports: [] };
}

/** Two networks whose endpoints come, go, move and get other names. What stays is the same object in the next projection. */
class Story {
  #state;
  #lab;
  #endpoints = [new Map(), new Map()];
  #rules = [ruleFor("web", "db"), ruleFor("db", "cache")];
  #services = [];
  #known = new Map();
  #tables = new Map();

  constructor(lab, seed) {
    this.#lab = lab;
    this.#state = seed * 7919;
    for (const endpoints of this.#endpoints) endpoints.set(2, { host: 1, number: 2 });
  }

  below(limit) {
    return (this.#state = this.#state * 48271 % 2147483647) % limit;
  }

  change() {
    const place = this.below(2);
    const [endpoints, number] = [this.#endpoints[place], 3 + this.below(16)];
    const kind = this.below(12);
    if (kind < 3) endpoints.delete(number);
    else if (kind === 3) {
      this.#rules = NAMES.filter(() => this.below(2)).map((to) => ruleFor("web", to));
    } else if (kind === 4) {
      this.#services = NAMES.flatMap((name, at) =>
        this.below(2)
          ? { name, ip: `10.64.1.${200 + at}`, ports: [{ protocol: "tcp", port: 80 }] }
          : []
      ).sort((one, other) => one.name < other.name ? -1 : 1);
    } else {
      const host = 1 + this.below(4);
      const own = host === 1 && number < 3 + WORKLOADS.length &&
        { workload: WORKLOADS[number - 3], interfaceName: `eth${place}` };
      endpoints.set(number, {
        host,
        number,
        aliases: NAMES.filter(() => this.below(3) === 0),
        ...own,
      });
    }
  }

  inputs() {
    const [plain, closed] = this.#endpoints.map((one) => [...one.values()]);
    const [projection, attachments] = this.#lab.inputs(1, [
      { name: "plain", endpoints: plain, multicast: { packetsPerSecond: 100 } },
      {
        name: "closed",
        endpoints: closed,
        subnet6: "fd00:64:1::/64",
        rules: { defaultAction: "deny", rules: this.#rules },
      },
    ]);
    const networks = projection.networks.map((network) => {
      const endpoints = network.endpoints.map((one) =>
        this.#known.getOrInsert(JSON.stringify(one), one)
      );
      this.#tables.set(network.id, continueTable(endpoints, this.#tables.get(network.id) ?? []));
      const hasServices = network.name === "closed" && this.#services.length > 0;
      return { ...network, endpoints, ...(hasServices && { services: this.#services }) };
    });
    return [{ ...projection, networks }, attachments];
  }
}

for (const seed of SEEDS) {
  const title = "after changes, restarts and refusals, a full pass finds nothing to do";
  overlayTest(`${title}: seed ${seed}`, 1, async (lab) => {
    for (const workload of WORKLOADS) await lab.addWorkload(workload);
    const host = new RefusingHost(`/run/netns/${lab.host(1)}`, `${lab.prefix}-1-`, lab.watcher);
    const story = new Story(lab, seed);
    let reconciler = lab.start(1, host);
    for (let step = 0; step < STEPS; step++) {
      if (story.below(15) === 0) {
        await reconciler.close();
        reconciler = lab.start(1, host);
      }
      // A refusal in the first round would look like a kernel without nftables.
      host.isRefusing = reconciler.result.desired !== null && story.below(7) === 0;
      for (let left = 1 + story.below(3); left > 0; left--) story.change();
      const [projection, attachments] = story.inputs();
      reconciler.setDesired(buildDesired(projection, attachments));
      // Some desired states overtake a round.
      if (story.below(5) === 0) continue;
      const { problems } = await reconciler.settled();
      if (host.isRefusing) continue;
      assert.deepEqual(problems, [], `step ${step}`);
      const [{ endpoints }] = projection.networks;
      const listed = await lab.in(lab.sandbox(1, "plain"), "bridge fdb show dev vxlan0 self");
      assert.deepEqual(
        listed.match(/^02:\S+ dst \S+/gm)?.sort() ?? [],
        endpoints.filter(({ vtepAddress }) => vtepAddress !== "192.0.2.1")
          .map(({ mac, vtepAddress }) => `${mac} dst ${vtepAddress}`).sort(),
        `step ${step}`,
      );
      // The pass makes the next round a full one, so most steps go without.
      if (story.below(3) > 0) continue;
      const anew = () => buildDesired(structuredClone(projection), attachments);
      assert.deepEqual(await reconciler.plan(anew), [], `step ${step}`);
      await reconciler.settled();
    }
    assert(host.refusals > 0, "the kernel has refused nothing");
  });
}
