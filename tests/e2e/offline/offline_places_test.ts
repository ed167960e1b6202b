// needs: root vxlan nft by-name
/** A shop without spares is shut down in good order, and opens without its manager. */
import assert from "node:assert/strict";
import { Cluster, STATE_DIR, withHosts } from "../../lab/cluster/cluster.ts";
import { powerCycle } from "../../lab/cluster/power.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { isWell } from "../../lab/sites/doctor.ts";
import { Pinger } from "../../lab/traffic/pinger.ts";
import { answers } from "../host_interface/scene.ts";
import { addNamespace, alone, assertSameAddresses } from "./scene.ts";

const SERVER = `import socket
server = socket.create_server(("", 80))
while True:
    with server.accept()[0] as one: one.sendall(b"stock")`;
/** An address behind the route. */
const PRINTER = "192.168.7.20";

Deno.test("stopped workloads keep their places", (t) =>
  withHosts(3, async (lab, hosts) => {
    const cluster = await Cluster.form(hosts);
    const [cloud, back, front] = [cluster.host(1), cluster.host(2), cluster.host(3)];
    const step = async (name: string, work: () => Promise<void>) =>
      assert(await t.step(name, work), "later steps build on this one");
    const setLine = (state: "up" | "down") =>
      lab.underlay.exec("ip", "link", "set", cloud.lab.port, state);
    const doctor = async (host, ...flags) =>
      (await host.agent("doctor", ...flags)).stdout.replace(/\s+/g, " ");
    const open = async () => [
      await addNamespace(
        back,
        "stock",
        "shop",
        "--name",
        "stock",
        "--ip",
        "10.64.0.80",
        "--publish",
        "8080:80,mode=ingress",
      ),
      await addNamespace(front, "till", "shop", "--name", "till"),
      await addNamespace(front, "scale", "shop", "--name", "scale"),
    ];
    await cloud.must("network", "create", "shop");
    const first = await open();
    await cloud.must("route", "add", "shop", `${PRINTER}/32`, "--via", "stock");
    let stock, till, scale;

    await step("the doctor says beforehand what would be missing", async () => {
      assert.match(await back.must("doctor", "--offline"), /No new workload would start on shop/);
      await front.sh(
        "nft 'table ip wall { chain in { type filter hook input priority 0; udp dport 7443 drop; }; }'",
      );
      const { status, stdout } = await back.agent("doctor", "--offline");
      assert.deepEqual(
        [status, stdout.includes(`No agent responds over UDP at ${front.address}`)],
        [
          5,
          true,
        ],
      );
      await front.sh("nft delete table ip wall");
    });

    await step(
      "with a leader, a kept place does not resolve, and is listed only on request",
      async () => {
        await back.must("netns", "rm", "stock");
        await waitFor(
          "the name to go",
          async () => (await first[1].tries("getent hosts stock")).status !== 0,
        );
        for (const name of ["till", "scale"]) await front.must("netns", "rm", name);
        assert.doesNotMatch(await cloud.must("endpoint", "ls"), /shop/);
        assert.match(await cloud.must("endpoint", "ls", "--kept"), /stock .*10\.64\.0\.80 .*kept/);
        await waitFor(
          "the network to leave the kernel",
          async () => !(await back.sh("ip netns")).includes("agent-shop"),
        );
      },
    );

    await step(
      "offline and on a full disk, addresses, names, routes and ingress ports come back",
      async () => {
        for (const host of [back, front]) {
          await host.killAgent("TERM");
          await powerCycle(lab, host);
        }
        await setLine("down");
        await back.sh(
          `cd ${STATE_DIR} && mount -o remount,size=8m . && ! head -c 9M /dev/zero >ballast`,
        );
        for (const host of [back, front]) host.startAgent();
        await alone(back, front);
        [stock, till, scale] = await open();
        assertSameAddresses([stock, till, scale], first);
        await stock.sh(`ip address add ${PRINTER}/32 dev lo`);
        stock.spawn(`/usr/bin/python3 -c '${SERVER}'`);
        await answers(till, "stock", 80, "stock");
        await answers(till, PRINTER, 80, "stock");
        await answers(front, back.address, 8080, "stock");
        await answers(back, front.address, 8080, "stock");
      },
    );

    await step("an agent that restarts on the full disk knows its workload", async () => {
      await back.killAgent();
      back.startAgent();
      await alone(back);
      assert.match(await back.must("attachment", "ls"), /stock/);
      await answers(till, "stock", 80, "stock");
      await back.sh(`rm ${STATE_DIR}/ballast`);
    });

    await step("a place yields to its name, and the doctor warns", async () => {
      assert.match(
        await cloud.must("endpoint", "add", "shop", "--name", "scale"),
        new RegExp(`${scale.ip}\\n`),
      );
      assert((await doctor(cloud)).includes(`host3 may still use ${scale.ip}`));
    });

    await step("the leader's return cuts that workload off, and disturbs no other", async () => {
      const pinger = await Pinger.start(till, stock.ip);
      await setLine("up");
      await waitFor(
        "the fault",
        async () => /scale on host3 is running without its endpoint/.test(await doctor(cloud)),
      );
      assert.doesNotMatch(await scale.sh("ip link"), /eth0/);
      await front.must("netns", "rm", "scale");
      await waitFor(
        "the claims",
        async () => !/shop/.test(await cloud.must("endpoint", "ls", "--kept")),
      );
      await pinger.goesOn();
      assert.deepEqual((await pinger.stop()).lost, []);
      await waitFor("a content doctor", () => isWell(cloud, /free|room|disk/));
    });

    await step("`endpoint rm` ends a place", async () => {
      await front.must("netns", "rm", "till");
      await cloud.must("endpoint", "rm", "till");
      assert.doesNotMatch(await cloud.must("endpoint", "ls", "--kept"), /till/);
    });
  }));
