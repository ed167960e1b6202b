// needs: root vxlan nft
import assert from "node:assert/strict";
import { buildDesired } from "../../../src/kernel/mod.ts";
import { overlayTest, SHOP } from "./overlay_lab.ts";

const OLD = { mtuBytes: 1450 };
const BETWEEN = { mtuBytes: 1416, acceptedMtuBytes: 1450 };
const NEW = { mtuBytes: 1416 };

const NETWORK = {
  ...SHOP,
  subnet6: "fd00:1::/64",
  endpoints: [...SHOP.endpoints, {
    host: 1,
    number: 200,
    target: { kind: "host", openPorts: [] },
    interfaceName: "ag-shop",
  }],
  routes: [{ prefix: "192.168.7.0/24", via: 4 }],
};
const MORE = {
  addedSubnets: ["10.64.9.0/24"],
  services: [{ name: "web", ip: "10.64.0.254", ports: [{ protocol: "tcp", port: 80 }] }],
};

overlayTest(
  "hosts that are one phase apart in a change of the MTU lose no large packet",
  2,
  async (lab) => {
    for (const workload of ["web", "cart", "store"]) await lab.addWorkload(workload);
    const [web, cart, store] = ["web", "cart", "store"].map((name) => lab.workload(name));
    const enter = async (host, phase) => {
      const [projection, endpoints] = lab.inputs(host, [NETWORK]);
      const networks = [{ ...projection.networks[0], ...MORE, ...phase }];
      const reconciler = lab.reconciler(host);
      reconciler.setDesired(buildDesired({ ...projection, networks }, endpoints));
      assert.deepEqual((await reconciler.settled()).problems, []);
      assert.deepEqual(await reconciler.plan(), []);
    };
    const limitedRoutes = async (namespace) =>
      (await lab.in(namespace, "ip route show table all")).match(/^\S+(?= .* mtu )/gm) ?? [];
    for (const host of [1, 2]) await enter(host, OLD);
    await lab.in(store, "ip address add 192.168.7.1/32 dev eth0");
    await lab.in(cart, "ip link set eth0 mtu 1300");
    const [ip6] = (await lab.in(store, "ip -6 address")).match(/fd00:[^/]+/);
    const balancer = `${lab.prefix}-1-agent_lb_shop`;

    // The first attempt is cancelled.
    for (
      const [host, phase] of [[1, BETWEEN], [1, OLD], [2, BETWEEN], [1, BETWEEN], [2, NEW], [
        1,
        NEW,
      ]]
    ) {
      await enter(host, phase);
      for (const from of [web, lab.host(1)]) {
        for (const to of ["10.64.0.4", ip6, "192.168.7.1"]) {
          await lab.in(
            from,
            `ping -c 1 -W 10 -s 3000 ${to}`,
          );
        }
      }
      if (host === 2) continue;
      for (const namespace of [web, lab.host(1), balancer]) {
        const limited = await limitedRoutes(namespace);
        if (phase === BETWEEN) assert(limited.includes("10.64.9.0/24"), namespace);
        else assert.deepEqual(limited, []);
      }
      assert.deepEqual(
        await limitedRoutes(cart),
        [],
        "a workload keeps the lower MTU that it chose",
      );
    }
    assert.match(await lab.in(web, "ip link show eth0"), /mtu 1416/);
  },
);
