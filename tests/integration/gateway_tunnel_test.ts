// needs: root vxlan nft
import assert from "node:assert/strict";
import type { PublishedPort } from "../../src/model/mod.ts";
import { greeter } from "../lab/greeter.ts";
import { Scene } from "./gateway_scene.ts";
import { Lab, type LabNetwork, nodeOf, run, until } from "./overlay/overlay_lab.ts";

/** Numbers of the hosts. The last has no agent. */
const [ENTRY, TARGET, THIRD, OUTSIDE] = [1, 2, 3, 4];
const addressOf = (host: number) => `192.0.2.${host}`;
const gatewayOf = (lab: Lab, host: number) => `${lab.prefix}-${host}-agent_gateway`;

const PROTOCOLS = ["tcp", "udp"] as const;
const PORTS = PROTOCOLS.flatMap((protocol): PublishedPort[] => [
  { mode: "ingress", protocol, hostAddress: null, hostPort: 8080, port: 80 },
  { mode: "ingress", protocol, hostAddress: null, hostPort: 7000, port: 7 },
]);
const OF_HOST: PublishedPort = {
  mode: "host",
  protocol: "udp",
  hostAddress: null,
  hostPort: 9090,
  port: 80,
};

/** Host numbers: all members, and those behind the ports. */
interface Roles {
  readonly members?: readonly number[];
  readonly serving?: readonly number[];
  readonly standby?: readonly number[];
}

async function apply(
  lab: Lab,
  { members = [ENTRY, TARGET, THIRD], serving = [TARGET], standby = [] }: Roles = {},
): Promise<void> {
  const behind = [...serving, ...standby];
  const portsOf = (host: number) => behind.includes(host) ? PORTS : [];
  const shop: LabNetwork = {
    name: "shop",
    internal: false,
    endpoints: [
      { host: TARGET, number: 2, workload: "web", ports: [...portsOf(TARGET), OF_HOST] },
      { host: TARGET, number: 20, workload: "store" },
      { host: THIRD, number: 3, workload: "cart", ports: portsOf(THIRD) },
    ],
  };
  const more = behind.length === 0 ? {} : {
    ingress: PORTS.map(({ protocol, hostPort }) => ({
      protocol,
      hostPort,
      vtepAddresses: serving.map(addressOf),
      standby: standby.map(addressOf),
    })),
    ingressHosts: members.map((host) => ({
      nodeId: nodeOf(host),
      vtepAddress: addressOf(host),
      mtuBytes: 1450,
    })),
  };
  for (const host of members.filter((host) => host !== OUTSIDE)) {
    const reconciler = lab.reconciler(host);
    reconciler.setDesired(lab.desired(host, [shop], more));
    assert.deepEqual((await reconciler.settled()).problems, []);
    assert.deepEqual(await reconciler.plan(), []);
  }
}

Deno.test("the tunnel between gateways, on hosts with FORWARD DROP, strict rp_filter and routing by marks", (t) =>
  Lab.run(4, async (lab) => {
    const scene = new Scene();
    try {
      for (const host of [ENTRY, TARGET, THIRD].map((host) => lab.host(host))) {
        await lab.in(host, "iptables-nft -P FORWARD DROP");
        await lab.in(host, "sysctl -qw net.ipv4.conf.all.rp_filter=1");
        await lab.in(host, "ip rule add not fwmark 0/0xffffffff prohibit");
      }
      for (const name of ["web", "cart"]) {
        await lab.addWorkload(name);
        await scene.serve(lab.workload(name), name);
      }
      await lab.addWorkload("store");
      await scene.ready(lab.workload("web"), "echo", 7);
      await apply(lab);
      const steps: readonly [string, (lab: Lab, scene: Scene) => Promise<void>][] = [
        ["keeps the address of each kind of client, and shows no overlay address", keepsAddress],
        ["answers a client that asks two hosts from one port by each of them", answersByEach],
        ["carries large transfers for a client that gets no ICMP", carriesLarge],
        ["accepts packets only from members, and only for ports of every host", isClosed],
        ["keeps TCP connections to a silent host, and moves UDP flows", standsBy],
        ["is repaired after manual changes", isRepaired],
        ["sends no answer by the uplink when the route to a peer is missing", failsClosed],
        ["leaves nothing of a former member, and nothing at all after the last port", ends],
      ];
      for (const [name, test] of steps) await t.step(name, () => test(lab, scene));
    } finally {
      await scene.close();
    }
  }));

async function fromOutside(lab: Lab, ...args: readonly (string | number)[]): Promise<string> {
  return (await lab.in(lab.host(OUTSIDE), greeter(...args).join(" "))).trim();
}

/** What the target's underlay sees while `action` runs. */
function captureAtTarget(lab: Lab, filter: string, action: () => Promise<void>): Promise<string> {
  return lab.capture(TARGET, `icmp or (${filter})`, /echo reply/, async () => {
    await action();
    await lab.in(lab.host(OUTSIDE), `ping -c 1 ${addressOf(TARGET)}`);
  });
}

async function keepsAddress(lab: Lab, scene: Scene): Promise<void> {
  const clients = [
    [lab.host(OUTSIDE), addressOf(ENTRY), OUTSIDE],
    [lab.host(ENTRY), "127.0.0.1", ENTRY],
    [lab.host(TARGET), addressOf(ENTRY), TARGET],
    [lab.workload("web"), addressOf(ENTRY), TARGET],
    [lab.workload("cart"), addressOf(THIRD), THIRD],
  ] as const;
  const packets = await captureAtTarget(lab, "ip", async () => {
    for (const [client, address, seen] of clients) {
      for (const protocol of PROTOCOLS) {
        const answer = await scene.ask(client, address, 8080, protocol);
        assert.equal(answer, `web sees ${addressOf(seen)}`, `${client} ${protocol}: ${answer}`);
      }
    }
  });
  assert.match(packets, /vni 4095/);
  assert.doesNotMatch(packets, / 10\.64\./);
}

async function answersByEach(lab: Lab): Promise<void> {
  const hosts = [ENTRY, THIRD, TARGET, ENTRY].map(addressOf);
  assert.equal(await fromOutside(lab, "each", 8080, ...hosts), hosts.join(" "));
}

async function carriesLarge(lab: Lab, scene: Scene): Promise<void> {
  const outside = lab.host(OUTSIDE);
  await lab.in(
    outside,
    "iptables-nft -A INPUT -p icmp --icmp-type destination-unreachable -j DROP",
  );
  await scene.ready(outside, "hold", addressOf(ENTRY), 7000);
  assert.equal(await fromOutside(lab, "bounce", addressOf(ENTRY), 7000), "4000");
}

async function isClosed(lab: Lab, scene: Scene): Promise<void> {
  const [forger, web, target] = [lab.host(OUTSIDE), lab.workload("web"), addressOf(TARGET)];
  // Packets for 192.0.2.3 look as if they had entered by that member.
  await run(`ip -n ${forger} link add forged up type vxlan id 4095 dstport 19999 remote ${target}
    for address in 192.0.2.3 10.64.0.2; do
      ip -n ${forger} neigh add $address lladdr 02:00:c0:00:02:02 dev forged
    done
    ip -n ${forger} address add 10.64.0.20/32 dev forged
    ip netns exec ${web} iptables-nft -A INPUT -p udp`);
  const arrives = async (source: string, address: string, port: number) => {
    await run(`ip netns exec ${web} iptables-nft -Z
      ip -n ${forger} route add ${address} dev forged src ${source}
      ip netns exec ${forger} bash -c 'echo >/dev/udp/${address}/${port}'
      ip -n ${forger} route delete ${address}`);
    // This connection comes after the datagram.
    assert.ok(await scene.ask(forger, target, 8080));
    return !/-p udp -c 0 /.test(await lab.in(web, "iptables-nft -v -S INPUT"));
  };
  const own = addressOf(OUTSIDE);
  assert.ok(!await arrives(own, "192.0.2.3", 8080), "from an outsider");
  await apply(lab, { members: [ENTRY, TARGET, THIRD, OUTSIDE] });
  assert.ok(await arrives(own, "192.0.2.3", 8080), "from a member");
  assert.ok(!await arrives(own, "192.0.2.3", 9090), "for a port of the host");
  assert.ok(!await arrives(own, "10.64.0.2", 80), "for a workload's address");
  assert.ok(!await arrives("10.64.0.20", "192.0.2.3", 8080), "from a workload's address");
  await lab.in(forger, "ip link delete forged");
}

async function standsBy(lab: Lab, scene: Scene): Promise<void> {
  const [outside, entry] = [lab.host(OUTSIDE), addressOf(ENTRY)];
  const finish = await scene.ready(outside, "hold", entry, 7000);
  const flow = scene.start(outside, "flow", entry, 8080);
  let heard = "";
  const hearing = flow.stdout.pipeThrough(new TextDecoderStream())
    .pipeTo(new WritableStream({ write: (text) => void (heard += text) }));
  await until("web's answer", () => Promise.resolve(heard.includes("web")));
  await apply(lab, { serving: [THIRD], standby: [TARGET] });
  assert.equal(
    await fromOutside(lab, "survey", "tcp", entry, 8080),
    `cart sees ${addressOf(OUTSIDE)}`,
  );
  await until("cart's answer", () => Promise.resolve(heard.includes("cart")));
  flow.kill("SIGKILL");
  await hearing;
  const finished = await finish();
  await apply(lab);
  assert.equal(finished, "done");
}

/** Manual changes. `$GW` is the gateway's namespace. */
const DAMAGES = [
  "ip -n $GW rule flush priority 2",
  "ip netns exec $HOST nft flush ruleset",
  "ip netns exec $GW nft flush ruleset",
  "ip -n $GW link delete agent_tunnel",
  "ip -n $GW link set agent_tunnel down",
];

async function isRepaired(lab: Lab, scene: Scene): Promise<void> {
  const finish = await scene.ready(lab.host(OUTSIDE), "hold", addressOf(ENTRY), 7000);
  for (const damage of DAMAGES) {
    for (const host of [ENTRY, TARGET]) {
      await run(`HOST=${lab.host(host)} GW=${gatewayOf(lab, host)}; ${damage}`);
      await until(
        `repair of: ${damage}`,
        async () =>
          await scene.ask(lab.host(OUTSIDE), addressOf(ENTRY), 8080) !== null &&
          (await lab.reconciler(host).plan()).length === 0,
      );
    }
  }
  assert.equal(await finish(), "done");
}

async function failsClosed(lab: Lab, scene: Scene): Promise<void> {
  await lab.reconciler(TARGET).close();
  await lab.in(gatewayOf(lab, TARGET), "ip rule flush priority 2");
  // Otherwise the host would drop such an answer itself.
  await lab.in(lab.host(TARGET), "nft flush chain ip agent_gateway forward");
  await lab.in(lab.host(TARGET), "sysctl -qw net.ipv4.conf.all.rp_filter=0");
  const packets = await captureAtTarget(
    lab,
    "udp and not port 19999 and not dst port 8080",
    async () => {
      await lab.in(lab.host(OUTSIDE), `bash -c 'echo >/dev/udp/${addressOf(ENTRY)}/8080'`);
      assert.ok(await scene.ask(lab.host(OUTSIDE), addressOf(TARGET), 8080));
    },
  );
  lab.start(TARGET);
  assert.doesNotMatch(packets, /VXLAN|vxlan|UDP/);
}

async function ends(lab: Lab): Promise<void> {
  const list =
    "ip link; ip rule; ip route show table all; ip neigh show nud permanent; bridge fdb; nft list ruleset";
  const objects = () => lab.in(gatewayOf(lab, TARGET), `sh -c '${list}'`);
  await apply(lab);
  await apply(lab, { members: [ENTRY, TARGET] });
  assert.doesNotMatch(await objects(), /192\.0\.2\.3|c0000203/);
  await apply(lab, { serving: [] });
  assert.doesNotMatch(await objects(), /tunnel|fwmark|ct mark/);
  assert.doesNotMatch(await lab.in(lab.host(ENTRY), "nft list ruleset"), /agent(?!_subnets)/);
  assert.ok(!lab.has(gatewayOf(lab, ENTRY)));
}
