import assert from "node:assert/strict";
import { IpAddress } from "../../base/mod.ts";
import type { DesiredIpsec } from "./desired.ts";
import type { IpsecOperation } from "./operation.ts";
import type { SaPlace } from "./slots/desired_sa.ts";
import {
  bootKeyOf,
  type DeviceChange,
  networkOf,
  NOTHING,
  peerOf,
  retainedOf,
  SimulatedIpsec,
} from "./testing/ipsec.ts";

const OWN = IpAddress.parse("192.0.2.1");
const PORT = 20_001;
/** Underlay addresses of peers, and one that never belongs to a peer. */
const OTHERS = [2, 3, 4, 99].map((number) => IpAddress.parse(`192.0.2.${number}`));

/**
 * A small model of the kernel. It knows only the operations, and nothing of what they were planned from. It
 * fails as soon as a packet of the network could leave in the clear.
 */
class KernelModel {
  readonly #blocks = new Set<string>();
  /** Outbound policies: by destination, the SPI that they send with. */
  readonly #outbound = new Map<string, number>();
  readonly #inbound = new Set<string>();
  readonly #sas = new Set<string>();
  #guarded: readonly number[] = [];
  #obeysLoopback = false;
  #hasDevice = false;
  /** An SA has decrypted packets that no socket has received yet. */
  #isDelivering = false;

  /** Makes one change, and checks the state after it. */
  do(step: IpsecOperation | DeviceChange): void {
    this.#change(step);
    const isProtected = this.#blocks.size === 3 && this.#guarded.includes(PORT);
    const check = (isRight: boolean, rule: string) =>
      assert(isRight, `${rule}, after ${step.kind}`);
    if (this.#hasDevice) {
      for (const other of OTHERS) {
        check(this.fateOf(other) !== "clear", `no packet for ${other} leaves in the clear`);
      }
      check(isProtected, "the guard and all blocks are there while there is a device");
      check(this.#obeysLoopback, "the policies apply to the loopback link, too");
    }
    for (const [destination, spi] of this.#outbound) {
      check(this.#sas.has(`${spi} ${destination}`), "a policy leads to an SA");
    }
    if (this.#sas.size > 0 || this.#isDelivering) {
      check(isProtected, "nothing answers a decrypted packet in the clear");
    }
    if (this.#inbound.size > 0) check(this.#hasDevice, "decrypted packets have a socket to go to");
    if (this.#obeysLoopback) {
      check(this.#blocks.size > 0, "a restarted agent sees by the blocks that the setting is ours");
    }
  }

  /** What happens to a packet of the network that is for this address. */
  fateOf(destination: IpAddress): "esp" | "dropped" | "clear" {
    if (this.#outbound.has(`${destination}`)) return "esp";
    return this.#blocks.has("out to") ? "dropped" : "clear";
  }

  /** All decrypted packets have reached their socket. */
  deliver(): void {
    this.#isDelivering = false;
  }

  get isEmpty(): boolean {
    return this.#blocks.size + this.#outbound.size + this.#inbound.size + this.#sas.size === 0 &&
      this.#guarded.length === 0 && !this.#obeysLoopback && !this.#hasDevice;
  }

  #change(step: IpsecOperation | DeviceChange): void {
    switch (step.kind) {
      case "set-up-device":
      case "remove-device":
        this.#hasDevice = step.kind === "set-up-device";
        return;
      case "set-guard":
        this.#guarded = step.ports;
        return;
      case "set-host-setting":
      case "restore-host-setting":
        this.#obeysLoopback = step.value === "0";
        return;
      case "set-block":
        this.#blocks.add(`${step.block.direction} ${step.block.end}`);
        return;
      case "delete-block":
        this.#blocks.delete(`${step.block.direction} ${step.block.end}`);
        return;
      case "add-sa":
        assert(!this.#sas.has(keyOf(step.sa)), "an SA is made only where there is none");
        this.#sas.add(keyOf(step.sa));
        return;
      case "delete-sa":
        assert(this.#sas.delete(keyOf(step.place)), "there is an SA to delete");
        this.#isDelivering ||= step.place.destination.equals(OWN);
        return;
      case "set-policy": {
        const { direction, source, destination, spi } = step.policy;
        if (direction === "in") this.#inbound.add(`${source}`);
        else this.#outbound.set(`${destination}`, spi ?? 0);
        return;
      }
      case "delete-policy": {
        const { direction, source, destination } = step.policy;
        if (direction === "in") this.#inbound.delete(`${source}`);
        else this.#outbound.delete(`${destination}`);
        return;
      }
      default:
        assert.fail(`${step.kind} is not in this test`);
    }
  }
}

function keyOf({ spi, destination }: SaPlace): string {
  return `${spi} ${destination}`;
}

/** The life of a network on this host, and the peers to which it can send after each round. */
const LIFE:
  readonly (readonly [name: string, desired: DesiredIpsec, reached: readonly number[]])[] = [
    ["nothing is encrypted", NOTHING, []],
    ["the network comes up", networkOf([1], [peerOf(2)]), [2]],
    ["a peer is added", networkOf([1], [peerOf(2), peerOf(3)]), [2, 3]],
    ["an epoch begins", networkOf([2, 1], [peerOf(2), peerOf(3)]), [2, 3]],
    [
      "a peer receives the new epoch",
      networkOf([2, 1], [peerOf(2, { receives: [1, 2] }), peerOf(3)]),
      [2, 3],
    ],
    ["the old epoch retires", networkOf([2], [2, 3].map((n) => peerOf(n, { receives: [2] }))), [
      2,
      3,
    ]],
    [
      "a peer has restarted with a new boot key",
      networkOf([2], [
        peerOf(2, { receives: [2], bootKey: bootKeyOf(99) }),
        peerOf(3, { receives: [2] }),
      ]),
      [2, 3],
    ],
    [
      "the tag of a retired epoch is used again",
      networkOf([9], [2, 3].map((n) => peerOf(n, { receives: [9] }))),
      [2, 3],
    ],
    [
      "a peer has left",
      networkOf([9], [peerOf(2, { receives: [9] }), peerOf(3, { state: "left" })]),
      [2],
    ],
    ["a peer is removed", networkOf([9], [peerOf(2, { receives: [9] })]), [2]],
    [
      "a peer is added",
      networkOf([9], [peerOf(2, { receives: [9] }), peerOf(4, { receives: [9] })]),
      [2, 4],
    ],
    ["a peer is removed that has not left", networkOf([9], [peerOf(2, { receives: [9] })]), [2]],
    ["this host leaves", retainedOf([9], [peerOf(2)]), []],
    ["this host comes back", networkOf([9], [peerOf(2, { receives: [9] })]), [2]],
    ["the network is deleted", NOTHING, []],
  ];

Deno.test("IPsec round: after every single operation, no packet can leave in the clear", async (t) => {
  const kernel = new KernelModel();
  const host = new SimulatedIpsec((step) => kernel.do(step));
  host.guard = { table: "missing" };
  host.loopback = "1";
  for (const [name, desired, reached] of LIFE) {
    await t.step(name, () => {
      host.areAllDrained = false;
      host.reconcile(desired);
      const sent = OTHERS.filter((other) => kernel.fateOf(other) === "esp");
      assert.deepEqual(sent.map(String), reached.map((number) => `192.0.2.${number}`));
      host.areAllDrained = true;
      kernel.deliver();
      host.reconcile(desired);
      assert.equal(host.reconcile(desired), "", "nothing is left to do");
      assert.equal(kernel.isEmpty, desired === NOTHING);
    });
  }
});
