import assert from "node:assert/strict";
import { attempt, id, overlayTest, run, SHOP, startShop, until } from "./overlay_lab.ts";

/** Manual changes to a running network on host 1. Each is repaired automatically. */
const DAMAGES: readonly (readonly [name: string, script: string])[] = [
  ["VXLAN device down", "ip -n $BOX link set vxlan0 down"],
  ["VXLAN device down and up", "ip -n $BOX link set vxlan0 down; ip -n $BOX link set vxlan0 up"],
  ["VXLAN device deleted", "ip -n $BOX link delete vxlan0"],
  ["bridge down", "ip -n $BOX link set bridge0 down"],
  ["bridge deleted", "ip -n $BOX link delete bridge0"],
  ["bridge with STP", "ip -n $BOX link set bridge0 type bridge stp_state 1"],
  ["bridge entry of a remote", "bridge -n $BOX fdb delete 02:00:0a:40:00:04 dev vxlan0 master"],
  ["VXLAN entry", "bridge -n $BOX fdb delete 02:00:0a:40:00:04 dev vxlan0 self"],
  [
    "VXLAN entry to a wrong VTEP",
    "bridge -n $BOX fdb replace 02:00:0a:40:00:04 dev vxlan0 self dst 192.0.2.99",
  ],
  [
    "flooding by a default entry",
    "bridge -n $BOX fdb append 00:00:00:00:00:00 dev vxlan0 self dst 192.0.2.99",
  ],
  ["neighbour", "ip -n $BOX neigh delete 10.64.0.4 dev vxlan0"],
  [
    "neighbour with a wrong address",
    "ip -n $BOX neigh replace 10.64.0.4 lladdr 02:00:00:00:00:99 dev vxlan0",
  ],
  // It fails if neighbours come back while it flushes.
  ["all neighbours", "ip -n $BOX neigh flush dev vxlan0 nud permanent || true"],
  ["bridge entry of a local", "bridge -n $BOX fdb delete 02:00:0a:40:00:02 dev $PORT master"],
  [
    "bridge entry at a wrong port",
    "bridge -n $BOX fdb replace 02:00:0a:40:00:02 dev vxlan0 master static",
  ],
  ["port out of its bridge", "ip -n $BOX link set $PORT nomaster"],
  ["VXLAN device out of its bridge", "ip -n $BOX link set vxlan0 nomaster"],
  ["port learning", "bridge -n $BOX link set dev $PORT learning on flood on"],
  ["port deleted", "ip -n $BOX link delete $PORT"],
  ["port down", "ip -n $BOX link set $PORT down"],
  ["MTU of the port", "ip -n $BOX link set $PORT mtu 1300"],
  ["MTU of the VXLAN device", "ip -n $BOX link set vxlan0 mtu 1300"],
  ["alias of the port", "ip -n $BOX link set $PORT alias stranger"],
  ["group of the bridge", "ip -n $BOX link set bridge0 group default"],
  ["workload's interface down", "ip -n $WEB link set eth0 down"],
  ["workload's MTU", "ip -n $WEB link set eth0 mtu 1500"],
  ["workload's MAC address", "ip -n $WEB link set eth0 address 02:00:00:00:00:99"],
  ["workload's address", "ip -n $WEB address flush dev eth0"],
  ["workload's interface deleted", "ip -n $WEB link delete eth0"],
  ["sandbox's name", "ip netns delete $BOX"],
];

/** Maximum time of a repair. Without a notification of the kernel it would be up to 30 seconds. */
const REPAIR_MS = 5_000;

overlayTest("manual changes are repaired within seconds", 2, async (lab) => {
  await startShop(lab);
  const port = `ep${id("shop 2").slice(0, 13)}`;
  const names = `BOX=${lab.sandbox(1, "shop")} PORT=${port} WEB=${lab.workload("web")}`;
  const pictureOf = `
    ip -n $BOX -d -o link | sed -E 's/^[0-9]+: //; s/@[^ :]*//; s/link.ether [^ ]*//;
      s/link-netnsid [0-9]+//; s/link-netns [^ ]*//; s/(designated|bridge)_[a-z]+ [^ ]*//g;
      s/[a-z_]*timer +[0-9.]+//g; s/port_(id|no) [^ ]*//g; s/state [A-Z]+//g;
      s/(LOWER_UP|M-DOWN|NO-CARRIER)//g' | sort
    bridge -n $BOX fdb | grep -v 'self permanent$\\|master [^ ]* permanent' | sort
    ip -n $BOX neigh
    ip -n $WEB -o link show eth0 | sed -E 's/^[0-9]+: //; s/@.*> /> /; s/link-netns.*//'
    ip -n $WEB -br address show eth0 scope global | sed 's/@[^ ]*//'`;
  const picture = () => run(`${names}; ${pictureOf}`);
  const before = await picture();
  let slowest = 0;
  for (const [name, script] of DAMAGES) {
    await run(`${names}; ${script}`);
    const startedMs = performance.now();
    await until(`${name} is repaired`, async () => {
      const now = await attempt(`${names}; ${pictureOf}`);
      return now.success && now.output === before;
    });
    // Two or three of the checks above are part of it. Each starts a dozen processes.
    const elapsedMs = performance.now() - startedMs;
    slowest = Math.max(slowest, elapsedMs);
    assert.ok(elapsedMs < REPAIR_MS, `${name} took ${elapsedMs} ms`);
    assert.ok(await lab.reaches("web", "10.64.0.4"), name);
    assert.ok(await lab.reaches("cart", "10.64.0.2"), name);
  }
  console.log(`the slowest repair was seen after ${Math.round(slowest)} ms`);
  assert.deepEqual(await lab.reconciler(1).plan(), []);
  assert.ok(lab.reconciler(1).stats.repairs >= DAMAGES.length);
});

overlayTest("a foreign namespace with our name stays, and is reported", 1, async (lab) => {
  const box = lab.sandbox(1, "shop");
  await run(`ip netns add ${box}; ip -n ${box} link add bridge9 type bridge`);
  const before = await run(`ip -n ${box} -o link`);
  await lab.addWorkload("web");
  const reconciler = lab.reconciler(1);
  reconciler.setDesired(lab.desired(1, [SHOP]));
  const { problems, attached } = await reconciler.settled();
  assert.deepEqual(attached, []);
  assert.equal(problems.length, 1);
  assert.match(problems[0]?.message ?? "", /network shop.*exists but does not belong to the agent/);
  assert.deepEqual(await reconciler.removeAll(), []);
  assert.equal(await run(`ip -n ${box} -o link`), before);
});

overlayTest("a foreign namespace that replaces a running sandbox stays", 1, async (lab) => {
  for (const workload of ["web", "cart"]) await lab.addWorkload(workload);
  await lab.apply([1], [SHOP]);
  const box = lab.sandbox(1, "shop");
  await run(`ip netns delete ${box}; ip netns add ${box}; ip -n ${box} link set lo alias theirs`);
  await until("it is reported", () => {
    return Promise.resolve(lab.reconciler(1).result.problems.length === 1);
  });
  assert.match(lab.reconciler(1).result.problems[0]?.message ?? "", /does not belong to the agent/);
  assert.deepEqual(lab.reconciler(1).result.attached, []);
  assert.match(await run(`ip -n ${box} link show lo`), /alias theirs/);
  // The whole sandbox is removed, so its workloads do not keep half a network.
  assert.doesNotMatch(await lab.in(lab.workload("web"), "ip link"), /eth0/);
  await run(`ip netns delete ${box}`);
  await until("all is back", () => Promise.resolve(lab.reconciler(1).result.attached.length === 2));
  await lab.reconciler(1).settled();
  assert.ok(await lab.reaches("web", "10.64.0.3"));
});

overlayTest(
  "a sandbox that was deleted while no agent ran is made again",
  1,
  async (lab) => {
    for (const workload of ["web", "cart"]) await lab.addWorkload(workload);
    await lab.apply([1], [SHOP]);
    await lab.reconciler(1).close();
    // The kernel keeps the VNI in use for some time.
    await run(`ip netns delete ${lab.sandbox(1, "shop")}`);
    lab.start(1);
    await lab.apply([1], [SHOP]);
    assert.ok(await lab.reaches("web", "10.64.0.3"));
  },
);

overlayTest("a UDP port in use is reported with the process that uses it", 1, async (lab) => {
  await lab.addWorkload("web");
  const holder = new Deno.Command("ip", {
    args: [
      ...["netns", "exec", lab.host(1), Deno.execPath(), "eval", "--unstable-net"],
      `Deno.listenDatagram({ transport: "udp", hostname: "0.0.0.0", port: 19999 });
      await new Promise(() => setInterval(() => {}, 1000));`,
    ],
    stdin: "null",
    stdout: "null",
    stderr: "null",
  }).spawn();
  const reconciler = lab.reconciler(1);
  try {
    await until(
      "the port is held",
      async () => /:4E1F /.test(await lab.in(lab.host(1), "cat /proc/net/udp")),
    );
    reconciler.setDesired(lab.desired(1, [SHOP]));
    const { problems, attached } = await reconciler.settled();
    assert.deepEqual(attached, []);
    const expected = new RegExp(
      `EADDRINUSE.*UDP port 19999 is in use by process ${holder.pid} \\(deno`,
    );
    assert.match(problems[0]?.message ?? "", expected);
  } finally {
    holder.kill("SIGKILL");
    await holder.status;
  }
  // The agent tries again by itself.
  await until("the network is up", async () => {
    await reconciler.settled();
    return reconciler.result.problems.length === 0 && reconciler.result.attached.length === 1;
  });
});

overlayTest("a foreign VXLAN device with our VNI and port is reported", 1, async (lab) => {
  await lab.addWorkload("web");
  await run(
    `ip -n ${lab.host(1)} link add theirs type vxlan id 4096 dstport 19999 local 192.0.2.1 noudpcsum
    ip -n ${lab.host(1)} link set theirs up`,
  );
  const reconciler = lab.reconciler(1);
  reconciler.setDesired(lab.desired(1, [SHOP]));
  const { problems } = await reconciler.settled();
  assert.match(
    problems[0]?.message ?? "",
    /VNI 4096 on UDP port 19999 is in use by the device theirs/,
  );
  await run(`ip -n ${lab.host(1)} link show theirs`);
});
