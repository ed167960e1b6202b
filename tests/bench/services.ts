// needs: root vxlan nft
/**
 * Failed requests of a service in a rolling update, with a hung replica, and after a host has died. Then the speed of a
 * virtual IP beside one rule of NAT by hand, and that of 1,000 services beside one.
 *
 * Usage: scripts/bench services [--pairs N] [--seconds N] [--services N] [--speed]
 *
 * `--speed` leaves the events out. The rule by hand is in the client's own namespace, which is the cheapest place for it.
 *
 * @module
 */
import { parseArgs } from "node:util";
import type { ServiceView } from "../../src/protocol/schema/mod.ts";
import { Cluster, type ClusterHost, withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import type { TestLab } from "../lab/hosts.ts";
import { ServiceUnderLoad } from "../lab/services/events.ts";
import { addService } from "../lab/services/replicas.ts";
import {
  connectionRate,
  type Path,
  startAcceptor,
  startReceivers,
  tcpThroughput,
} from "./load/traffic.ts";
import { report, runPairs, type Titles } from "./pairs.ts";

const { values } = parseArgs({
  options: {
    pairs: { type: "string", default: "6" },
    seconds: { type: "string", default: "1" },
    services: { type: "string", default: "1000" },
    speed: { type: "boolean" },
  },
});

const titles: Titles = {
  tcp1: ["TCP, 1 stream, Gbit/s", 2],
  connections: ["new connections a second", 0],
};
/** Of `iperf3` and of `connections.ts`. */
const ports = [{ port: 5201 }, { port: 7 }];
/** Maximum number of aliases of a workload. */
const ALIASES = 8;

async function measureEvents(lab: TestLab, hosts: readonly ClusterHost[]) {
  const [manager] = hosts;
  await manager.createNetwork("shop");
  await addService(manager, "--port 80 --check http:/healthz");
  const service = await ServiceUnderLoad.start(hosts);
  const events = {
    rollingUpdate: await service.rollOut((name) => manager.must("service", "drain", name)),
    hungReplica: await service.hang(),
    deadWorker: await service.pullCable(lab, hosts[2]),
    deadManager: await service.pullCable(lab, manager),
  };
  await service.end();
  console.log(events);
  return events;
}

/** A network with this many services, each with a replica. Without any, the client translates by hand. */
async function makePath(
  [one, two]: readonly ClusterHost[],
  number: number,
  count: number,
): Promise<Path> {
  const netns = `bench${number}`;
  await one.createNetwork(netns, { subnet: `10.${70 + number}.0.0/20`, internal: true });
  const names = Array.from({ length: count }, (_, at) => `s${at}`);
  for (const name of names) {
    await one.socket.post<ServiceView>(`/v1/networks/${netns}/services`, { name, ports });
  }
  for (let at = 1; at < count; at += ALIASES) {
    await one.socket.post(`/v1/networks/${netns}/endpoints`, {
      node: "host3",
      aliases: names.slice(at, at + ALIASES),
    });
  }
  const server = await two.addWorkload(netns, [netns], { aliases: ["s0"] });
  const client = await one.addWorkload(netns, [netns]);
  const ip = `10.${70 + number}.15.254`;
  if (count === 0) {
    await client.sh(
      `nft 'table ip t { chain c { type nat hook output priority -100; ip daddr ${ip} dnat to ${server.ip}; }; }'`,
    );
  }
  const path: Path = { label: "ours", from: one.lab, to: two.lab, netns, ip };
  await startReceivers(path);
  await startAcceptor(path);
  await waitFor(`a connection to ${ip}`, () => client.sh(`timeout 2 bash -c '</dev/tcp/${ip}/7'`));
  return path;
}

async function compare(title: string, ours: Path, base: Path) {
  console.log(`\n${title}`);
  const seconds = Number(values.seconds);
  const measurements = [tcpThroughput(1, seconds), connectionRate(seconds)];
  return report(
    await runPairs([ours, { ...base, label: "by hand" }], measurements, {
      pairs: Number(values.pairs),
      titles,
    }),
    titles,
  );
}

const result = await withHosts(3, async (lab, hosts) => {
  await Cluster.form(hosts);
  const events = values.speed ? {} : await measureEvents(lab, hosts);
  // The replicas of a silent host count as backends. So the further services fill the kernel's maps, and need no workloads.
  await hosts[2].killAgent();
  const single = await makePath(hosts, 1, 1);
  const virtualIp = await compare(
    "A virtual IP, beside NAT by hand",
    single,
    await makePath(hosts, 0, 0),
  );
  const many = await makePath(hosts, 2, Number(values.services));
  await waitFor("all services to have a backend", async () => {
    const map = await hosts[0].sh(
      "ip netns exec agent_lb_bench2 nft list map ip agent_services network0",
    );
    return map.match(/ : 10\./g)?.length === Number(values.services);
  });
  return {
    ...events,
    virtualIp,
    manyServices: await compare(
      `${values.services} services; "by hand" is one service`,
      many,
      single,
    ),
  };
});
console.log(JSON.stringify(result));
