// needs: root netns esp
import assert from "node:assert/strict";
import { IpAddress } from "../../src/base/mod.ts";
import { LiveIpsec } from "../../src/kernel/ipsec/live.ts";
import { peerKey } from "../../src/kernel/ipsec/picture.ts";
import { xfrmRequest } from "../../src/kernel/ipsec/requests.ts";
import { Connection } from "../../src/lib/netlink/mod.ts";
import { Watcher } from "../../src/lib/sys/mod.ts";
import { TestHost } from "./overlay/overlay_host.ts";
import { run } from "./overlay/overlay_lab.ts";

const NAME = "picture";
/** How long to wait for the notification. The kernel sends it at once, but the code under test may not listen. */
const PATIENCE_MS = 2_000;
const POLICY = {
  slot: 3,
  port: 20_003,
  direction: "in",
  source: IpAddress.parse("192.0.2.2"),
  destination: IpAddress.parse("192.0.2.1"),
  spi: null,
} as const;
/** A policy with the same direction and selector that is not ours. */
const FOREIGN = "xfrm policy update dir in src 192.0.2.2/32 dst 192.0.2.1/32 proto udp " +
  "sport 20003 dport 20003 priority 7";

Deno.test(
  "a policy that is replaced while the tables are read is not taken for ours",
  { sanitizeOps: true, sanitizeResources: true },
  async () => {
    await run(`ip netns add ${NAME}`);
    await using watcher = new Watcher();
    const host = new TestHost(`/run/netns/${NAME}`, `${NAME}-`, watcher);
    const namespace = host.openHostNamespace();
    try {
      const connection = new Connection(host.openXfrmTransport(namespace));
      connection.request(xfrmRequest({ kind: "set-policy", policy: POLICY }));
      connection.close();
      let notify = () => {};
      const live = new LiveIpsec(host, namespace, () => notify());
      const found = () => live.picture.policies(POLICY.port).get(peerKey(POLICY));
      let isReplaced = false;
      await live.look(async () => {
        if (isReplaced) return;
        isReplaced = true;
        // The dump still returns the table as it was at its beginning.
        let patience: ReturnType<typeof setTimeout> | undefined;
        const notified = new Promise<void>((resolve) => {
          notify = resolve;
          patience = setTimeout(resolve, PATIENCE_MS);
        });
        await run(`ip -n ${NAME} ${FOREIGN}`);
        await notified;
        clearTimeout(patience);
      });
      assert(isReplaced);
      await live.look(() => Promise.resolve());
      assert.deepEqual([found()?.slot, found()?.right], [null, false]);
      live.close();
    } finally {
      namespace.close();
      await run(`ip netns delete ${NAME}`);
    }
  },
);
