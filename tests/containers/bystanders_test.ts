// needs: root vxlan nft bridge-nf
/**
 * Hosts with an ordinary life get random networks, routes, ranges and borders. The third host is their router, and has the
 * addresses of the company's machines. `SEED=N` chooses other commands.
 */
import assert from "node:assert/strict";
import { Cidr, IpAddress } from "../../src/base/mod.ts";

import { Cluster, type ClusterHost } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { nameServerScript } from "../lab/hosts.ts";
import { Prng } from "../sim/raft/prng.ts";
import { loadBridgeNetfilter, standardPlugins } from "./pods.ts";
import { IMAGE_ROOT, startDocker, withRuntimeHosts } from "./runtimes.ts";

const SEED = Number(Deno.env.get("SEED") ?? 1);
/** Each has every kind of command. */
const ROUNDS = 4;

const DESKS = ["10.100.7.20", "10.244.3.20", "172.22.0.9", "192.168.7.20", "100.70.0.5"];
const NAME_SERVER = "169.254.77.7";
/** On the second LAN of the second host. */
const PRINTER = "192.168.50.20";
const UNUSED = ["10.200.0.1", "172.28.0.1", "192.168.200.1"];

function serve(host: ClusterHost, port: number, netns?: string): void {
  const enter = netns === undefined ? [] : ["ip", "netns", "exec", netns];
  host.start([...enter, "chroot", IMAGE_ROOT, "httpd", "-f", "-p", `${port}`, "-h", "/www"], {
    output: "null",
  });
}

/** Tries each way once, and returns those that fail. */
async function failing(host: ClusterHost, ways: readonly (readonly [string, string])[]) {
  const script = ways.map(([netns, target]) => {
    const curl = `curl -s -o /dev/null -m 5 --noproxy '*' ${target}`;
    return `{ ${
      netns && `ip netns exec ${netns}`
    } ${curl} || echo ${host.name} ${netns} ${target}; } &`;
  });
  return (await host.sh(`${script.join("\n")}\nwait`)).split("\n").filter((line) => line !== "");
}

Deno.test("a command refuses, or leaves the hosts their ordinary life", () =>
  withRuntimeHosts(3, async (_lab, [one, two, router]) => {
    loadBridgeNetfilter();
    for (const ip of [...DESKS, NAME_SERVER]) await router.sh(`ip address add ${ip}/32 dev lo`);
    for (const host of [one, two]) {
      await host.sh(`ip route add default via ${router.address}; ${nameServerScript(NAME_SERVER)}`);
    }
    await two.sh(`set -e; ip netns add printer
      ip link add lan0 up type veth peer name eth0 netns printer
      ip address add 192.168.50.2/24 dev lan0
      ip -n printer link set eth0 up; ip -n printer address add ${PRINTER}/24 dev eth0`);
    await startDocker(two);
    await two.sh(
      `docker run -d --stop-signal KILL --name wiki -p 8080:80 busybox httpd -f -h /www &&
      ip netns attach wiki $(docker inspect -f '{{.State.Pid}}' wiki)`,
    );
    await Cluster.form([one, two]);
    await one.must("network", "create", "bank");
    await one.must("netns", "add", "teller", "bank", "--publish", "8443:80");
    await one.must("network", "create", "vault");
    await one.must("netns", "add", "safe", "vault");
    await two.must("docker", "enable");
    await waitFor("Docker's networks", () => two.sh("docker network inspect bank vault"));
    // `clerk` shares Docker's bridge with a guarded container, as `teller` shares the gateway.
    for (const [name, options] of [["clerk", "bank -p 8081:80"], ["safe", "vault"]]) {
      await two.sh(
        `docker run -d --stop-signal KILL --name ${name}2 --network ${options} busybox httpd -f -h /www &&
        ip netns attach ${name} $(docker inspect -f '{{.State.Pid}}' ${name}2)`,
      );
    }
    for (const host of [one, two, router]) serve(host, 22);
    serve(router, 53);
    serve(two, 22, "printer");
    serve(one, 80, "teller");

    const toDesks = (netns: string) => DESKS.map((ip) => [netns, `${ip}:22`] as const);
    const ofHost = [...toDesks(""), ["", `${NAME_SERVER}:53`]] as const;
    const ports = [
      `${one.address}:22`,
      `${two.address}:22`,
      `${one.address}:8443`,
      `${two.address}:8080`,
    ];
    const harm = async () =>
      (await Promise.all([
        failing(
          router,
          DESKS.flatMap((ip) => ports.map((port) => ["", `--interface ${ip} ${port}`] as const)),
        ),
        failing(one, [...ofHost, ...toDesks("teller")]),
        failing(two, [...ofHost, ...toDesks("wiki"), ["", `${PRINTER}:22`], [
          "wiki",
          `${PRINTER}:22`,
        ]]),
      ])).flat();
    await waitFor("the ordinary life", async () => (await harm()).length === 0);

    for (const action of ["count", "deny"]) {
      await one.must("network", "update", "vault", "--egress", action, "--ingress", action);
      await Promise.all([one, two].map((member) => member.must("exec", "bank", "--", "true")));
      const ofClerk = [
        failing(two, toDesks("clerk")),
        failing(router, [["", `${two.address}:8081`]]),
      ];
      assert.deepEqual((await Promise.all([harm(), ...ofClerk])).flat(), [], action);
    }
    const denied = await Promise.all([one, two].map((host) => failing(host, toDesks("safe"))));
    assert.equal(denied.flat().length, 2 * DESKS.length);

    const random = new Prng(SEED);
    const pick = <Item>(items: readonly Item[]) => random.pick(items);
    const prefix = (...lengths: number[]) =>
      `${
        Cidr.containing(
          IpAddress.parse(pick([...DESKS, PRINTER, "172.17.0.2", ...UNUSED])),
          pick(lengths),
        )
      }`;
    const networks = ["shop", "mail"];
    for (const name of networks) await one.must("network", "create", name);
    const enable = `--config-directory /run/net.d --plugin-directory ${await standardPlugins()}`;
    const anyHost = () => pick([one, two]);
    const addRoute = (): [ClusterHost, string] => [
      one,
      `route add ${pick(networks)} ${prefix(16, 20, 24, 32)} --node ${anyHost().name}${
        pick(["", " --via vpn"])
      }`,
    ];
    const makers: ((n: number) => [ClusterHost, string])[] = [
      addRoute,
      addRoute,
      (n) => [one, `network create net${n} --subnet ${prefix(16, 24)}`],
      () => [
        one,
        `network create pods --kubernetes --pod-range ${prefix(16)} --service-range ${
          prefix(16, 20)
        }`,
      ],
      () => [anyHost(), `kubernetes enable pods ${enable}`],
      () => [anyHost(), `host attach ${pick(networks)}`],
      (n) => [anyHost(), `netns add work${n} ${pick(networks)}`],
    ];
    const history: string[] = [];
    const rounds = Array.from({ length: ROUNDS }, () => random.shuffle(makers));
    // Random ranges are mostly refused. With these, there is a node in the end.
    const last: typeof makers = [
      () => [one, `rule add vault --from any --to outside:${prefix(16, 24)}`],
      () => [one, `rule add vault --from outside:${prefix(16, 24)} --to any`],
      () => [
        one,
        "network create pods --kubernetes --pod-range 10.210.0.0/16 --service-range 10.211.0.0/16",
      ],
      () => [two, `kubernetes enable pods ${enable}`],
    ];
    for (const [n, make] of [...rounds.flat(), ...last].entries()) {
      const [host, line] = make(n);
      const { status, stderr } = await host.agent(...line.split(" "));
      history.push(
        `${host.name}# agent ${line}: ${status === 0 ? "done" : stderr.replaceAll(/\s+/g, " ")}`,
      );
      if (stderr.startsWith("agent:")) continue;
      // A new workload is attached only after its host has applied all earlier changes.
      await Promise.all([one, two].map((member) => member.must("exec", "bank", "--", "true")));
      assert.deepEqual(await harm(), [], `seed ${SEED}, after\n${history.join("\n")}`);
      // Most routes go again, or they would leave no room for later commands.
      if (line.startsWith("route") && random.chance(0.7)) {
        await one.must("route", "rm", ...line.split(" ").slice(2, 4));
      }
    }
    assert.deepEqual(await harm(), [], `seed ${SEED}, after\n${history.join("\n")}`);
    const said = history.join("\n");
    assert.match(await two.sh("ls /run/net.d"), /10-agent/, said);
    assert.match(said, /is in use, and would be blocked/);
    const routed = [...said.matchAll(/route add \S+ (\S+) .*: done/g)].map(([, one]) =>
      Cidr.parse(one)
    );
    assert(routed.some((one) => DESKS.some((ip) => one.contains(IpAddress.parse(ip)))), said);
  }));
