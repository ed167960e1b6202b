// needs: root netns esp nft rules by-name
/** The limit on bursts, with a host that only claims to have the module. The suite `kernels` loads the real one. */
import assert from "node:assert/strict";
import { formatSpi } from "../../../src/lib/netlink/mod.ts";
import { outboundSas } from "../../lab/esp/esp_positions.ts";
import { farOf, type Scene, show, showAll, start, talks } from "./anywhere_lab.ts";
import { TestHost } from "./overlay_host.ts";
import { type Lab, overlayTest, run } from "./overlay_lab.ts";

class OffloadHost extends TestHost {
  isLoaded: () => Promise<boolean> = () => Promise.resolve(false);
  /** Whether its kernel takes `gso_max_segs 1` for an attribute that it does not know. */
  ignoresLimit = false;

  override hasEspOffload(): Promise<boolean> {
    return this.isLoaded();
  }

  override openTransport(...args: Parameters<TestHost["openTransport"]>) {
    const transport = super.openTransport(...args);
    const send = transport.send.bind(transport);
    transport.send = (datagram) => {
      // A change of this attribute alone: two headers of 16 bytes, then its length, its type and its value.
      const isLimit = datagram.length === 40 && datagram[34] === 40 && datagram[36] === 1;
      return send(this.ignoresLimit && isLimit ? datagram.with(34, 250) : datagram);
    };
    return transport;
  }
}

const SITES = ["cloud", "home"];
const FIRST: Scene = { sites: SITES, epochs: [1] };
const SECOND: Scene = { sites: SITES, epochs: [2, 1] };
const ALL = ["bank vxlan0", "bank vxlan1", "shop vxlan1"];

async function startWith(lab: Lab, isLoaded: boolean): Promise<OffloadHost> {
  const host = new OffloadHost(`/run/netns/${lab.host(1)}`, `${lab.prefix}-1-`, lab.watcher);
  host.isLoaded = () => Promise.resolve(isLoaded);
  lab.start(1, host);
  await start(lab, FIRST);
  return host;
}

async function limited(lab: Lab): Promise<readonly string[]> {
  const found: string[] = [];
  for (const network of ["bank", "shop"]) {
    const text = await run(`ip -n ${lab.sandbox(1, network)} -d -o link show type vxlan`);
    for (const [, name] of text.matchAll(/^\d+: (\w+).* gso_max_segs 1\b/gm)) {
      found.push(`${network} ${name}`);
    }
  }
  return found.sort();
}

/** The SPIs that host 1 sends with between sites. */
async function sending(lab: Lab): Promise<readonly string[]> {
  const text = await run(`ip -n ${farOf(lab, 1)} xfrm policy list dir out`);
  return (text.match(/spi 0x\w+/g) ?? []).sort();
}

/** Loads the module at the worst moment: when the round has looked, and has made its first new SA. */
function loadAfterNextSa(lab: Lab, host: OffloadHost): void {
  const before = lab.ring(1).recorded.length;
  host.isLoaded = () => Promise.resolve(lab.ring(1).recorded.length > before);
}

overlayTest("bursts: the limit is there from the start, is repaired, and goes", 2, async (lab) => {
  const host = await startWith(lab, true);
  assert.deepEqual(await limited(lab), ALL);
  assert.deepEqual(await talks(lab, 1, 2), [true, true]);
  await run(`ip -n ${lab.sandbox(1, "bank")} link set vxlan0 gso_max_segs 9`);
  assert.deepEqual(await lab.reconciler(1).plan(), ["agent-bank: link set vxlan0 gso_max_segs 1"]);
  await lab.reconciler(1).settled();
  assert.deepEqual(await limited(lab), ALL);
  host.isLoaded = () => Promise.resolve(false);
  await showAll(lab, FIRST);
  assert.deepEqual(await limited(lab), []);
});

overlayTest("bursts: a module that comes within a round is not missed", 2, async (lab) => {
  const host = await startWith(lab, false);
  const before = await sending(lab);
  assert.deepEqual(await limited(lab), []);
  loadAfterNextSa(lab, host);
  assert.deepEqual(await show(lab, 1, SECOND), []);
  await lab.reconciler(1).close();
  const spis = await sending(lab);
  assert.notDeepEqual(spis, before);
  assert.deepEqual(await limited(lab), ALL);
  const used = outboundSas(`/run/netns/${farOf(lab, 1)}`, "240.65.0.1")
    .filter(({ spi }) => spis.includes(`spi ${formatSpi(spi)}`));
  assert.deepEqual(used.map(({ lifetimes }) => lifetimes.hardBytes), [2n ** 41n, 2n ** 41n]);
});

overlayTest("bursts: without the limit, no new key is used", 2, async (lab) => {
  const host = await startWith(lab, false);
  const before = await sending(lab);
  host.ignoresLimit = true;
  loadAfterNextSa(lab, host);
  assert.deepEqual(await show(lab, 2, { ...SECOND, received: [1] }), []);
  assert.match(`${await show(lab, 1, SECOND)}`, /the kernel ignores .* gso_max_segs 1/);
  assert.match(`${await show(lab, 1, SECOND)}`, /Cannot set up the GSO burst limit/);
  assert.deepEqual(await sending(lab), before);
  assert.deepEqual(await talks(lab, 1, 2), [true, true]);
  host.ignoresLimit = false;
  await showAll(lab, SECOND);
  assert.notDeepEqual(await sending(lab), before);
  assert.deepEqual(await talks(lab, 1, 2), [true, true]);
});
