// needs: root netns vxlan nft
import assert from "node:assert/strict";
import { Slicer } from "../../../src/base/mod.ts";
import { buildDesired } from "../../../src/kernel/mod.ts";
import { TrackingPart } from "../../../src/kernel/parts/tracking_part.ts";
import { systemClock } from "../../../src/lib/sys/mod.ts";
import { LackingHost } from "./lacking_host.ts";
import { overlayTest, until } from "./overlay_lab.ts";

const SHOP = {
  name: "shop",
  endpoints: [{ host: 1, number: 2, workload: "web" }, { host: 2, number: 4, workload: "store" }],
};

/** The desired state of the first host, with other addresses of hosts. */
function readdressed(lab, network, replace) {
  const [projection, endpoints] = lab.inputs(1, [network]);
  return buildDesired(JSON.parse(replace(JSON.stringify(projection))), endpoints);
}

overlayTest(
  "a kernel that cannot check an IPv6 source has its networks, and a fault",
  2,
  async (lab) => {
    await lab.addWorkload("web");
    await lab.in(lab.host(1), "ip address add 2001:db8::1/64 dev under0 nodad");
    const host = new LackingHost(`/run/netns/${lab.host(1)}`, `${lab.prefix}-1-`, lab.watcher);
    host.lacks = "fib";
    const reconciler = lab.start(1, host);
    const faultsWith = async (desired) => {
      reconciler.setDesired(desired);
      const { problems, faults, attached } = await reconciler.settled();
      assert.deepEqual([problems, attached.length], [[], 1]);
      return faults.map(({ code }) => code);
    };
    const byIpv6 = (network) =>
      readdressed(lab, network, (text) => text.replaceAll("192.0.2.", "2001:db8::"));
    const ruleset = () => lab.in(lab.host(1), "nft list ruleset");

    assert.deepEqual(await faultsWith(lab.desired(1, [SHOP])), [], "over IPv4");
    const alone = { ...SHOP, endpoints: SHOP.endpoints.slice(0, 1) };
    assert.deepEqual(await faultsWith(byIpv6(alone)), [], "without a peer");
    assert.deepEqual(await faultsWith(byIpv6(SHOP)), ["source-unchecked"]);
    assert.match(await ruleset(), /@members/);
    assert.doesNotMatch(await ruleset(), /fib saddr/);

    host.lacks = null;
    await reconciler.plan();
    assert.deepEqual(await faultsWith(byIpv6(SHOP)), []);
    assert.match(await ruleset(), /fib saddr/);
  },
);

overlayTest(
  "packets for an address that is lost between two polls start no tracking",
  2,
  async (lab) => {
    for (const workload of ["web", "store"]) await lab.addWorkload(workload);
    await lab.apply([1, 2], [SHOP]);
    await until("the network works", () => lab.reaches("store", "10.64.0.2"));
    await lab.reconciler(1).close();
    const host = lab.testHost(1);
    const namespace = host.openHostNamespace();
    const part = new TrackingPart({
      host,
      namespace,
      slicer: new Slicer(systemClock),
      support: { lacks: () => false },
      onNews: () => {},
    });
    const tracksAfterPoll = async (desired) => {
      part.poll(desired);
      return (await part.table.plan({ desired })).length > 0;
    };
    const [before, after] = [
      lab.desired(1, [SHOP]),
      readdressed(lab, SHOP, (text) => text.replaceAll('192.0.2.1"', '192.0.2.9"')),
    ];
    const sendTo = async (address) => {
      const sandbox = lab.sandbox(2, "shop");
      const entry = (await lab.in(sandbox, "bridge fdb show")).match(/^(\S+ dev \S+) dst 192/m)[1];
      await lab.in(sandbox, `bridge fdb replace ${entry} dst ${address} self`);
      assert.ok(!await lab.reaches("store", "10.64.0.2"));
    };
    try {
      await part.look();
      assert.ok(!await tracksAfterPoll(before));

      await lab.in(lab.host(1), "ip address flush dev under0");
      await lab.in(lab.host(1), "ip address add 192.0.2.9/24 dev under0");
      await sendTo("192.0.2.1");
      assert.ok(
        !await tracksAfterPoll(after),
        "the host has its new address, and packets were lost",
      );

      await lab.in(lab.host(1), "nft add table inet wall");
      await lab.in(
        lab.host(1),
        "nft 'add chain inet wall input { type filter hook input priority 0; policy drop; }'",
      );
      await sendTo("192.0.2.9");
      assert.ok(await tracksAfterPoll(after), "a firewall drops them");
    } finally {
      part.table.close();
      namespace.close();
    }
  },
);
