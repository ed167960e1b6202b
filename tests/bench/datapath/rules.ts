/**
 * The rows of `datapath` about rules: a closed network against a table by hand, 1,000 rules against one, and the time until
 * a new rule holds.
 *
 * @module
 */
import type { RuleRequest } from "../../../src/protocol/schema/rule.ts";
import { type ClusterHost, withCluster } from "../../lab/cluster/cluster.ts";
import { pause, waitFor } from "../../lab/cluster/wait.ts";
import { UdpSocket } from "../../lab/traffic/sockets.ts";
import {
  connectionRate,
  packetRate,
  type Path,
  prefixed,
  startAcceptor,
  startReceivers,
  tcpThroughput,
} from "../load/traffic.ts";
import { report, runPair, runPairs } from "../pairs.ts";
import { HAND_MADE_WORKLOAD, handMadeAddress, setUpByHand } from "../peers/hand_made.ts";
import { spread } from "../statistics.ts";

interface Options {
  readonly pairs: number;
  readonly seconds: number;
}

const MANY = 1000;
/** How many rules are added and timed. */
const ADDITIONS = 20;
const MEASURED: RuleRequest = { from: "client", to: "server" };

/** Each has two names of its own, and every tenth has a range of ports. The last is that of the measured traffic. */
function manyRules(): RuleRequest[] {
  const others = Array.from({ length: MANY - 1 }, (_, number): RuleRequest => ({
    from: number % 2 === 0 ? "client" : `client${number}`,
    to: number % 3 === 0 ? "server" : `server${number}`,
    ports: [{ first: 10_000 + number, last: 10_000 + number + (number % 10 === 0 ? 100 : 0) }],
  }));
  return [...others, MEASURED];
}

/** A closed network of this name, with `client` on the first host and `server` on the second. */
async function closedPath(
  [one, two]: readonly ClusterHost[],
  name: string,
  rules: readonly RuleRequest[],
) {
  await one.createNetwork(name, { defaultAction: "deny" });
  await one.socket.post(`/v1/networks/${name}/rules`, { rules });
  const client = await one.addWorkload(name, [name], { name: "client" });
  const server = await two.addWorkload(name, [name], { name: "server" });
  await waitFor("the rule to hold", () => client.reaches(server.ip));
  const path: Path = { label: "ours", from: one.lab, to: two.lab, netns: name, ip: server.ip };
  return { path, mtuBytes: server.attachment.interfaces[0].mtuBytes };
}

/** A person's table: answers pass by their state, and first packets by one set. It has the family that the agent's has. */
async function pathByHand([one, two]: readonly ClusterHost[], mtuBytes: number): Promise<Path> {
  const [left, right] = [{ host: one.lab, number: 1 }, { host: two.lab, number: 2 }];
  await setUpByHand(left, right, mtuBytes);
  const isBridge = /bridge agent_rules/.test(
    await one.sh("ip netns exec agent-one nft list tables"),
  );
  console.log(`the tables have the family ${isBridge ? "bridge" : "inet, behind br_netfilter"}`);
  const table = `table ${isBridge ? "bridge" : "inet"} rules {
    set pairs { type ipv4_addr . ipv4_addr; elements = { ${handMadeAddress(left)} . ${
    handMadeAddress(right)
  } }; }
    chain forward { type filter hook forward priority 0; policy drop
      ct state established,related accept
      meta protocol arp accept
      ip saddr . ip daddr @pairs accept
    }
  }`;
  for (const host of [one, two]) {
    await host.lab.exec("ip", "netns", "exec", "hand-box", "nft", table);
    if (!isBridge) {
      await host.sh("ip netns exec hand-box sysctl -qw net.bridge.bridge-nf-call-iptables=1");
    }
  }
  return {
    label: "by hand",
    from: one.lab,
    to: two.lab,
    netns: HAND_MADE_WORKLOAD,
    ip: handMadeAddress(right),
  };
}

async function compare(
  prefix: string,
  title: string,
  paths: readonly [Path, Path],
  { pairs, seconds }: Options,
) {
  const titles = {
    [`${prefix}_tcp1`]: [`${title}, TCP, Gbit/s`, 2],
    [`${prefix}_pps`]: [`${title}, packets, 1000/s`, 1],
    [`${prefix}_connections`]: [`${title}, connections/s`, 0],
  } as const;
  const measurements = [tcpThroughput(1, seconds), packetRate(seconds), connectionRate(seconds)]
    .map((measurement) => prefixed(prefix, measurement));
  await runPair(paths, measurements);
  return report(await runPairs(paths, measurements, { pairs, titles }), titles);
}

/** From the request until a datagram of each host has reached a workload on the next host, in a network with 1,000 rules. */
async function timeNewRules(hosts: readonly ClusterHost[]): Promise<readonly number[]> {
  const workloads = [];
  for (const host of hosts) {
    workloads.push(await host.addWorkload("peer", ["many"], { aliases: ["peer"] }));
  }
  const timesMs: number[] = [];
  for (let port = 20_000; port < 20_000 + ADDITIONS; port++) {
    using stack = new DisposableStack();
    const sockets = workloads.map(({ netns, ip }) =>
      stack.use(UdpSocket.open(netns, { ip, port }))
    );
    const rule = {
      from: "peer",
      to: "peer",
      protocol: "udp",
      ports: [{ first: port, last: port }],
    };
    const beganMs = performance.now();
    const added = hosts[0].socket.post("/v1/networks/many/rules", { rules: [rule] });
    while (!sockets.every((socket) => socket.hasSome(0))) {
      if (performance.now() - beganMs > 30_000) throw new Error("A new rule does not hold");
      await pause(1);
      for (const [place, socket] of sockets.entries()) {
        socket.send(new Uint8Array(1), workloads[(place + 1) % workloads.length].ip, port);
      }
    }
    timesMs.push(performance.now() - beganMs);
    await added;
  }
  return timesMs;
}

/** Measures and prints the rows. */
export function ruleRows(options: Options): Promise<Record<string, number>> {
  return withCluster(3, async ({ hosts }) => {
    const { path: one, mtuBytes } = await closedPath(hosts, "one", [MEASURED]);
    const { path: many } = await closedPath(hosts, "many", manyRules());
    const byHand = await pathByHand(hosts, mtuBytes);
    for (const path of [one, many, byHand]) {
      await startReceivers(path);
      await startAcceptor(path);
    }
    const againstHand = await compare("rules", "rules", [one, byHand], options);
    console.log(`\n"ours" has ${MANY} rules now, and "by hand" is our network with one rule`);
    const againstOne = await compare("many_rules", `${MANY} rules`, [many, {
      ...one,
      label: "by hand",
    }], options);
    const { median, max } = spread(await timeNewRules(hosts));
    console.log(
      `\na new rule holds on ${hosts.length} hosts after ${median.toFixed(0)} ms; at most ${
        max.toFixed(0)
      } ms of ${ADDITIONS}`,
    );
    return {
      ...againstHand,
      ...againstOne,
      new_rule_ms: Math.round(median),
      new_rule_max_ms: Math.round(max),
    };
  });
}
