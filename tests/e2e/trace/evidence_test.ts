// needs: root vxlan nft by-name
/** What a trace does beyond its probe. tests/walk/trace plants many more faults. */
import assert from "node:assert/strict";
import { Cluster, withHosts } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { isBlamed, isHealthy, listen, nftRule, planted, trace } from "./traces.ts";

/** Notes the port of each client, and how many bytes it has sent. */
const SERVER = `import socket
server = socket.create_server(("", 7000))
log = open("/run/clients", "w", 1)
while True:
    client, (_, port) = server.accept()
    print(port, len(client.recv(9)), file=log)
    client.close()`;

/** Loads a program that returns XDP_PASS, and pins it. */
const LOAD_XDP = `import ctypes, os, struct
def bpf(command, attributes):
    result = ctypes.CDLL(None).syscall(321 if os.uname().machine == "x86_64" else 280, command, attributes, len(attributes))
    assert result >= 0
    return result
kept = [ctypes.create_string_buffer(one) for one in (struct.pack("4I", 0xb7, 2, 0x95, 0), b"MIT", b"/run/bpf/pass")]
code, licence, path = map(ctypes.addressof, kept)
bpf(6, struct.pack("QI", path, bpf(5, struct.pack("IIQQ", 6, 2, code, licence))))`;

Deno.test("a trace connects, counts, and tries each replica", (t) =>
  withHosts(3, async (lab, hosts) => {
    const [manager, one, two] = hosts;
    await Cluster.form(hosts);
    await manager.must("network", "create", "shop", "--ipv6");
    const web = await one.addWorkload("web", ["shop"], { name: "web" });
    const db = await two.addWorkload("db", ["shop"], { name: "db", aliases: ["pool"] });
    const spare = await two.addWorkload("spare", ["shop"], { name: "spare", aliases: ["pool"] });
    await Promise.all([listen(db, 5432), listen(web, 15_001)]);
    await waitFor("web to reach both", () => web.reaches(spare.ip));
    const underlay = { sh: (script: string) => lab.underlay.exec("sh", "-c", script) };

    await t.step(
      "the server gets one empty connection from the source's range, and none with --probe-only",
      async () => {
        two.start(["ip", "netns", "exec", "db", "/usr/bin/python3", "-Sc", SERVER], {
          output: "null",
        });
        await waitFor("the server", () => two.sh("ls /run/clients"));
        await web.sh("sysctl -qw net.ipv4.ip_local_port_range='20000 20999'");
        await isHealthy(
          manager,
          "web db 7000 --probe-only",
          /unknown lookup/,
          /unknown loss/,
          /unknown connect/,
        );
        await isHealthy(manager, "web db 7000", /ok loss/, /ok connect/);
        assert.match(
          await waitFor(
            "the client",
            async () => (await two.sh("cat /run/clients")).trim() || null,
          ),
          /^20\d{3} 0$/,
        );
      },
    );

    await t.step("a replica that fails is named, and so is a family", async () => {
      await isBlamed(
        manager,
        "web pool 5432",
        "listener",
        /nothing in spare is listening/,
        /ok address: db at 10\./,
      );
      await isHealthy(
        manager,
        "web db 5432",
        /warn address: db at fd.*other address family/,
        /IPv6 is refused/,
      );
    });

    await t.step(
      "a worker alone finds a firewall that lets only the SYN in",
      () =>
        planted(
          db,
          nftRule("input", "tcp dport 5432 ct state established drop"),
          () => isBlamed(one, "web db 5432", "unseen", /bad connect/),
        ),
    );

    await t.step(
      "the answer of a sidecar is not taken for the target's",
      () =>
        planted(web, [
          "ip link set lo up; iptables-nft -t nat -A OUTPUT -p tcp -j REDIRECT --to-port 15001",
          "iptables-nft -t nat -F",
        ], async () => {
          const { outcome, text } = await trace(manager, "web db 5432");
          assert.equal(outcome, "unknown", text);
          assert.match(text, /port 15001, which answers/);
          assert.doesNotMatch(text, /sent to|ok listener/);
        }),
    );

    await t.step("XDP and a queue on the way are listed", () =>
      planted(two, [
        `set -e; mkdir /run/bpf; mount -t bpf bpf /run/bpf; /usr/bin/python3 -Sc '${LOAD_XDP}'
        ip link set eth0 xdpgeneric pinned /run/bpf/pass; tc qdisc add dev eth0 root pfifo`,
        "ip link set eth0 xdpgeneric off; tc qdisc delete dev eth0 root",
      ], () =>
        isHealthy(
          manager,
          "web db",
          /unknown host3: has an XDP program on eth0/,
          /the pfifo qdisc/,
        )));

    await t.step(
      "a host's rp_filter gets a command that shows it, and the check names a VPN's route",
      () =>
        planted(two, [
          `set -e; ip tuntap add tun0 mode tun; ip link set tun0 up; ip route add ${one.address} dev tun0
        sysctl -qw net.ipv4.conf.all.rp_filter=1 net.ipv4.conf.eth0.rp_filter=1`,
          "ip link delete tun0",
        ], async () => {
          // The filter refuses ARP, too.
          const mac = (await two.sh("ip -br link show eth0")).split(/\s+/)[2];
          await one.sh(`ip neighbour replace ${two.address} lladdr ${mac} dev eth0`);
          await isBlamed(manager, "web db", "lost", /on host3: sysctl .*rp_filter/);
          assert.match(
            (await manager.agent("network", "check", "shop")).stdout,
            /host3's route to host2 goes through tun0/,
          );
        }),
    );

    await t.step(
      "a way back that is too narrow is found for TCP",
      () =>
        planted(
          underlay,
          nftRule(
            "forward",
            `ip saddr ${two.address} udp dport 19999 meta length > 1400 drop`,
            "bridge",
          ),
          () =>
            isBlamed(manager, "web db 5432", "mtu", /on the way back, packets of 1350 bytes pass/),
        ),
    );

    await t.step("trace, check and doctor show a partial loss, and blame no MTU", async () => {
      const lossy = `ip saddr ${one.address} udp dport 19999 numgen inc mod 5 < 2 drop`;
      await planted(underlay, nftRule("forward", lossy, "bridge"), async () => {
        for (const port of ["", " 5432", " 5432/udp"]) {
          await isBlamed(manager, `web db${port}`, "underlay", /\d+ of 64 probes are lost/);
        }
        const { status, stdout } = await manager.agent("network", "check", "shop");
        assert.equal(status, 5);
        assert.match(
          stdout,
          /LOST\nhost2 +host3 +route +\w+ +\d+ of 50\nhost3 +host2 +ok +ok +-\n/,
        );
        assert.match((await manager.agent("doctor")).stdout, /of 50 small packets/);
      });
      assert.doesNotMatch(await manager.must("network", "check", "shop"), /LOST/);
    });
  }));
