// needs: root vxlan nft by-name
import assert from "node:assert/strict";
import type { Workload } from "../../lab/cluster/cluster.ts";
import { ask, echo, hold, serve } from "../../lab/cluster/greetings.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { greeter } from "../../lab/greeter.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import {
  addIpv6,
  BEYOND,
  carriesLarge,
  ip6In,
  ip6Of,
  isSettled,
  leadsIn,
  withScene,
} from "./gateway_scene.ts";

/** Asserts that the first packet of a connection gets a reset, so that a program goes on to IPv4 at once. */
async function assertReset(from: Workload, address: string, port = 80): Promise<void> {
  const { stderr } = await from.tries(greeter("ask", "tcp", address, port).join(" "));
  assert.match(stderr, /ECONNREFUSED/);
}

Deno.test(
  "the gateway's guards hold for IPv6",
  { sanitizeOps: true, sanitizeResources: true },
  (t) =>
    withScene(async ({ entry, host, outside }) => {
      await entry.must("network", "create", "shop", "--ipv6");
      await entry.must("network", "create", "blog", "--ipv6");
      await entry.must("network", "create", "bank", "--ipv6", "--internal");
      await entry.must("network", "create", "legacy");
      const web = await host.addWorkload("web", ["shop"], {
        publish: [{ hostAddress: "::", hostPort: 7000, port: 7 }],
      });
      const blog = await host.addWorkload("blog", ["blog"]);
      const vault = await host.addWorkload("vault", ["bank"], {
        publish: (["tcp", "udp"] as const).flatMap((protocol) => [
          { protocol, hostPort: 8443, port: 80 },
          { protocol, hostAddress: ip6Of(host), hostPort: 8443, port: 80 },
        ]),
      });
      const old = await host.addWorkload("old", ["legacy"], {
        publish: [{ hostPort: 8000, port: 80 }, { hostAddress: "::", hostPort: 8000, port: 80 }],
      });
      await Promise.all([
        serve(blog, "::"),
        serve(vault, "::"),
        serve(host, "::"),
        serve(old),
        echo(web, "::"),
      ]);
      const [ofWeb, ofBlog] = [await ip6In(web), await ip6In(blog)];
      const passes = () =>
        waitFor("all ways", async () =>
          await ask(web, BEYOND) === `${outside.name} sees ${ip6Of(host)}` &&
          await ask(outside, ip6Of(host), 8443) === `vault sees ${ip6Of(outside)}` &&
          await ask(outside, ip6Of(host), 8000) === "old sees 169.254.71.1");

      await t.step("a port of one host serves each family that was asked for", async () => {
        await passes();
        assert.equal(await ask(outside, host.address, 8443), `vault sees ${outside.address}`);
        assert.equal(await ask(outside, host.address, 8000), `old sees ${outside.address}`);
        assert.equal(await ask(outside, ip6Of(host), 8443, "udp"), `vault sees ${ip6Of(outside)}`);
        assert.equal(await ask(host, ip6Of(host), 8443), `vault sees ${ip6Of(host)}`);
        assert.equal(await ask(web, ip6Of(host), 8443), `vault sees ${ip6Of(host)}`);
        const { stderr } = await host.lab.output(greeter("ask", "tcp", "::1", 8000));
        assert.match(stderr, /ECONNREFUSED/, "a client of localhost goes on to 127.0.0.1");
      });

      await t.step(
        "nothing passes for other networks, the host, VXLAN ports, or with a foreign source",
        async () => {
          const beyond = await Capture.start({ host: host.lab, device: "agent0", filter: "ip6" });
          const atBlog = await Capture.start({
            host: host.lab,
            netns: "blog",
            device: "gw0",
            filter: "ip6",
          });
          const send = (address: string, port: number) =>
            `bash -c 'echo >/dev/udp/${address}/${port}'`;
          await assertReset(vault, BEYOND);
          await assertReset(web, ip6Of(host));
          await web.tries(
            `${send(ofBlog, 80)}; ${send(ofBlog.replace(/[^:]+$/, "77"), 80)}; ${
              send(BEYOND, 19_999)
            }
        ip address add ${ofBlog}/128 dev gw0 nodad; ping -c1 -W0.1 -I ${ofBlog} ${BEYOND}
        ip address del ${ofBlog}/128 dev gw0`,
          );
          assert.equal(
            await ask(web, "fd61:6765:6e74::2", 8000),
            null,
            "the relay is not for workloads",
          );
          await outside.sh(
            `ip address add ${ofBlog}/128 dev lo; ip route add ${
              ip6Of(host)
            } dev eth0 src ${ofBlog}`,
          );
          const atVault = await Capture.start({
            host: host.lab,
            netns: "vault",
            device: "gw0",
            filter: "udp",
          });
          await outside.sh(
            `${send(ip6Of(host), 8443)}; ip route del ${
              ip6Of(host)
            }; ip address del ${ofBlog}/128 dev lo`,
          );
          assert.notEqual(await ask(outside, ip6Of(host), 8443, "udp"), null);
          assert.notEqual(await ask(blog, BEYOND), null);
          await Promise.all([atVault.sees(/2001:db8::3/), atBlog.sees(/2001:db8:99::1/)]);
          assert.deepEqual(await atVault.stop(`host ${ofBlog}`), []);
          assert.deepEqual(await atBlog.stop(`host ${ofWeb}`), []);
          const leaked = `udp port 19999 or udp port 80 or (icmp6 and ip6[40] = 128)`;
          assert.deepEqual(await beyond.stop(leaked), []);
        },
      );

      await t.step("large packets pass the tunnel, with and without a relay", async () => {
        for (const [network, first] of [["shop", 9000], ["legacy", 9100]] as const) {
          await leadsIn({ entry, host, outside }, {
            network,
            first,
            isRelayed: network === "legacy",
          });
          await carriesLarge(outside, ip6Of(entry), first + 1);
        }
      });

      await t.step("the gateway has no route to the clouds' metadata", async () => {
        const routes = await host.sh("ip -n agent_gateway -6 route show type unreachable");
        for (const prefix of ["fd00:ec2::/32", "fd20:ce::254"]) {
          assert(routes.includes(`${prefix} `), routes);
        }
      });

      await t.step("a connection goes on while the agent is killed and restarted", async () => {
        const goesOn = await hold(outside, ip6Of(host), 7000);
        await host.killAgent();
        assert.equal(await ask(web, BEYOND), `${outside.name} sees ${ip6Of(host)}`);
        assert.equal(await ask(outside, ip6Of(host), 8000), null, "a relayed port needs the agent");
        await host.restartAgent();
        await goesOn();
        await passes();
      });

      for (
        const damage of [
          "nft flush ruleset",
          "ip netns exec agent_gateway nft flush ruleset",
          "ip link delete agent0",
          "ip netns delete agent_gateway",
          "ip route delete fd61:6765:6e74::2",
          "sysctl -qw net.ipv6.conf.all.forwarding=0",
          "ip -n web link set gw0 down",
          `ip -n web address delete ${ofWeb}/64 dev eth0`,
        ]
      ) {
        await t.step(`all is repaired after: ${damage}`, async () => {
          await host.sh(damage);
          await passes();
          await isSettled(host);
          assert.match(await web.sh("ip -6 route show default"), new RegExp(`src ${ofWeb} `));
        });
      }

      await t.step("a workload's own routes stay", async () => {
        await blog.sh("ip -6 route delete default");
        await host.killAgent();
        await host.restartAgent();
        assert.equal(await blog.sh("ip -6 route show default"), "");
      });

      await t.step("a host without a route, or without an address, refuses at once", async () => {
        await host.sh("ip -6 route delete default");
        await assertReset(web, BEYOND);
        await host.sh(`ip address delete ${ip6Of(host)}/64 dev eth0`);
        await host.sh("ip -6 route add default via fe80::99 dev eth0");
        await waitFor("a reset", () => assertReset(web, BEYOND).then(() => true));
        await addIpv6(host);
        await passes();
      });

      await t.step("a host that leaves keeps nothing", async () => {
        await host.must("leave", "--force");
        assert.doesNotMatch(await host.sh("nft list tables"), /agent_gateway/);
        assert.doesNotMatch(await host.sh("grep . /proc/sys/net/ipv6/conf/*/*forwarding"), /:1$/m);
      });
    }),
);
