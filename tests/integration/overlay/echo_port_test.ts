// needs: root vxlan nft
import assert from "node:assert/strict";
import { parseMac } from "../../../src/base/mod.ts";
import { type EchoFrame, EchoPort } from "../../../src/kernel/mod.ts";
import { overlayTest, until } from "./overlay_lab.ts";

overlayTest(
  "a peer's kernel returns echoes, and only packets of workloads count as use",
  2,
  async (lab) => {
    const endpoints = [1, 2].map((host) => ({ host, number: 1 + host, workload: `web${host}` }));
    for (const { host, workload } of endpoints) {
      await lab.addWorkload(workload);
      const desired = lab.desired(host, [{ name: "shop", endpoints }]);
      lab.reconciler(host).setDesired({
        ...desired,
        networks: [{ ...desired.networks[0], answersEchoes: true }],
      });
      assert.deepEqual((await lab.reconciler(host).settled()).faults, []);
    }
    await lab.reconciler(2).close();
    const [own, peer] = [1, 2].map((host) =>
      lab.desired(host, [{ name: "shop", endpoints }]).endpoints[0]
    );
    const heard: EchoFrame[] = [];
    const port = new EchoPort(lab.testHost(1), "shop", (frame) => heard.push(frame));
    try {
      port.keep(new Set(["near"]));
      const body = Uint8Array.of(...parseMac(peer.mac), ...new Uint8Array(20).fill(7));
      await until("an idle peer in spite of echoes", () => {
        port.send("near", { kind: "request", to: peer.mac, from: own.mac, body });
        return heard.length > 0 && port.idleMs(peer.mac) >= 1_000;
      });
      assert.deepEqual(heard[0], { kind: "reply", to: own.mac, from: own.mac, body });
      await until(
        "a used peer",
        async () => await lab.reaches("web1", peer.ip) && port.idleMs(peer.mac) < 1_000,
      );
    } finally {
      port.close();
    }
  },
);
