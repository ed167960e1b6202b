// needs: root vxlan nft
import assert from "node:assert/strict";
import { ReconciledOverlay } from "../../../src/host/dataplane/overlay_adapter.ts";
import type { Namespace } from "../../../src/kernel/mod.ts";
import { createLogger, systemClock } from "../../../src/lib/sys/mod.ts";
import { TestHost } from "./overlay_host.ts";
import { overlayTest, SHOP, until } from "./overlay_lab.ts";

/** As after a boot with `ipv6.disable=1`, it has no settings of IPv6. */
class HostWithoutIpv6 extends TestHost {
  override readSysctls(namespace: Namespace, names: readonly string[]) {
    return super.readSysctls(namespace, names.filter((name) => !name.startsWith("net/ipv6/")));
  }

  override holdPort(port: Parameters<TestHost["holdPort"]>[0]) {
    return port.hostAddress?.includes(":") ? "no-address" : super.holdPort(port);
  }
}

overlayTest("a host without IPv6 goes on with IPv4 when its network gets IPv6", 2, async (lab) => {
  for (const workload of ["web", "cart", "store"]) await lab.addWorkload(workload);
  const overlay = new ReconciledOverlay({
    host: new HostWithoutIpv6(`/run/netns/${lab.host(1)}`, `${lab.prefix}-1-`, lab.watcher),
    keys: lab.ring(1),
    clock: systemClock,
    logger: createLogger({ level: "error", write: () => {} }),
  }, () => {});
  try {
    overlay.setDesired(...lab.inputs(1, [{ ...SHOP, endpoints: SHOP.endpoints.slice(0, 1) }]));
    assert.deepEqual((await overlay.settled()).faults, []);

    const dual = [{ ...SHOP, internal: false, subnet6: "fd00:64::/64" }];
    const more = { subnets6: ["fd00:64::/64"] };
    overlay.setDesired(...lab.inputs(1, dual, more));
    lab.reconciler(2).setDesired(lab.desired(2, dual, more));
    const { faults, attached, lacksIpv6 } = await overlay.settled();
    assert.deepEqual(faults, [{ code: "no-ipv6", subject: null, arguments: { networks: "shop" } }]);
    assert.deepEqual([attached.size, lacksIpv6], [2, true]);
    await until("a new workload to reach a new peer", () => lab.reaches("cart", "10.64.0.4"));
    assert.deepEqual(await overlay.plan(), []);

    const ports = [
      { mode: "host", protocol: "tcp", hostAddress: "::", hostPort: 8080, port: 80 } as const,
    ];
    overlay.setDesired(
      ...lab.inputs(1, [{ ...dual[0], endpoints: [{ ...SHOP.endpoints[0], ports }] }], more),
    );
    assert.match(
      JSON.stringify([...(await overlay.settled()).problems]),
      /IPv6 is unavailable in its kernel/,
    );
  } finally {
    await overlay.close();
  }
});
