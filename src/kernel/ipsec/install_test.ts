import assert from "node:assert/strict";
import { type Clock, present, SecretBytes, Slicer } from "../../base/mod.ts";
import { bootKeyPair, Journal } from "../../lib/esp/mod.ts";
import { OverrunError, type Transport } from "../../lib/netlink/mod.ts";
import { installSas } from "./install.ts";
import type { KeyRing } from "./key_ring.ts";
import { SaKeys } from "./keys.ts";
import { LiveIpsec } from "./live.ts";
import { planSas } from "./plan_peer.ts";
import { NO_SLOTS, updateSlots } from "./slots/desired_slots.ts";
import { HOST, networkOf, peerOf } from "./testing/ipsec.ts";

const [EEXIST, ESRCH, ENOMEM] = [17, 3, 12];
const [HEADER_BYTES, NLMSG_ERROR, PORT_ID] = [16, 2, 9];

/** A kernel that answers requests as it is told: by an error number, 0 for done, or not at all. */
class ScriptedKernel implements Transport {
  readonly portId = PORT_ID;
  readonly answers: (number | "lost")[] = [];
  readonly #queue: (Uint8Array | "lost")[] = [];

  send(datagram: Uint8Array): void {
    const view = new DataView(datagram.buffer, datagram.byteOffset, datagram.length);
    for (let at = 0; at < datagram.length; at += (view.getUint32(at, true) + 3) & ~3) {
      const answer = present(this.answers.shift(), "An answer");
      this.#queue.push(answer === "lost" ? answer : ack(view.getUint32(at + 8, true), answer));
    }
  }

  sendOffThread(datagram: Uint8Array): Promise<void> {
    return Promise.resolve(this.send(datagram));
  }

  receive(): Uint8Array | null {
    const next = this.#queue.shift() ?? null;
    if (next === "lost") throw new OverrunError();
    return next;
  }

  visit(): boolean {
    throw new TypeError("No table is read here");
  }

  close(): void {}
}

/** `nlmsghdr`, `nlmsgerr` and the header of the request that it is about. */
function ack(sequence: number, errno: number): Uint8Array {
  const bytes = new Uint8Array(HEADER_BYTES + 4 + HEADER_BYTES);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, bytes.length, true);
  view.setUint16(4, NLMSG_ERROR, true);
  view.setUint32(8, sequence, true);
  view.setUint32(12, PORT_ID, true);
  view.setInt32(HEADER_BYTES, -errno, true);
  return bytes;
}

const clock: Clock = { nowMs: () => 0, monotonicMs: () => 0, schedule: () => () => {} };

/** One SA to make, and a kernel that has none. */
function setUp() {
  const kernel = new ScriptedKernel();
  const live = new LiveIpsec(
    { openXfrmTransport: () => kernel, watchOthers: () => () => {} },
    { fd: 0, identity: { device: 0, inode: 0 }, close: () => {} },
    () => {},
  );
  const pair = bootKeyPair(new SecretBytes(new Uint8Array(32).fill(7)));
  const journal = new Journal();
  const ring: KeyRing = {
    pair,
    journal,
    record: (all) => all.forEach((one) => journal.add(one)),
    compact: () => {},
  };
  const keys = new SaKeys(ring);
  keys.refresh();
  const desired = networkOf([1], [peerOf(2)]);
  const host = { ...HOST, bootPublicKey: pair.publicKey };
  const { bySlot: slots } = updateSlots(NO_SLOTS, { ...desired, host }).slots;
  const slot = present(slots.get(1), "The slot");
  const [peer] = slot.peers;
  const plan = () => {
    const [out] = planSas(slot, present(peer, "The peer"), live.picture, keys.state(slot.self));
    return present(out, "The outbound SA");
  };
  const install = async (...answers: (number | "lost")[]) => {
    kernel.answers.push(...answers);
    const context = { live, keys, slots, slicer: new Slicer(clock) };
    const { sa, make } = plan();
    const kind = make === "fill" ? "fill-sa" : "add-sa";
    const failures = await installSas(context, [{ kind, sa }]);
    assert.deepEqual(kernel.answers, [], "all was asked");
    return failures.length;
  };
  return { plan, install, journal };
}

Deno.test("a key that the kernel has refused is tried again, until an answer is lost", async () => {
  const refusedOnce = "refused, then the answer is lost";
  const retried = "refused, tried again at once, and that answer is lost";
  for (const what of [refusedOnce, retried]) {
    const { plan, install, journal } = setUp();
    if (what === refusedOnce) {
      assert.equal(await install(ENOMEM), 1);
      assert.deepEqual([plan().state, plan().make], ["coming", "add"], "its key was not used");
      // The kernel does not have it when it is looked for: it may have been there for a moment.
      assert.equal(await install("lost", ESRCH), 0);
    } else {
      assert.equal(await install(EEXIST, ESRCH, "lost", ESRCH), 0);
    }
    assert.deepEqual([plan().state, plan().make], ["closed", null], what);
    assert.equal(journal.size, 1);
  }
});

Deno.test("a key that is refused twice was not used, and one that was taken is used up", async () => {
  const { plan, install } = setUp();
  assert.equal(await install(EEXIST, ESRCH, ENOMEM), 1);
  assert.equal(plan().state, "coming");
  assert.equal(await install(0), 0);
  assert.equal(plan().state, "usable");
});
