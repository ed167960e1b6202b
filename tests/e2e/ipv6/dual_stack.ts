/**
 * What holds for IPv6 on a plain and on an encrypted network.
 *
 * @module
 */
import assert from "node:assert/strict";
import type { HostInterface } from "../../../src/model/mod.ts";
import { linkLocalOf } from "../../../src/protocol/mod.ts";
import { Cluster, type ClusterHost, withHosts, type Workload } from "../../lab/cluster/cluster.ts";
import { assertTablesLoad } from "../../lab/cluster/firewalls.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { nameServerScript } from "../../lab/hosts.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import { Talks } from "../../lab/traffic/talks.ts";
import { assertForgeriesStop } from "./forgeries.ts";

const PREFIX = "fd00:64::";
/** Of a network on which no host is. */
const ELSEWHERE = "fd00:65::";

/** By the rule in docs/network/ipv6.md. */
const ip6Of = ({ ip }: { readonly ip: string }) => PREFIX + Number(ip.split(".")[3]).toString(16);
const partyOf = ({ name, lab }: ClusterHost) => ({ name, netns: lab.netns });

/** `web` and `job` are on the first host, `db` is on the second. `web` and `db` are older than the network's IPv6. */
export function testDualStack(
  t: Deno.TestContext,
  { encrypted }: { encrypted: boolean },
): Promise<void> {
  return withHosts(2, async (lab, [one, two]) => {
    assert(one !== undefined && two !== undefined);
    // Each is the other's router, so what they send astray is on the wire.
    for (const [host, own, other] of [[one, 1, 2], [two, 2, 1]] as const) {
      await host.sh(`set -e; ${nameServerScript(`192.0.2.${other}`)}
        ip address add 2001:db8::${own}/64 dev eth0 nodad; ip -6 route add default via 2001:db8::${other}`);
    }
    await Cluster.form([one, two]);
    await one.createNetwork("shop", { encrypted, internal: true });
    await one.createNetwork("other", { subnet6: `${ELSEWHERE}/64` });
    const web = await one.addWorkload("web", ["shop"], { name: "web" });
    const db = await two.addWorkload("db", ["shop"], { name: "db" });
    const attachHost = async (host: ClusterHost, ...more: string[]): Promise<HostInterface> =>
      JSON.parse(await host.must("host", "attach", "shop", "--json", ...more));
    const ofTwo = await attachHost(two, "--open", "5432");
    const wire = await Capture.start({ host: lab.underlay, device: "underlay" });
    await one.must("network", "update", "shop", "--ipv6-subnet", `${PREFIX}/64`);
    const job = await one.addWorkload("job", ["shop"], { name: "job" });
    const hasAddresses = async (workload: Workload) => {
      const usable = await workload.sh("ip -6 -o address show dev eth0 -tentative");
      return [ip6Of(workload), linkLocalOf(workload.mac)].every((ip) =>
        usable.includes(`${ip}/64`)
      );
    };
    using talks = new Talks();
    const between = (from: Workload, to: Workload) => [
      talks.open(from, to, ip6Of(to), 5432),
      talks.open(from, to, ip6Of(to), 5353, { protocol: "udp", bytes: 4000 }),
      talks.open(from, to, to.ip, 5432),
    ];

    await t.step(
      "new and running workloads have both addresses, on one host and across hosts",
      async () => {
        assert.equal(job.attachment.interfaces[0]?.ip6, ip6Of(job));
        assert(await hasAddresses(job));
        await waitFor(
          "the older workloads",
          async () => await hasAddresses(web) && await hasAddresses(db),
        );
        await waitFor("the second host to know job", () => db.reaches(ip6Of(job)));
        await talks.expect({
          pass: [...between(web, db), ...between(web, job), ...between(db, job)],
        });
        const mtuBytes = encrypted ? 1416 : 1450;
        await web.sh(`set -e; ping -c 1 -W 10 -M do -s ${mtuBytes - 48} ${ip6Of(db)}
        ping -c 1 -W 10 -s 4000 ${ip6Of(db)}; ping -c 1 -W 10 ${linkLocalOf(db.mac)}%eth0`);
        assert.match(
          await one.must("endpoint", "ls", "shop"),
          new RegExp(`${db.ip} ${ip6Of(db)} `),
        );
        assert.match(await two.must("attachment", "ls"), new RegExp(ip6Of(db)));
        await waitFor("a check to pass", () => one.must("network", "check", "shop"));
      },
    );

    await t.step("a workload that has asked too early is told of a new neighbour", async () => {
      const late = { ip: "10.64.0.200" };
      // Without the announcement it would never ask again.
      await web.sh(`ip ntable change name ndisc_cache dev eth0 retrans 600000 &&
        bash -c 'echo >/dev/udp/${ip6Of(late)}/9'`);
      const { mac } = await two.addWorkload("late", ["shop"], late);
      await waitFor("the neighbour", () => web.sh(`ip neigh show ${ip6Of(late)} | grep ${mac}`));
      await web.sh("ip ntable change name ndisc_cache dev eth0 retrans 1000");
    });

    await t.step("names have AAAA and PTR records", async () => {
      const questions = `db AAAA db A -x ${ip6Of(db)} -x ${PREFIX}99 host.docker.internal AAAA`;
      assert.deepEqual(
        (await db.sh(`dig +short @${ofTwo.nameServer} ${questions}`)).trim().split("\n"),
        [ip6Of(db), db.ip, "db.shop.", ip6Of(ofTwo)],
      );
    });

    await t.step(
      "no forged packet arrives, on the same host or on a different one",
      () => assertForgeriesStop(job, ip6Of(job), ip6Of(web), [[web, ip6Of(web)], [db, ip6Of(db)]]),
    );

    await t.step("a host's interface has IPv6, and only its open ports", async () => {
      const [host, own] = [partyOf(two), ip6Of(ofTwo)];
      await web.sh(`ip route add 2001:db8::2 via ${own}; ping -c 1 -W 10 ${own}`);
      await talks.expect({
        pass: [talks.open(web, host, own, 5432), talks.open(host, web, ip6Of(web), 22)],
        stop: [talks.open(web, host, own, 22), talks.open(web, host, "2001:db8::2", 5432)],
      });
      await assertTablesLoad(two, "agent_host", "agent_gateway", "agent_subnets");
    });

    await t.step("hosts send nothing for a network's prefix to their routers", async () => {
      const send = (address: string) => `bash -c 'echo >/dev/udp/${address}/9' 2>&1 || true`;
      await waitFor(
        "the closed prefix",
        () => one.sh(`ip -6 route | grep 'unreachable ${PREFIX}/64'`),
      );
      for (const address of [ip6Of(db), `${ELSEWHERE}2`]) {
        assert.match(await one.sh(send(address)), /unreachable|No route/);
      }
      await two.sh(`${send(`${ELSEWHERE}2`)}; ${send("fd00:66::2")}`);
      await wire.sees(/fd00:66::2/);
    });

    await t.step("a restarted agent changes nothing, and damage is repaired", async () => {
      await Promise.all([one.killAgent(), two.killAgent()]);
      // Without an agent, the table stops what goes round the main routing table.
      await one.sh(`ip -6 route add default via 2001:db8::2 table 7; ip -6 rule add table 7
        bash -c 'echo >/dev/udp/${ip6Of(db)}/9'; ip -6 rule delete table 7`);
      await talks.expect({ pass: between(job, db) });
      await Promise.all([one.restartAgent(), two.restartAgent()]);
      for (const host of [one, two]) {
        assert.deepEqual(await host.plan(), []);
        assert.doesNotMatch(host.log(5), /repair/i);
      }
      await db.sh("sysctl -qw net.ipv6.conf.all.disable_ipv6=1");
      await one.sh("ip netns exec agent-shop sysctl -qw net.ipv6.conf.all.disable_ipv6=1");
      await web.sh("ip -6 neigh flush dev eth0");
      await waitFor("the repair", () => web.reaches(ip6Of(db)));
    });

    await t.step(`the wire has only ${encrypted ? "ESP" : "unicast in VXLAN"}`, async () => {
      await wire.end();
      assert.deepEqual(await wire.packets(`net ${PREFIX}/64 or net ${ELSEWHERE}/64`), []);
      const tunnel = "ip and udp portrange 19999-28191";
      // The first byte of the inner frame has the bit of groups.
      assert.deepEqual(
        await wire.packets(encrypted ? tunnel : `${tunnel} and udp[16] & 1 = 1`),
        [],
      );
      assert.notDeepEqual(
        await wire.packets(encrypted ? "esp" : `${tunnel} and udp[28:2] = 0x86dd`),
        [],
      );
    });
  });
}
