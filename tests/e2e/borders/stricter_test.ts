// needs: root vxlan nft bridge-nf
/** What keeps a client out or a workload in, beside the rules for single addresses. */
import assert from "node:assert/strict";
import { addUserChain } from "../../containers/docker_firewall.ts";
import { prints } from "../../containers/docker_scene.ts";
import { startDocker, stopDocker, withRuntimeHosts } from "../../containers/runtimes.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { OUTSIDE6, Scene } from "./scene.ts";

const SERVER = "busybox httpd -f -h /etc";

Deno.test("stricter settings stand", (t) =>
  withRuntimeHosts(3, async (_, hosts) => {
    const scene = await Scene.make(hosts);
    const { host, manager, outside } = scene;
    const works = (where, script) => where.sh(script).then(() => true, () => false);
    const all = (where, scripts) => Promise.all(scripts.map((script) => works(where, script)));
    const becomes = (where, scripts, wanted) =>
      waitFor(`${scripts} to give ${wanted}`, async () => {
        assert.deepEqual(await all(where, scripts), scripts.map(() => wanted));
        return true;
      });
    const run = (name, options) =>
      host.sh(`docker run -d --stop-signal KILL --name ${name} ${options} busybox ${SERVER}`);
    await outside.sh(
      `set -e; ip address add 192.168.9.9/32 dev lo; ip address add 2001:db8:9::9/128 dev lo`,
    );
    await host.sh(`ip -6 route add default via ${OUTSIDE6}`);
    for (const one of [host, outside]) one.start(SERVER.split(" "), { output: "null" });
    await startDocker(host);
    await host.must("docker", "enable");
    await run(
      "app",
      "--network shop -p 9000:80 --add-host host.docker.internal:host-gateway --add-host erp.example.net:203.0.113.30",
    );
    await host.must("netns", "add", "job", "shop", "--name", "job");
    const from = (name, to) =>
      `${
        name === "app" ? "docker exec app" : "ip netns exec job busybox"
      } timeout 2 busybox wget -qO/dev/null http://${to}/hosts`;
    const visit = (source, to) => `curl -fs -m 2 --interface ${source} http://${to}/hosts`;

    await t.step("each rule that a trace offers lets its connection pass", async () => {
      for (
        const [ends, where, script] of [
          ["app host.docker.internal", host, from("app", "host.docker.internal")],
          ["app erp.example.net", host, from("app", "erp.example.net")],
          ["job 203-0-113-31.example.org", host, from("job", "203-0-113-31.example.org")],
          ["job 203.0.113.32", host, from("job", "203.0.113.32")],
          ["203.0.113.33 app", outside, visit("203.0.113.33", `${host.address}:9000`)],
          ["127.0.0.1 app"],
          [`${OUTSIDE6} app`],
        ]
      ) {
        const trace = async () =>
          JSON.parse((await manager.agent("trace", ...ends.split(" "), "80", "--json")).stdout);
        const { cause, remedy, summary } = await trace();
        assert.equal(cause, "rule", summary);
        assert.equal(remedy.command.startsWith("agent rule add"), script !== undefined, summary);
        if (script === undefined) continue;
        await scene.change(remedy.command.replace("agent ", ""));
        await where.sh(script);
        assert.notEqual((await trace()).cause, "rule");
      }
    });

    await t.step("outside:public has the internet and its names, and no LAN", async () => {
      await scene.change("rule add shop --from any --to outside:public --port 80");
      const both = (...targets) => targets.flatMap((to) => [from("app", to), from("job", to)]);
      await becomes(host, [
        ...both("203.0.113.10", "203-0-113-11.example.org"),
        from("job", "[2001:db8:9::9]"),
      ], true);
      const lan = [
        ...both("192.168.9.9", "192-168-9-9.example.org", outside.address),
        from("app", host.address),
        from("job", `[${OUTSIDE6}]`),
      ];
      const capture = await scene.capture();
      assert.deepEqual(await all(host, lan), lan.map(() => false));
      assert.deepEqual(await scene.arrived(capture, "tcp[tcpflags] == tcp-syn and port 80"), []);
      await scene.prints(
        "rule ls shop",
        new RegExp(`--from app --to outside:${outside.address}/32 --port 80`),
      );
      await host.sh("ip address add 203.0.113.9/29 dev eth0");
      await becomes(host, both("203.0.113.10"), false);
      await host.sh("ip address delete 203.0.113.9/29 dev eth0");
      await scene.change("rule add shop --from any --to outside:any");
      await becomes(host, lan, true);
    });

    await t.step("a container keeps a lower MTU, and IPv6 off", async () => {
      await run(
        "old",
        "--network shop --cap-add NET_ADMIN --sysctl net.ipv6.conf.all.disable_ipv6=1",
      );
      await host.sh("docker exec old ip link set eth0 mtu 1300");
      for (const mtu of [1380, 1400]) {
        await scene.change(`network update shop --mtu ${mtu}`);
        await prints(host, "docker exec app cat /sys/class/net/eth0/mtu", `${mtu}`);
      }
      await prints(host, "ip netns exec job dig +short old aaaa old a | cut -d. -f1", "10");
      assert.equal(
        await host.sh("docker exec old cat /sys/class/net/eth0/mtu /proc/net/if_inet6"),
        "1300\n",
      );
    });

    await run("web", "--network blog --restart always -p 8081:80");
    await scene.change("service add blog web --port 80 --publish 8080:80");
    const visits = (source) =>
      [`${host.address}:8080`, `${host.address}:8081`, `${manager.address}:8080`].map((to) =>
        visit(source, to)
      );
    await becomes(outside, visits("203.0.113.66"), true);

    await t.step(
      "a ban holds at every port and host, also while the agent restarts, and for no other client",
      async () => {
        const since = async () =>
          (await manager.socket.get("/v1/networks/shop/rules/counts")).countedSince.map((one) =>
            Date.parse(one.since)
          );
        await scene.change("rule ban blog 203.0.113.66 203.0.113.128/25");
        const banned = [...visits("203.0.113.66"), ...visits("203.0.113.200")];
        await becomes(outside, banned, false);
        await host.sh("nft list table inet agent_border | unshare -n nft -f -");
        const stoppedAtMs = Date.now();
        await host.killAgent("TERM");
        assert.deepEqual(
          (await Promise.all([all(outside, banned), host.restartAgent()]))[0],
          banned.map(() => false),
        );
        await becomes(outside, visits("203.0.113.67"), true);
        assert.deepEqual((await since()).map((ms) => ms < stoppedAtMs), [true]);
        await scene.prints("trace 203.0.113.66 web 80", /agent rule unban blog 203.0.113.66\/32/);
        await scene.change("rule unban blog 203.0.113.66 203.0.113.128/25");
        await becomes(outside, banned, true);
      },
    );

    await t.step(
      "a ban in DOCKER-USER holds at a service's port, also after a restart of dockerd",
      async () => {
        await addUserChain(host);
        await host.sh(
          "iptables -P FORWARD DROP; iptables -I DOCKER-USER -s 203.0.113.66 -p tcp -j REJECT",
        );
        for (const restarts of [false, true]) {
          if (restarts) await stopDocker(host, "TERM").then(() => startDocker(host));
          await becomes(outside, visits("203.0.113.67"), true);
          assert.deepEqual(await all(outside, visits("203.0.113.66").slice(0, 2)), [false, false]);
        }
      },
    );

    await t.step(
      "a DOCKER-USER that blocks all published ports draws a warning, although egress passes",
      async () => {
        await host.sh("iptables -I DOCKER-USER -o agent0 -p tcp --syn -j REJECT");
        await host.killAgent("TERM");
        await host.restartAgent();
        await waitFor("the warning", async () => {
          await host.sh(from("job", "203.0.113.32"));
          assert(!await works(outside, visits("203.0.113.67")[0]));
          return /chain DOCKER-USER/.test(JSON.stringify(await host.socket.get("/v1/self")));
        });
      },
    );
  }));
