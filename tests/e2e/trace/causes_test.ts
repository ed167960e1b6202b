// needs: root vxlan nft rules by-name
/**
 * Planted causes on plain networks.
 *
 * ```
 * web ─ host1 ═ host2 ─ db            shop, with IPv6; host2 is attached
 *         │       └─ lan0 ─ printer   behind host2's interface
 *      outside                        the router of both hosts
 * ```
 */
import assert from "node:assert/strict";
import { Cluster, ClusterHost, withHosts } from "../../lab/cluster/cluster.ts";
import { serve } from "../../lab/cluster/greetings.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import type { TestLab } from "../../lab/hosts.ts";
import { serveAt, useRouter } from "../host_interface/scene.ts";
import { applyEverywhere, isBlamed, isHealthy, listen, nftRule, planted, trace } from "./traces.ts";

const [LAN, PRINTER] = ["192.168.7.0/24", "192.168.7.50"];

async function setUp(lab: TestLab, [one, two, outside]: readonly ClusterHost[]) {
  const hosts = [one, two];
  for (const host of hosts) await useRouter(host, outside);
  await Cluster.form(hosts);
  await lab.underlay.exec(
    "sh",
    "-ec",
    `ip link add lan up type bridge forward_delay 0
    ip link add lan-router master lan up type veth peer name lan0 netns ${two.lab.netns}`,
  );
  await two.sh("ip address add 192.168.7.1/24 dev lan0 && ip link set lan0 up");
  const printer = new ClusterHost(
    await lab.addHost("printer", { address: `${PRINTER}/24`, bridge: "lan", routes: [] }),
  );
  await one.must("network", "create", "shop", "--ipv6");
  await one.createNetwork("bank", { internal: true });
  const web = await one.addWorkload("web", ["shop"], { name: "web" });
  const cache = await one.addWorkload("cache", ["shop"], { name: "cache" });
  const db = await two.addWorkload("db", ["shop"], { name: "db" });
  await two.addWorkload("teller", ["bank"], { name: "teller" });
  await db.sh("ip link set lo up");
  await two.must("host", "attach", "shop", "--open", "8000", "--ip", "10.64.0.102");
  await Promise.all([
    listen(db, 5432, "::"),
    listen(db, 6000, "127.0.0.1"),
    listen(db, 6004),
    listen(cache, 6379),
    serveAt(two, "admin", 8000),
    serveAt(two, "admin", 9000),
    serve(outside),
    serve(printer),
  ]);
  for (const ip of [db.ip, "10.64.0.102"]) {
    await waitFor(`web to reach ${ip}`, () => web.reaches(ip));
  }
  const change = (words: string) => applyEverywhere(hosts, words);
  return { lab, one, two, outside, printer, web, db, change };
}

type Scene = Awaited<ReturnType<typeof setUp>>;
type Cases = Readonly<Record<string, (scene: Scene) => Promise<unknown>>>;

const HEALTHY: Cases = {
  "workloads on two hosts, by TCP, UDP and ping, in both families": async ({ one }) => {
    for (const family of ["", " --ipv6"]) {
      for (const port of [" 5432", " 5432/udp", ""]) {
        const address = family === "" ? /db is 10\.64\./ : /db is fd/;
        await isHealthy(one, `web db${port}${family}`, address, /ok answer/, /ok size: .* 1450 /);
      }
    }
  },
  "workloads on one host, by name and by address": async ({ one, web }) => {
    await isHealthy(one, "web.shop cache 6379", /ok listener/);
    await isHealthy(one, `${web.ip} cache.shop.agent.internal`);
  },
  "a workload and a host, both ways": async ({ one }) => {
    await isHealthy(one, "web host:host2 8000", /ok open/);
    await isHealthy(one, "db host2 8000");
    await isHealthy(one, "host:host2 cache 6379", /sends from .* via ag-shop/);
  },
  "an address outside": async ({ one, outside }) => {
    await isHealthy(one, `db ${outside.address} 80`, /via gw0/, /host2: forwarded via eth0/);
    await isHealthy(one, `web ${outside.address}`);
  },
  "a server of UDP that never answers, and gets no large datagram": async ({ one, db }) => {
    const server = db.spawn(`${Deno.execPath()} eval --no-config '
      const socket = (await import("node:dgram")).createSocket("udp4");
      socket.on("message", ({ length }) => console.log(length)).bind(8125, () => console.log("up"));'`);
    const said = server.stdout.pipeThrough(new TextDecoderStream()).getReader();
    await said.read();
    await isHealthy(one, "web db 8125/udp", /unknown answer/, /ok size: .* 1450 /);
    await db.sh("bash -c 'echo -n end >/dev/udp/127.0.0.1/8125'");
    let lengths = "";
    while (!/^3\n/m.test(lengths)) lengths += (await said.read()).value;
    assert.match(lengths, /^(2\n)+3\n$/);
    await Promise.all([said.cancel(), server.stderr.cancel()]);
  },
};

const CAUSES: Cases = {
  "a wrong name": ({ one }) => isBlamed(one, "web cahce 6379", "name", /Did you mean cache\?/),
  "an address that nobody has": ({ one }) => isBlamed(one, "web 10.64.0.200", "name"),
  "no common network": ({ one }) =>
    isBlamed(one, "web teller", "network", /on shop, and teller on bank/),
  "a host that is not attached": ({ one }) =>
    isBlamed(one, "web host:host1 22", "network", /on host1: agent host attach shop/),
  "a network without IPv6": ({ one }) =>
    isBlamed(one, "teller teller --ipv6", "network", /update bank --ipv6/),
  "nothing listens": async ({ one }) => {
    for (const port of ["5433", "5433/udp", "5433 --ipv6"]) {
      await isBlamed(one, `web db ${port}`, "listener", /nothing is listening/, /in db: ss -ln/);
    }
  },
  "a listener on loopback": ({ one }) =>
    isBlamed(one, "web db 6000", "listener", /only to loopback: 127\.0\.0\.1/),
  "a listener of the other family": ({ one }) =>
    isBlamed(one, "web db 6004 --ipv6", "listener", /other address family: 0\.0\.0\.0/),
  "a port that lacks --open, which the offered command opens": async ({ one, two }) => {
    const command = await isBlamed(one, "web host2 9000", "open", /^on host2: /m);
    assert.equal(command, "agent host attach shop --open 8000 --open 9000");
    await two.must(...command.split(" ").slice(1));
    await isHealthy(one, "web host2 9000");
  },
  "a firewall in the target, by its policy": ({ one, db }) =>
    planted(
      db,
      ["iptables-nft -P INPUT DROP", "iptables-nft -P INPUT ACCEPT"],
      () =>
        isBlamed(
          one,
          "web db 5432",
          "workload-firewall",
          /bad db: .*table ip filter, chain INPUT, its policy/,
        ),
    ),
  "a firewall in the target that rejects IPv6": ({ one, db }) =>
    planted(
      db,
      nftRule("input", "tcp dport 22 accept; tcp dport 5432 reject with tcp reset"),
      () =>
        isBlamed(
          one,
          "web db 5432 --ipv6",
          "workload-firewall",
          /chain mine, rule 2/,
          /in db: nft list chain inet planted mine/,
        ),
    ),
  "a firewall in the source": ({ one, web }) =>
    planted(
      web,
      nftRule("output", "tcp dport 5432 drop"),
      () => isBlamed(one, "web db 5432", "workload-firewall", /bad web: dropped/),
    ),
  "a firewall in the source that drops the answer": ({ one, web }) =>
    planted(
      web,
      nftRule("input", "tcp sport 5432 drop"),
      () =>
        isBlamed(
          one,
          "web db 5432",
          "workload-firewall",
          /ok listener/,
          /bad web: the answer is dropped/,
        ),
    ),
  "the sender's host lets no VXLAN out": ({ one }) =>
    planted(
      one,
      nftRule("output", "udp dport 19999 drop"),
      () =>
        isBlamed(
          one,
          "web db 5432 --ipv6",
          "host-firewall",
          /bad host1: dropped/,
          /UDP port 19999/,
        ),
    ),
  "the sender's host lets no answer in": ({ one }) =>
    planted(
      one,
      nftRule("input", "udp dport 19999 drop"),
      () =>
        isBlamed(
          one,
          "web db",
          "host-firewall",
          /delivered to db/,
          /bad host1: the answer is dropped/,
        ),
    ),
  "iptables-legacy": ({ one, two }) =>
    planted(
      two,
      ["iptables-legacy -A INPUT -p udp --dport 19999 -j DROP", "iptables-legacy -F"],
      () =>
        isBlamed(
          one,
          "web db 5432",
          "host-firewall",
          /at the input hook/,
          /on host2: iptables-legacy-save/,
        ),
    ),
  "a filter between the hosts": ({ one, lab }) =>
    planted(
      { sh: (script) => lab.underlay.exec("sh", "-c", script) },
      nftRule("forward", "udp dport 19999 drop", "bridge"),
      () =>
        isBlamed(one, "web db 5432", "underlay", /between host1 and host2 drops UDP port 19999/),
    ),
  "a narrow path": ({ one, lab }) =>
    planted(
      { sh: (script) => lab.underlay.exec("sh", "-c", script) },
      nftRule("forward", "meta length > 1400 drop", "bridge"),
      async () => {
        for (const port of [" 5432", " 5432/udp", " --ipv6"]) {
          await isBlamed(
            one,
            `web db${port}`,
            "mtu",
            /of 1350 bytes pass/,
            /update shop --mtu 1350/,
          );
        }
      },
    ),
  "a route of the workload that leads astray": ({ one, web, db }) =>
    planted(
      web,
      [`ip route add blackhole ${db.ip}`, `ip route delete blackhole ${db.ip}`],
      () => isBlamed(one, "web db 5432", "route", /in web: ip address; ip route get/),
    ),
  "a source address that is not the workload's": ({ one, web, db }) =>
    planted(web, [
      `ip address add 10.64.0.222/32 dev eth0 && ip route add ${db.ip} dev eth0 src 10.64.0.222`,
      "ip address delete 10.64.0.222/32 dev eth0",
    ], () => isBlamed(one, "web db 5432", "route", /from 10\.64\.0\.222 via eth0/)),
  "rp_filter in the target, with the kernel's count": ({ one, web, db }) =>
    planted(db, [
      `sysctl -qw net.ipv4.conf.all.rp_filter=1 && ip route add ${web.ip} dev gw0`,
      `sysctl -qw net.ipv4.conf.all.rp_filter=0 && ip route delete ${web.ip}`,
    ], () =>
      isBlamed(
        one,
        "web db 5432",
        "lost",
        /last seen in db, after the prerouting hook/,
        /× TcpExtIPReversePathFilter/,
      )),
  "an internal network has no way out": ({ one, outside }) =>
    isBlamed(one, `teller ${outside.address} 80`, "egress", /bank is internal/),
  "the host's firewall closes the way out": ({ one, outside }) =>
    planted(
      one,
      nftRule("postrouting", "tcp dport 80 drop"),
      () =>
        isBlamed(
          one,
          `web ${outside.address} 80`,
          "host-firewall",
          /bad host1: .*chain mine, rule 1/,
        ),
    ),
  "a closed port outside": ({ one, outside }) =>
    isBlamed(one, `web ${outside.address} 81`, "refused", /is closed/),
  "a routed machine: healthy, absent, and without its way back": async (
    { one, web, printer, change },
  ) => {
    await change(`route add shop ${LAN} --node host2`);
    await isHealthy(
      one,
      `web ${PRINTER} 80`,
      /behind the route 192\.168\.7\.0\/24/,
      /forwarded via lan0/,
      /ok size/,
    );
    await isBlamed(
      one,
      "web 192.168.7.51 80",
      "neighbour",
      /192\.168\.7\.51 does not answer on lan0/,
    );
    await change(`route rm shop ${LAN}`);
    await change(`route add shop ${LAN} --node host2 --keep-source`);
    await isBlamed(
      one,
      `web ${PRINTER} 80`,
      "way-back",
      /needs a route to 10\.64\.0\.0\/24 via host2/,
    );
    await printer.sh(`ip route add ${web.ip} via 192.168.7.1`);
    await isHealthy(one, `web ${PRINTER} 80`);
  },
  "a prefix behind a workload: healthy, a closed port, and no forwarding": async (
    { one, db, change },
  ) => {
    await db.sh("ip address add 172.30.0.9/32 dev lo && sysctl -qw net.ipv4.ip_forward=0");
    await change("route add shop 172.30.0.0/24 --via db");
    await isHealthy(one, "web 172.30.0.9 5432", /via db on host2/);
    await isBlamed(one, "web 172.30.0.9 5433", "listener");
    await isBlamed(one, "web 172.30.0.10 80", "lost", /last seen in db, after the prerouting hook/);
  },
  "a rule that trusts a different host, and a network that only counts": async (
    { one, change },
  ) => {
    await one.must("rule", "add", "shop", "--from", "web", "--to", "db", "--node", "host1");
    await change("network update shop --default count");
    await isHealthy(one, "web db 5432", /warn rules: no rule allows it/);
    await change("network update shop --default deny");
    await isBlamed(one, "web db 5432", "rule", /only on the hosts that it trusts/);
  },
  "a missing rule for a host and for ping": async ({ one }) => {
    await isBlamed(one, "web host2 8000", "rule", /--from web --to host:host2 --port 8000\/tcp/);
    await isBlamed(one, "web cache --ipv6", "rule", /--from web --to cache --protocol icmp/);
  },
  "doctor and the check name those refusals, and doctor a rule that lacks --open": async (
    { one, two, change },
  ) => {
    for (const words of [["doctor"], ["network", "check", "shop"]]) {
      assert.match(
        (await one.agent(...words)).stdout,
        /! .*Rules on shop have refused connections: .*from web to host:host2 port 8000\/tcp/,
      );
    }
    await serveAt(two, "admin", 9001);
    await change("rule add shop --from web --to host:host2 --port 9001");
    const lack =
      /allows port 9001 on host2, but the host has no matching --open.*→ (ssh -t host2 )?(agent host attach .*)/;
    const said = (host: ClusterHost) =>
      host.agent("doctor").then(({ stdout }) => lack.exec(stdout));
    await waitFor("the manager's doctor to name it", () => said(one));
    const [, , command] = await waitFor("the host's doctor to name it", () => said(two));
    await two.must(...command.split(" ").slice(1));
    await isHealthy(one, "web host2 9001");
    await waitFor("the notice to go", async () => await said(one) === null);
  },
};

Deno.test("a trace calls healthy pairs healthy, and names each planted cause", (t) =>
  withHosts(3, async (lab, hosts) => {
    const scene = await setUp(lab, hosts);
    for (const [name, test] of Object.entries(HEALTHY)) {
      await t.step(`healthy: ${name}`, async () => void await test(scene));
    }
    await t.step(
      "no probe goes to loopback, link-local or group addresses, or from a host to the outside",
      async () => {
        const refused = [
          "web 127.0.0.1",
          "web 169.254.71.1",
          "web ff02::1",
          `host2 ${scene.outside.address}`,
        ];
        for (const words of refused) {
          const { cause, steps } = await trace(scene.one, words);
          assert.deepEqual([cause, steps.length], ["name", 1], words);
        }
      },
    );
    for (const [name, test] of Object.entries(CAUSES)) {
      await t.step(name, async () => void await test(scene));
    }
  }));
