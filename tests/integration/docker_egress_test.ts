// needs: root netns nft
/** What the agent reads about the egress of Docker's containers. Each verdict is compared with a real connection. */
import assert from "node:assert/strict";
import { dockerKernelOf } from "../../src/host/dataplane/mod.ts";
import { MachineHost } from "../../src/host/machine/mod.ts";
import { openNamespace, Watcher } from "../../src/lib/sys/mod.ts";
import { loadRules, PARTIAL_TABLE, wholeTable } from "../containers/docker_firewall.ts";
import { TestLab } from "../lab/hosts.ts";

const BRIDGE = "br-0123456789ab";
const iptables = (...rules) => rules.map((rule) => `iptables-nft ${rule}`).join("\n");
const nft = (rules, more = "") =>
  `nft 'table inet filter { ${more}
    chain forward { type filter hook forward priority 0; policy drop; ${rules}; }; }'`;
const DROP = "-P FORWARD DROP";

/** Firewalls that drop by default, and whether each lets a container's first packet out. */
const FIREWALLS = [
  [false, iptables(DROP, "-N DOCKER-USER", "-A FORWARD -j DOCKER-USER")],
  [false, iptables(DROP, "-A FORWARD -o agent0 -j ACCEPT", "-A FORWARD -i wg0 -j ACCEPT")],
  [false, iptables(DROP, "-A INPUT -j ACCEPT", `-A FORWARD -o ${BRIDGE} -j ACCEPT`)],
  [
    false,
    iptables(
      DROP,
      "-N ufw-before-forward",
      "-A FORWARD -j ufw-before-forward",
      "-A ufw-before-forward -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT",
      "-A ufw-before-forward -p icmp --icmp-type echo-request -j ACCEPT",
    ),
  ],
  [false, nft("ct state established,related accept; ip protocol icmp accept")],
  [false, nft("ct state vmap { established : accept, invalid : drop }")],
  [true, iptables(DROP, "-N DOCKER", "-A FORWARD -g DOCKER", `-A DOCKER -i ${BRIDGE} -j ACCEPT`)],
  [true, iptables(DROP, "-A FORWARD -i br-+ ! -o docker0 -j ACCEPT")],
  [true, iptables(DROP, "-A FORWARD -o out0 -m conntrack --ctstate NEW,ESTABLISHED -j ACCEPT")],
  [true, iptables(DROP, "-A FORWARD -s 172.31.0.0/24 -j ACCEPT")],
  [true, nft(`iifname { "docker0", "${BRIDGE}" } ct state new accept`)],
  [true, nft('iifname "br-*" jump ours', "chain ours { accept; };")],
  [true, nft(`iifname vmap { "${BRIDGE}" : accept }`)],
];

Deno.test("the agent tells whether a bridge of Docker has egress", async (t) => {
  await using lab = await TestLab.start();
  await using watcher = new Watcher();
  const host = await lab.addHost("host", { address: "192.0.2.1/24", routes: [] });
  const machine = new MachineHost(watcher, { open: () => null });
  machine.openHostNamespace = () => openNamespace(host.netns);
  machine.readHostNetFile = () => null;
  const kernel = dockerKernelOf(machine);
  const sh = (script) => host.exec("sh", "-ec", script);
  await sh(`ip netns add box; ip netns add world
    ip link add ${BRIDGE} up type bridge; ip address add 172.31.0.1/24 dev ${BRIDGE}
    ip link add veth0 master ${BRIDGE} up type veth peer name eth0 netns box
    ip link add out0 up type veth peer name eth0 netns world
    ip address add 203.0.113.1/24 dev out0
    ip -n box address add 172.31.0.2/24 dev eth0; ip -n world address add 203.0.113.2/24 dev eth0
    for name in box world; do ip -n $name link set eth0 up; done
    ip -n box route add default via 172.31.0.1`);
  const send = "ip netns exec box bash -c 'echo >/dev/udp/203.0.113.2/9'";

  await t.step("forwarding", async () => {
    await sh("sysctl net.ipv4.ip_forward=0");
    assert(kernel.lacksForwarding(BRIDGE) && kernel.lacksForwarding("absent0"));
    await sh("sysctl net.ipv4.ip_forward=1");
    assert(!kernel.lacksForwarding(BRIDGE));
    assert.deepEqual(kernel.listBridges(), [BRIDGE]);
  });

  await t.step("a table of the nftables backend masquerades only if it is whole", async () => {
    await loadRules({ sh }, PARTIAL_TABLE);
    assert(!kernel.hasMasquerade(BRIDGE));
    await loadRules({ sh }, wholeTable(BRIDGE));
    assert(kernel.hasMasquerade(BRIDGE) && !kernel.hasMasquerade("docker_gwbridge"));
    await sh("nft flush chain ip docker-bridges nat-POSTROUTING");
    assert(!kernel.hasMasquerade(BRIDGE));
  });

  await t.step("a policy is blamed only if it drops a container's first packet", async () => {
    await sh("ip netns exec box ping -c 1 -w 30 172.31.0.1");
    for (const [passes, script] of FIREWALLS) {
      // The kernel forwards the datagram before the call that sends it returns.
      const counted = await sh(`nft flush ruleset
        ${script}
        nft 'table ip probe { chain late { type filter hook forward priority 100; udp dport 9 counter; }; }'
        ${send}; nft list table ip probe`);
      assert.equal(/packets 1 /.test(counted), passes, script);
      assert.equal(kernel.findDroppingChain(BRIDGE) === undefined, passes, script);
    }
  });
});
