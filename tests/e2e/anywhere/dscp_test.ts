// needs: root netns vxlan esp nft by-name
import assert from "node:assert/strict";
import { waitFor } from "../../lab/cluster/wait.ts";
import { withWorldCluster } from "../../lab/sites/world.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import { parsePcap } from "../../lab/traffic/frames.ts";
import { Pinger } from "../../lab/traffic/pinger.ts";

const EF = 46;
/** The capture recognizes the marked packets by their size. */
const PAYLOAD_BYTES = 700;
/** `home` has only IPv6, so it reaches `cloud2` through the relay `cloud1`. */
const layout = {
  cloud: { nat: "public", hosts: 2, ipv6: "also" },
  home: { nat: "masquerade", ipv6: "only" },
} as const;

function dscpOf(frame: Uint8Array) {
  const word = frame[14] << 8 | frame[15];
  return (word >> 12 === 6 ? word >> 6 : word >> 2) & 63;
}

Deno.test("the outer header has the inner DSCP on every path, and copy-dscp changes that without loss", (t) =>
  withWorldCluster(layout, async (world) => {
    const [relay, worker, home] = world.hosts;
    await worker.sh("ip -6 address flush dev eth0 scope global");
    const pairs = [];
    for (const [name, hostPort] of [["plain", 8001], ["vault", 8002]] as const) {
      await relay.createNetwork(name, { encrypted: name === "vault", ipv6: true });
      const publish = [{ mode: "ingress", protocol: "udp", hostPort, port: 9 }] as const;
      const to = await worker.addWorkload(name, [name], { publish });
      for (const host of [relay, home]) {
        const from = await host.addWorkload(name, [name]);
        await waitFor("a reply", () => from.reaches(to.ip));
        pairs.push({ from, to });
      }
    }

    /** All paths pass the relay's interface. */
    const assertOuterDscp = async (expected: number) => {
      const capture = await Capture.start({
        host: relay.lab,
        device: "eth0",
        filter: `not tcp and greater ${PAYLOAD_BYTES + 70} and less ${PAYLOAD_BYTES + 230}`,
      });
      let count = 0;
      for (const { from, to } of pairs) {
        for (const ip of [to.ip, to.attachment.interfaces[0].ip6]) {
          await from.sh(`ping -c 1 -W 10 -Q ${EF << 2} -s ${PAYLOAD_BYTES} ${ip}`);
          count += from.host === home ? 4 : 2;
        }
      }
      const toIngress = `from socket import *
s = socket(type=SOCK_DGRAM)
s.setsockopt(IPPROTO_IP, IP_TOS, ${EF << 2})
for port in 8001, 8002: s.sendto(bytes(${PAYLOAD_BYTES}), ("${relay.address}", port))`;
      await world.site("cloud").router.exec("/usr/bin/python3", "-Sc", toIngress);
      count += 2;
      await waitFor(`${count} packets`, () => {
        assert.equal(parsePcap(capture.bytes()).length, count);
        return true;
      });
      await capture.end();
      assert.deepEqual(parsePcap(capture.bytes()).map(dscpOf), Array(count).fill(expected));
    };

    await t.step("by default", () => assertOuterDscp(EF));
    const pingers = await Promise.all(
      pairs.map(({ from, to }) => Pinger.start(from, to.ip, { perSecond: 10 })),
    );
    for (const copyDscp of ["off", "on"]) {
      await relay.must("settings", "set", `copy-dscp=${copyDscp}`);
      for (const host of world.hosts) {
        await waitFor(`all devices of ${host.name} to change`, async () => {
          const links = await host.sh("ip -all netns exec ip -d -o link show type vxlan");
          return links.match(/vxlan id.*/g)
            ?.every((link) => link.includes("tos inherit") === (copyDscp === "on"));
        });
        assert.deepEqual(await host.plan(), []);
      }
      await t.step(`copy-dscp=${copyDscp}`, () => assertOuterDscp(copyDscp === "on" ? EF : 0));
    }
    for (const pinger of pingers) assert.deepEqual((await pinger.stop()).lost, []);
  }));
