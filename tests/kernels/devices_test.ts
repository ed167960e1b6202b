// needs: root vxlan nft wireguard by-name
/** What the tunnels of devices rely on in a kernel. It runs one reconciler, and needs neither the program nor `wg`. */
import assert from "node:assert/strict";
import { Cidr, SecretBytes } from "../../src/base/mod.ts";
import { buildDesired, deviceEndpointsOf } from "../../src/kernel/mod.ts";
import { bootKeyPair } from "../../src/lib/esp/mod.ts";
import { AttributeWriter, Connection } from "../../src/lib/netlink/mod.ts";
import { openNamespace, openNetlinkSocket } from "../../src/lib/sys/mod.ts";
import { getWireGuardFamily, setListener, setPeer } from "../../src/lib/wireguard/mod.ts";
import { attempt, id, Lab, run, until } from "../integration/overlay/overlay_lab.ts";

const [WEB, LAPTOP, RANGE, PORT] = ["10.64.0.2", "10.63.1.1", "10.63.0.0/20", 51820];
const NETWORK = id("network pos");
const [HOST_KEY, LAPTOP_KEY] = [1, 2].map((byte) => new SecretBytes(new Uint8Array(32).fill(byte)));
const publicOf = (key) => bootKeyPair(key).publicKey.toBase64();
const ALICE = {
  id: id("alice"),
  name: "alice",
  ip: LAPTOP,
  publicKey: publicOf(LAPTOP_KEY),
  renewedAtMs: 1,
  expiresAtMs: Date.now() + 90 * 86_400_000,
};
const POS = {
  name: "pos",
  endpoints: [{ host: 1, number: 2, workload: "web" }, { host: 1, number: 3 }],
  routes: [{ prefix: RANGE, via: 3 }],
};

/** Gives host 2 a new tunnel to host 1. */
async function connectLaptop(lab) {
  const ip = `ip -n ${lab.host(2)}`;
  await run(`${ip} link delete pos || true; ${ip} link add pos up type wireguard
    ${ip} address add ${LAPTOP} dev pos; ${ip} route add 10.64.0.0/24 dev pos`);
  using namespace = openNamespace(`/run/netns/${lab.host(2)}`);
  using socket = openNetlinkSocket({ family: "generic", namespace });
  const connection = new Connection(socket);
  const link = { familyId: connection.get(getWireGuardFamily()), name: "pos" };
  const peer = setPeer(link, publicOf(HOST_KEY), Cidr.parse("10.64.0.0/24"));
  // The agent never sets WGPEER_A_ENDPOINT, so the codec lacks it.
  const sockaddr = Uint8Array.of(2, 0, PORT >> 8, PORT & 255, 192, 0, 2, 1, ...new Uint8Array(8));
  const payload = new AttributeWriter(Uint8Array.of(1, 1, 0, 0)).string(2, "pos")
    .flaggedNest(
      8,
      (list) =>
        list.flaggedNest(
          0,
          (one) => one.bytes(1, bootKeyPair(HOST_KEY).publicKey).bytes(4, sockaddr),
        ),
    ).finish();
  for (const request of [setListener(link, LAPTOP_KEY, 0), peer, { ...peer, payload }]) {
    connection.request(request);
  }
}

Deno.test("devices: the kernel's WireGuard, marks and timeouts", (t) =>
  Lab.run(2, async (lab) => {
    const [host, laptop, web, tunnel] = [
      lab.host(1),
      lab.host(2),
      lab.workload("web"),
      lab.sandbox(1, "pos.devices"),
    ];
    const agent = () => lab.reconciler(1);
    const ping = (from, words) => attempt(`ip netns exec ${from} ping -n -c 1 -W 1 ${words}`);
    const works = () =>
      until("the laptop reaches web", async () => (await ping(laptop, WEB)).success);
    const status = async () =>
      (await (await agent().devices.load()).readStatus(NETWORK, [ALICE]))[0];
    /** Whether the receiver's kernel gets an echo request, even if no reply returns. */
    async function arrives(from, to, ip) {
      const echoes = async () =>
        (await lab.in(to, "cat /proc/net/snmp")).match(/^Icmp: \d.*/m)[0].split(" ")[9];
      const before = await echoes();
      await ping(from, ip);
      return await echoes() !== before;
    }
    /** Without `devices`, there is no tunnel. Returns the faults. */
    async function apply(devices, port = PORT) {
      const privateKey = HOST_KEY.reveal().toBase64();
      const tunnels = devices &&
        [{
          networkId: NETWORK,
          endpointId: id("pos 3"),
          range: RANGE,
          port,
          privateKey,
          revision: 1,
          devices,
        }];
      const [projection, local] = lab.inputs(1, [POS], { tunnels });
      agent().setDesired(buildDesired(projection, [...local, ...deviceEndpointsOf(projection)]));
      const { problems, faults } = await agent().settled();
      assert.deepEqual(problems, []);
      return faults.filter(({ code }) => code.startsWith("device"));
    }
    async function whileStopped(action) {
      await agent().close();
      await action().finally(() => lab.start(1));
    }
    await lab.addWorkload("web");

    await t.step("a taken port is a fault, and the socket is in the host's namespace", async () => {
      await lab.in(host, `ip link add wg0 up type vxlan id 9 dstport ${PORT}`);
      const [fault] = await apply([ALICE]);
      assert.match(fault.arguments.reason, /UDP port 51820 is in use by the VXLAN device wg0/);
      await lab.in(host, "ip link set wg0 down");
      await until("the port is free", async () => (await apply([ALICE])).length === 0);
      await connectLaptop(lab);
      await works();
      assert.deepEqual(await agent().plan(), []);
    });

    await t.step("only a device opens connections, and ICMP errors reach it", async () => {
      assert.deepEqual([await arrives(laptop, web, WEB), await arrives(web, laptop, LAPTOP)], [
        true,
        false,
      ]);
      assert.match((await ping(laptop, `-t 1 ${WEB}`)).output, /Time to live exceeded/);
    });

    await t.step(
      "300 more devices and a restart keep the session, and are read back as written",
      async () => {
        const all = [
          ALICE,
          ...Array.from({ length: 300 }, (_, n) => ({
            ...ALICE,
            id: id(`${n}`),
            ip: `10.63.${4 + (n >> 8)}.${n & 255}`,
            publicKey: crypto.getRandomValues(new Uint8Array(32)).toBase64(),
          })),
        ];
        assert.deepEqual(await apply(all), []);
        await whileStopped(works);
        await apply(all);
        assert.deepEqual(await agent().plan(), []);
        assert.deepEqual(await apply([ALICE]), []);
        assert.deepEqual(await agent().plan(), []);
        const { handshakeAgeMs, receivedBytes } = await status();
        assert.ok(handshakeAgeMs !== null && handshakeAgeMs < 600_000 && receivedBytes > 0);
        assert.equal(agent().stats.repairs, 0);
      },
    );

    await t.step("a flush closes both directions, and the agent repairs it", async () => {
      await whileStopped(async () => {
        await lab.in(tunnel, "nft 'chain ip agent_devices forward { policy accept; }'");
        assert.ok(await arrives(web, laptop, LAPTOP), "the control");
        await lab.in(tunnel, "nft flush ruleset");
        assert.deepEqual([await arrives(laptop, web, WEB), await arrives(web, laptop, LAPTOP)], [
          false,
          false,
        ]);
      });
      await apply([ALICE]);
      await works();
      for (
        const command of [
          "nft flush ruleset",
          "nft flush set ip agent_devices valid",
          "ip route flush table 1",
        ]
      ) {
        await lab.in(tunnel, command);
        await works();
      }
    });

    await t.step(
      "one transaction shortens a timeout, which ends access without an agent",
      async () => {
        await apply([{ ...ALICE, expiresAtMs: Date.now() + 4_000 }]);
        await whileStopped(() => until("the expiry", async () => !await arrives(laptop, web, WEB)));
        await apply([ALICE]);
        await works();
        await apply([{ ...ALICE, expiresAtMs: Date.now() + 500 }]);
        await until(
          "the agent deletes the peer",
          async () => !await (await agent().devices.load()).mayPass(NETWORK, ALICE),
        );
      },
    );

    await t.step("a firewall that drops the port is reported", async () => {
      await lab.in(
        host,
        "nft 'table inet filter { chain input { type filter hook input priority 0; policy drop; }; }'",
      );
      await apply([ALICE], PORT + 1);
      await until("the fault", async () => {
        await lab.in(laptop, `bash -c 'echo >/dev/udp/192.0.2.1/${PORT + 1}'`);
        return /devices to UDP port 51821: configure chain input of table inet filter/.test(
          JSON.stringify(agent().result.faults),
        );
      });
      await lab.in(host, "nft delete table inet filter");
    });

    await t.step("the preflight finds a taken port, and a block deletes the peer", async () => {
      await apply([ALICE]);
      const devices = await agent().devices.load();
      for (const port of [PORT, PORT + 1]) {
        assert.equal(await devices.preflight(NETWORK, port), null);
      }
      assert.match(await devices.preflight(id("other"), PORT), /UDP port 51820 is in use/);
      const bob = { ...ALICE, id: id("bob") };
      await apply([bob]);
      assert.ok(await devices.mayPass(NETWORK, bob));
      devices.block(bob);
      assert.deepEqual((await apply([bob])).map(({ code }) => code), ["device-blocked"]);
      assert.ok(!await devices.mayPass(NETWORK, bob));
    });

    await t.step("a peer's last reading outlasts the peer", async () => {
      await apply([ALICE]);
      await connectLaptop(lab);
      await works();
      const before = await status();
      await apply([{ ...ALICE, expiresAtMs: 0 }]);
      assert.ok(!await (await agent().devices.load()).mayPass(NETWORK, ALICE));
      const after = await status();
      assert.ok(after.handshakeAgeMs !== null && after.receivedBytes >= before.receivedBytes);
    });

    await t.step("a deleted namespace returns", async () => {
      await apply([ALICE]);
      await run(`ip netns delete ${tunnel}`);
      await until(
        "the tunnel",
        async () => (await attempt(`ip -n ${tunnel} route show table 1`)).output.includes(RANGE),
      );
      await connectLaptop(lab);
      await works();
    });

    await t.step("an agent that knows of no tunnel deletes it, which frees the port", async () => {
      await whileStopped(works);
      await apply(undefined);
      assert.ok(!lab.has(tunnel));
      assert.deepEqual(await apply([ALICE]), []);
      assert.deepEqual(await agent().removeAll(), []);
      assert.ok(!lab.has(tunnel));
      assert.equal(await lab.in(host, "nft list ruleset"), "");
    });
  }));
