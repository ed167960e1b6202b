// needs: root netns esp nft rules by-name
/** The limits of SAs, within a site and between sites. The tests move the kernel's counters up to them. */
import assert from "node:assert/strict";
import { formatSpi } from "../../../src/lib/netlink/mod.ts";
import { outboundSas, type Sent, setSent } from "../../lab/esp/esp_positions.ts";
import { readKeyedSas } from "../../lab/esp/key_ledger.ts";
import {
  BANK_ID,
  farOf,
  type Scene,
  showAll,
  start,
  statusOf,
  talks,
  tapCleartext,
  TRANSIT_ID,
} from "./anywhere_lab.ts";
import { TestHost } from "./overlay_host.ts";
import { type Lab, nodeOf, overlayTest, until } from "./overlay_lab.ts";
import { Sender, Wire } from "./overlay_wire.ts";

const SOFT = { packets: 2n ** 31n, bytes: 2n ** 40n };
const HARD = { packets: 3n * 2n ** 30n, bytes: 2n ** 41n };

/** One side of host 1, with the keys that it uses there and the workloads that send with them. */
class Side {
  readonly lab: Lab;
  readonly isFar: boolean;
  readonly keys: readonly string[];
  epochs = [1];
  /** Whether host 1 claims to have the module for offload. The suite `kernels` loads the real one. */
  hasOffload = true;

  constructor(lab: Lab, side: "near" | "far") {
    this.lab = lab;
    this.isFar = side === "far";
    this.keys = this.isFar ? [BANK_ID, TRANSIT_ID] : [BANK_ID];
  }

  get scene(): Scene {
    return { sites: ["cloud", this.isFar ? "home" : "cloud"], epochs: this.epochs };
  }

  get namespace(): string {
    return this.isFar ? farOf(this.lab, 1) : this.lab.host(1);
  }

  get place(): readonly [string, string] {
    return [`/run/netns/${this.namespace}`, this.isFar ? "240.65.0.1" : "192.0.2.1"];
  }

  #startAgent(): void {
    const { lab } = this;
    const host = new TestHost(`/run/netns/${lab.host(1)}`, `${lab.prefix}-1-`, lab.watcher);
    host.hasEspOffload = () => Promise.resolve(this.hasOffload);
    lab.start(1, host);
  }

  async start(): Promise<void> {
    this.#startAgent();
    if (this.isFar) await start(this.lab, this.scene);
    else {
      for (const name of ["bank1", "bank2", "shop1", "shop2"]) await this.lab.addWorkload(name);
      await showAll(this.lab, this.scene);
    }
    await this.talks(true);
  }

  setSent(sent: Sent): void {
    setSent(...this.place, sent);
  }

  async talks(expected: boolean): Promise<void> {
    // Within a site, the plain network is in the clear.
    const answers = this.isFar
      ? await talks(this.lab, 1, 2)
      : [await this.lab.reaches("bank1", "10.64.0.3")];
    assert.deepEqual(answers, this.keys.map(() => expected));
  }

  async restart(): Promise<void> {
    this.#startAgent();
    await showAll(this.lab, this.scene);
  }

  async reports(state: "worn" | "ended"): Promise<void> {
    await until(`${state} keys`, async () => {
      const { wornKeys } = await this.lab.reconciler(1).settled();
      return this.keys.every((id) =>
        statusOf(this.lab, 1, id)?.wantsAfter === this.epochs[0] &&
        wornKeys.some((one) =>
          one.networkId === id && one.nodeId === nodeOf(2) && one.state === state
        )
      );
    });
  }

  async rotate(): Promise<void> {
    const before = this.epochs;
    const epochs = [before[0] + 1, ...before];
    await showAll(this.lab, { ...this.scene, epochs, received: before });
    await showAll(this.lab, { ...this.scene, epochs });
    this.epochs = epochs.slice(0, 1);
    await showAll(this.lab, this.scene);
    await this.talks(true);
    assert.deepEqual(this.lab.reconciler(1).result.wornKeys, []);
    for (const id of this.keys) assert.equal(statusOf(this.lab, 1, id)?.wantsAfter, null);
  }
}

function limitsTest(name: string, test: (side: Side, lab: Lab) => Promise<void>): void {
  for (const where of ["near", "far"] as const) {
    overlayTest(`limits, ${where}: ${name}`, 2, async (lab) => {
      const side = new Side(lab, where);
      await side.start();
      const wire = side.isFar ? await tapCleartext(lab) : await Wire.tap(lab);
      await test(side, lab);
      assert.deepEqual(await wire.close(), []);
      const contexts = lab.ring(1).recorded.map(({ context }) => context);
      assert.equal(new Set(contexts).size, contexts.length);
    });
  }
}

limitsTest(
  "a soft limit asks for an epoch, also one that no agent has heard of",
  async (side, lab) => {
    const sender = new Sender(lab, "bank1", "10.64.0.3", 0.02);
    for (const [name, limit] of Object.entries(SOFT)) {
      side.setSent({ [name]: limit });
      await side.talks(true);
      await side.reports("worn");
      await side.rotate();
    }
    await lab.reconciler(1).close();
    side.setSent({ packets: SOFT.packets });
    await side.talks(true);
    await side.restart();
    await side.reports("worn");
    await side.rotate();
    assert.equal((await sender.stop()).lost, 0);
  },
);

limitsTest("the kernel ends an SA while the agent is stopped", async (side, lab) => {
  for (const [name, limit] of Object.entries(HARD)) {
    await lab.reconciler(1).close();
    side.setSent({ [name]: limit });
    await side.talks(false);
    assert.deepEqual(outboundSas(...side.place), []);
    await side.restart();
    await side.reports("ended");
    assert.deepEqual(outboundSas(...side.place), []);
    await side.rotate();
  }
});

limitsTest("without offload, a stopped agent ends no pair", async (side, lab) => {
  const sender = new Sender(lab, "bank1", "10.64.0.3", 0.02);
  // As after an upgrade from 0.5.0, the SAs have hard limits at first.
  await lab.reconciler(1).close();
  side.hasOffload = false;
  await side.restart();
  for (const _ of ["the SAs that were there", "new ones"]) {
    assert.deepEqual(await lab.reconciler(1).plan(), []);
    await lab.reconciler(1).close();
    side.setSent({ packets: HARD.packets, bytes: HARD.bytes });
    await side.talks(true);
    await side.restart();
    await side.reports("worn");
    await side.rotate();
  }
  assert.equal((await sender.stop()).lost, 0);
});

limitsTest(
  "the agent ends an SA whose sequence number runs ahead, as in bursts",
  async (side, lab) => {
    // A plan reads the kernel in the same way as the check of every 30 seconds.
    const check = () => lab.reconciler(1).plan();
    for (const [sequence, state] of [[SOFT.packets, "worn"], [HARD.packets, "ended"]] as const) {
      assert.deepEqual(await check(), []);
      side.setSent({ sequence });
      await check();
      await showAll(lab, side.scene);
      await side.reports(state);
    }
    assert.deepEqual(outboundSas(...side.place), []);
    await side.talks(false);
    await side.rotate();
  },
);

limitsTest("an SA of an earlier release gets limits, and loses no packet", async (side, lab) => {
  const sender = new Sender(lab, "bank1", "10.64.0.3", 0.02);
  const keys = () => readKeyedSas(side.place[0]).map(({ key }) => key).sort();
  const before = keys();
  for (const [bytes, hardBytes] of [[1000n, HARD.bytes], [2n ** 43n, 2n ** 43n + 2n ** 40n]]) {
    await lab.reconciler(1).close();
    for (const { source, destination, spi } of outboundSas(...side.place)) {
      await lab.in(
        side.namespace,
        `ip xfrm state update src ${source} dst ${destination} proto esp spi ${formatSpi(spi)} ` +
          `aead 'rfc4106(gcm(aes))' 0x${"00".repeat(36)} 128 limit byte-soft ${2n ** 46n}`,
      );
    }
    assert(outboundSas(...side.place).every(({ lifetimes }) => lifetimes.hardBytes === null));
    side.setSent({ bytes });
    await side.restart();
    const sas = outboundSas(...side.place);
    assert.equal(sas.length, side.keys.length);
    for (const { lifetimes } of sas) {
      assert.equal(lifetimes.hardPackets, HARD.packets);
      assert(lifetimes.hardBytes >= hardBytes && lifetimes.hardBytes < hardBytes + 10n ** 6n);
    }
    assert.deepEqual(keys(), before);
    assert.deepEqual(await lab.reconciler(1).plan(), []);
    await side.talks(true);
    if (bytes < SOFT.bytes) assert.equal(statusOf(lab, 1, BANK_ID)?.wantsAfter, null);
  }
  await side.reports("worn");
  await side.rotate();
  assert.equal((await sender.stop()).lost, 0);
});
