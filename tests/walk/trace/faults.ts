/**
 * Faults for random places on the way between two workloads.
 *
 * @module
 */
import { nftRule } from "../../e2e/trace/traces.ts";
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { ROUTER } from "../model.ts";
import type { Walk } from "../walk.ts";

/** A named namespace with the server of probe.py. */
export interface Peer {
  readonly name: string;
  readonly host: ClusterHost;
  readonly pid: number;
  readonly ip: Readonly<Record<4 | 6, string>>;
}

export interface Call {
  readonly from: Peer;
  readonly to: Peer;
  readonly family: 4 | 6;
  readonly protocol: "tcp" | "udp";
}

export interface PlantedFault {
  /** Where the scripts run, and what the trace has to name. */
  readonly at: Peer | ClusterHost | "switch";
  readonly scripts: readonly [plant: string, remove: string];
  /** What the trace says of it. Absent: it does no harm to this call. */
  readonly said?: RegExp;
}

const WRONG_MAC = "02:00:00:00:99:99";
const VXLAN = "udp dport 19999";
const HOOKS = ["prerouting", "input", "output", "postrouting"];

/** One end, and the other. */
function ends(walk: Walk, { from, to }: Call): readonly Peer[] {
  return walk.pick([[from, to], [to, from]]);
}

function hosts(walk: Walk, call: Call): readonly ClusterHost[] {
  walk.require(call.from.host !== call.to.host);
  return ends(walk, call).map(({ host }) => host);
}

/** A rule at a random hook of a workload, of a host, or of the switch. */
function anywhere(walk: Walk, call: Call, rule: string): PlantedFault {
  const [kind, hook] = [walk.pick(["workload", "host", "switch"]), walk.pick(HOOKS)];
  if (kind === "workload") {
    const [at] = ends(walk, call);
    const port = (at === call.to) === (HOOKS.indexOf(hook) < 2) ? "dport" : "sport";
    return { at, scripts: nftRule(hook, `${call.protocol} ${port} 80 ${rule}`) };
  }
  const [host] = hosts(walk, call);
  if (kind === "host") return { at: host, scripts: nftRule(hook, `${VXLAN} ${rule}`) };
  return {
    at: "switch",
    scripts: nftRule("forward", `ip saddr ${host.address} ${VXLAN} ${rule}`, "bridge"),
  };
}

function tcFilter(side: string, match: string): PlantedFault["scripts"] {
  return [
    `ip tuntap add sink mode tap; tc qdisc add dev eth0 clsact; tc filter add dev eth0 ${side} ${match} action mirred egress redirect dev sink`,
    "tc qdisc delete dev eth0 clsact; ip link delete sink",
  ];
}

function neighbour(address: string): PlantedFault["scripts"] {
  return [
    `ip neighbour replace ${address} lladdr ${WRONG_MAC} dev eth0`,
    `ip neighbour delete ${address} dev eth0`,
  ];
}

function ownFile({ name }: Peer, file: string, text: string): PlantedFault["scripts"] {
  const path = `/etc/netns/${name}/${file}`;
  return [`cp ${path} /run/kept; echo ${text} >${path}`, `cat /run/kept >${path}`];
}

export const FAULTS: Readonly<Record<string, (walk: Walk, call: Call) => PlantedFault>> = {
  none: (_, { from }) => ({ at: from, scripts: ["true", "true"] }),
  harmlessRule: (walk, call) => anywhere(walk, call, "counter accept"),
  harmlessFilter: (walk, call) => ({
    at: hosts(walk, call)[0],
    scripts: tcFilter(walk.pick(["ingress", "egress"]), "protocol ip u32 match ip dport 9 0xffff"),
  }),
  onlyProbesDropped(walk, { to, protocol }) {
    walk.require(protocol === "tcp");
    return { at: to, scripts: nftRule("input", "tcp sport > 60999 drop") };
  },
  drop: (walk, call) => ({
    ...anywhere(walk, call, "drop"),
    said: /chain mine, rule 1|something between/,
  }),
  loss(walk, call) {
    walk.require(call.protocol === "tcp");
    return {
      ...anywhere(walk, call, "numgen random mod 100 < 45 drop"),
      said: /probes are lost|chain mine, rule 1/,
    };
  },
  narrowPath(walk, call) {
    walk.require(call.protocol === "tcp" && call.from.host !== call.to.host);
    // The switch sees the segments of TCP as one large packet, so the client's answer is lost, too.
    return {
      at: "switch",
      scripts: nftRule("forward", `${VXLAN} meta length > 1300 drop`, "bridge"),
      said: /has a lower MTU/,
    };
  },
  onlyConnectionsDropped(walk, { from, to, protocol }) {
    walk.require(protocol === "tcp");
    const [at, hook] = walk.pick([[from, "output"], [to, "input"]] as const);
    const rule = `tcp dport 80 ${walk.pick(["ct state established", "tcp sport < 61000"])} ${
      walk.pick(["drop", "reject with tcp reset"])
    }`;
    return { at, scripts: nftRule(hook, rule), said: /chain mine, rule 1/ };
  },
  redirect(walk, { from, to, protocol }) {
    const [at, hook] = walk.pick([[from, "output"], [to, "prerouting"]] as const);
    const [plant, remove] = nftRule(hook, `${protocol} dport 80 redirect to :15001`);
    return {
      at,
      scripts: [plant.replace("type filter", "type nat"), remove],
      said: /redirected to \S+ port 15001: .*chain mine, rule 1/,
    };
  },
  filterOfHost: (walk, call) => ({
    at: hosts(walk, call)[0],
    scripts: tcFilter(
      walk.pick(["ingress", "egress"]),
      "protocol ip u32 match ip dport 19999 0xffff",
    ),
    said: /tc -s filter show dev eth0/,
  }),
  filterOfWorkload: (walk, call) => ({
    at: ends(walk, call)[0],
    scripts: tcFilter(
      walk.pick(["ingress", "egress"]),
      call.family === 4
        ? `protocol ip u32 match ip protocol ${call.protocol === "tcp" ? 6 : 17} 0xff`
        : `protocol ipv6 u32 match ip6 protocol ${call.protocol === "tcp" ? 6 : 17} 0xff`,
    ),
    said: /tc -s filter show dev eth0/,
  }),
  vpn(walk, call) {
    const [at, other] = hosts(walk, call);
    const rule = "pref 100 ipproto udp dport 19999 lookup 52";
    const plant =
      `ip tuntap add tun0 mode tun; ip link set tun0 up; ip route add ${other.address} dev tun0 table 52; ip rule add ${rule}`;
    return {
      at,
      scripts: [plant, `ip rule delete ${rule}; ip link delete tun0`],
      said: /leaves via tun0/,
    };
  },
  neighbourOfHost(walk, call) {
    const [at, other] = hosts(walk, call);
    walk.require(![at, other].includes(walk.model.managers[0]));
    return { at, scripts: neighbour(other.address), said: /ip neighbour delete/ };
  },
  neighbourOfWorkload(walk, call) {
    const [at, other] = ends(walk, call);
    return { at, scripts: neighbour(other.ip[call.family]), said: /ip neighbour delete/ };
  },
  blackhole(walk, call) {
    const [at, other] = ends(walk, call);
    const route = `blackhole ${other.ip[call.family]}`;
    return { at, scripts: [`ip route add ${route}`, `ip route delete ${route}`], said: /ip route/ };
  },
  pausedServer: (_, { to }) => ({
    at: to,
    scripts: [`kill -STOP ${to.pid}`, `kill -CONT ${to.pid}`],
    said: /may be paused/,
  }),
  noFreePort: (_, { from }) => ({
    at: from,
    scripts: [
      "echo 32768-60999 >/proc/sys/net/ipv4/ip_local_reserved_ports",
      "echo >/proc/sys/net/ipv4/ip_local_reserved_ports",
    ],
    said: /no free port/,
  }),
  hostsFile: (_, { from, to, family }) => ({
    at: from,
    scripts: ownFile(from, "hosts", `${to.ip[family].replace(/\w+$/, "77")} ${to.name}`),
    said: /its \/etc\/hosts returns/,
  }),
  nameServer: (_, { from }) => ({
    at: from,
    scripts: ownFile(from, "resolv.conf", `nameserver ${ROUTER}`),
    said: /returns no address/,
  }),
};
