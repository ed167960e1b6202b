// needs: root netns
import assert from "node:assert/strict";
import { Connection, createLink, deleteLink, getLink, setLink } from "../../src/lib/netlink/mod.ts";
import {
  createNamedNamespace,
  deleteNamedNamespace,
  type FrameChannel,
  openNetlinkSocket,
  SyscallError,
  Watcher,
} from "../../src/lib/sys/mod.ts";
import { waitFor } from "../lab/cluster/wait.ts";

const [NEAR, FAR, BRIDGE] = [10, 11, 12];
const ETHER_TYPE = 0x88b5;
const IFF_RUNNING = 0x40;

/** A frame to an address that no interface has. A bridge does not forward it. */
function frameOf(text: string, etherType = ETHER_TYPE): Uint8Array<ArrayBuffer> {
  const frame = new Uint8Array(64);
  frame.set([6, 0x41, 0x47, 0x50, 0, 2, 6, 0x41, 0x47, 0x50, 0, 1]);
  new DataView(frame.buffer).setUint16(12, etherType);
  frame.set(new TextEncoder().encode(text), 14);
  return frame;
}

Deno.test(
  "frames of one type are received before the bridge, and no others",
  { sanitizeOps: true, sanitizeResources: true },
  async () => {
    const name = `frames-test-${Deno.pid}`;
    using namespace = createNamedNamespace(name, () => {});
    const connection = new Connection(openNetlinkSocket({ family: "route", namespace }));
    await using watcher = new Watcher();
    try {
      connection.request(createLink({
        name: "near0",
        index: NEAR,
        kind: { kind: "veth", peer: { name: "far0", index: FAR } },
      }));
      connection.request(createLink({ name: "bridge0", index: BRIDGE, kind: { kind: "bridge" } }));
      for (const index of [NEAR, FAR, BRIDGE]) connection.request(setLink(index, { up: true }));
      connection.request(setLink(FAR, { master: BRIDGE }));
      // The kernel drops frames until it has noticed, in its own time, that both ends of the veth are up.
      await waitFor(
        "the veth to carry frames",
        () =>
          [NEAR, FAR].every((index) => (connection.get(getLink(index)).flags & IFF_RUNNING) !== 0),
      );
      const received: string[] = [];
      const open = (interfaceIndex: number, place: string): FrameChannel =>
        watcher.openFrames({ namespace, interfaceIndex, etherType: ETHER_TYPE }, {
          onFrame: (frame) => {
            const text = new TextDecoder().decode(frame.subarray(14)).replaceAll("\0", "");
            received.push(`${place}: ${text}`);
          },
          onLost: () => void received.push(`${place} is lost`),
        });
      const until = (count: number) => waitFor(`${count} frames`, () => received.length >= count);
      const near = open(NEAR, "near");
      const far = open(FAR, "far");
      near.send(frameOf("a different type", 0x88b6));
      near.send(frameOf("one"));
      near.send(frameOf("a different type", 0x0800));
      near.send(frameOf("two"));
      await until(2);
      // A frame from the bridge's port is received at the other end, and not at the sender.
      far.send(frameOf("three"));
      await until(3);
      assert.deepEqual(received, ["far: one", "far: two", "near: three"]);
      near.close();
      near.close();
      assert.throws(() => near.send(frameOf("closed")), TypeError);
      connection.request(deleteLink(NEAR));
      await until(4);
      assert.equal(received[3], "far is lost");
      assert.throws(() => open(NEAR, "gone"), SyscallError);
    } finally {
      connection.close();
      deleteNamedNamespace(name);
    }
  },
);
