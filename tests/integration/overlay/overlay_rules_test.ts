// needs: root netns vxlan rules by-name
import assert from "node:assert/strict";
import type { Transport } from "../../../src/lib/netlink/mod.ts";
import { TestHost } from "./overlay_host.ts";
import { overlayTest, until } from "./overlay_lab.ts";
import { rule, RULES_TESTS, Shop } from "./rules.ts";

for (const [name, test] of Object.entries(RULES_TESTS)) overlayTest(name, 2, test);

/** A host whose kernel has no expression `ct`, until its module is installed: the name in requests is spoiled. */
class HostWithoutConntrack extends TestHost {
  isPoor = true;

  override openNftTransport(...args: Parameters<TestHost["openNftTransport"]>): Transport {
    const transport = super.openNftTransport(...args);
    const sendOffThread = transport.sendOffThread.bind(transport);
    transport.sendOffThread = (bytes) => {
      const name = [7, 0, 1, 0, ...new TextEncoder().encode("ct\0")];
      const at = bytes.findIndex((_, start) =>
        name.every((byte, place) => bytes[start + place] === byte)
      );
      if (this.isPoor && at >= 0) bytes[at + 4] = "x".charCodeAt(0);
      return sendOffThread(bytes);
    };
    return transport;
  }
}

overlayTest(
  "a host that cannot enforce rules lets no workload send, until it can",
  2,
  async (lab) => {
    using shop = await Shop.make(lab);
    const host = new HostWithoutConntrack(
      `/run/netns/${lab.host(1)}`,
      `${lab.prefix}-1-`,
      lab.watcher,
    );
    const reconciler = lab.start(1, host);
    await shop.set("allow");
    const talks = [
      shop.talk("web", "job", 80, { protocol: "udp" }),
      shop.talk("db", "job", 80, { protocol: "udp" }),
    ];
    await shop.talks.expect({ pass: talks });

    // To count is no risk, also on such a host.
    reconciler.setDesired(lab.desired(1, [shop.network("count", [])]));
    assert.match((await reconciler.settled()).problems[0]?.message ?? "", /cannot enforce rules/);
    await shop.talks.expect({ pass: [shop.talk("web", "job", 80)] });

    await lab.addWorkload("late");
    shop.endpoints = [...shop.endpoints, { host: 1, number: 9, workload: "late" }];
    const rules = [rule("web", "job", "80")];
    reconciler.setDesired(lab.desired(1, [{ ...shop.network("deny", rules), unguarded: [1] }]));
    const { problems } = await reconciler.settled();
    assert.match(
      problems[0]?.message ?? "",
      /network shop: the host's kernel cannot enforce rules\..* nf_conntrack_bridge/,
    );
    await shop.talks.expect({ stop: talks });
    assert.doesNotMatch(await lab.in(lab.workload("late"), "ip link"), /eth0/);

    host.isPoor = false;
    await shop.set("deny", rules);
    await shop.talks.expect({ pass: [shop.talk("web", "job", 80)], stop: talks });
  },
);

/** The limit of conntrack is one for the whole machine, so only its reading is changed. */
class HostWithSmallTable extends TestHost {
  maxConnections = "1000000";

  override readSysctls(...args: Parameters<TestHost["readSysctls"]>) {
    const values = new Map(super.readSysctls(...args));
    const name = "net/netfilter/nf_conntrack_max";
    return values.has(name) ? values.set(name, this.maxConnections) : values;
  }
}

overlayTest("a host names a network whose connections fill their table", 2, async (lab) => {
  using shop = await Shop.make(lab);
  const host = new HostWithSmallTable(`/run/netns/${lab.host(1)}`, `${lab.prefix}-1-`, lab.watcher);
  const reconciler = lab.start(1, host);
  const faults = async () =>
    (await reconciler.settled()).faults.map(({ code, subject }) => `${code} ${subject}`).join();
  await shop.set("deny", [rule("web", "job", "80")]);
  await shop.talks.expect({ pass: [shop.talk("web", "job", 80)] });
  assert.equal(await faults(), "");
  host.maxConnections = "1";
  await until("the fault", async () => await faults() === "rules-table-filling shop");
  host.maxConnections = "1000000";
  await until("its end", async () => await faults() === "");
});
