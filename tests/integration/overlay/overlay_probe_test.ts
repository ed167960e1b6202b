// needs: root netns esp
import assert from "node:assert/strict";
import { probeEncryption } from "../../../src/kernel/ipsec/mod.ts";
import type { FrameSender, Namespace } from "../../../src/kernel/mod.ts";
import { TestHost } from "./overlay_host.ts";
import { overlayTest, run } from "./overlay_lab.ts";

/** Every second flow is lost on its way into the device. */
class LosingHost extends TestHost {
  override openFrameSender(namespace: Namespace): FrameSender {
    const sender = super.openFrameSender(namespace);
    let frames = 0;
    return {
      send: (index, frame) => void (frames++ % 2 === 0 && sender.send(index, frame)),
      close: () => sender.close(),
    };
  }
}

overlayTest(
  "the probe passes this kernel, names one that loses flows, and leaves nothing",
  1,
  async (lab) => {
    const names = await run("ip netns");
    assert.equal(await probeEncryption(lab.testHost(1)), "ok");
    const losing = new LosingHost(`/run/netns/${lab.host(1)}`, `${lab.prefix}-1-`, lab.watcher);
    const release = (await run("uname -r")).trim();
    const refusal = await probeEncryption(losing);
    assert(refusal.includes(`32 of 64 flows came through ESP (Linux ${release})`), refusal);
    assert.equal(await run("ip netns"), names);
  },
);
