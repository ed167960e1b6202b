// needs: root vxlan netem clock by-name
import assert from "node:assert/strict";
import type { HostStatus } from "../../src/model/mod.ts";
import { Cluster, type ClusterHost, withHosts } from "../lab/cluster/cluster.ts";
import { assertNothingLost, leaderOf, managerOf, voters, Writer } from "../lab/cluster/managers.ts";
import { pause, waitFor } from "../lab/cluster/wait.ts";
import type { TestLab } from "../lab/hosts.ts";

const HOUR_S = 3600;
const DAY_S = 24 * HOUR_S;
/** Longer than a certificate is valid. */
const AHEAD_S = 100 * DAY_S;
/**
 * Maximum time until a cluster works after its clocks are right, or its agents have started. Three agents that start at
 * once on the guest's one CPU take up to half a minute.
 */
const HEALED_MS = 90_000;
/** The link towards each host. A round trip takes twice as long. */
const LINK = "delay 100ms 10ms loss 2%";
/** How long the managers must keep their leader. A leader that is not heard is replaced earlier. */
const CALM_MS = 15_000;

Deno.test({
  name: "managers with wrong clocks and slow links",
  sanitizeOps: true,
  sanitizeResources: true,
  fn: (t) =>
    withHosts(3, async (lab, hosts) => {
      const { manager } = await Cluster.form(hosts, {
        managers: 3,
        founded: async () => {
          await t.step(
            "a manager's clock that was ahead for some seconds does no harm",
            async () => {
              await wasAhead(hosts[0]);
            },
          );
        },
      });
      await voters(hosts, 3);
      await t.step("all managers start after their certificates have expired", async () => {
        await Promise.all(hosts.map((host) => host.killAgent()));
        setClock(AHEAD_S + DAY_S);
        for (const host of hosts) host.startAgent();
        await Promise.all(hosts.map((host) => works(host)));
      });
      await manager.createNetwork("red", { subnet: "10.68.0.0/14" });
      const writers = hosts.map((host) => new Writer(host, host.name));
      await t.step(
        "a clock that jumps an hour ahead and back does not depose the leader",
        async () => {
          await keepsLeader(hosts, writers, async () => {
            for (const seconds of [HOUR_S, -HOUR_S]) {
              setClock(seconds);
              await writeAll(writers);
            }
          });
        },
      );
      await t.step(
        "with round trips of 200 ms and 2 % loss, they keep their leader",
        async () => {
          await manager.socket.patch("/v1/cluster", { settings: { managerTiming: "wide-area" } });
          await spread(lab, hosts);
          await keepsLeader(hosts, writers, async () => {
            await pause(CALM_MS);
            await writeAll(writers);
          });
        },
      );
      await t.step(
        "they replace a dead leader, and no acknowledged write is lost",
        async () => {
          const leader = await leaderOf(hosts);
          await leader.killAgent();
          await writeAll(writers.filter((_, index) => hosts[index] !== leader));
          await leader.restartAgent();
          await voters(hosts, 3);
          await Promise.all(writers.map((writer) => writer.stop()));
          await assertNothingLost(hosts, writers);
        },
      );
    }),
});

/** Sets the clock ahead for some seconds, while the only manager writes. It must still work, and others can join. */
async function wasAhead(host: ClusterHost | undefined): Promise<void> {
  assert(host !== undefined);
  const before = await expiryOf(host);
  setClock(AHEAD_S);
  await waitFor("a certificate with that time", async () => await expiryOf(host) !== before);
  await host.createNetwork("ahead");
  setClock(-AHEAD_S);
  await works(host);
}

/** Waits until a workload can be started and the certificate is valid, without any command. */
async function works(host: ClusterHost): Promise<void> {
  await waitFor(
    `${host.name} to start a workload`,
    () => host.must("exec", "ahead", "--", "true"),
    HEALED_MS,
  );
  await waitFor(`${host.name} to have a valid certificate`, async () => {
    const leftMs = Date.parse(await expiryOf(host)) - Date.now();
    return leftMs > 0 && leftMs < AHEAD_S * 1000;
  }, HEALED_MS);
}

async function expiryOf(host: ClusterHost): Promise<string> {
  return (await host.socket.get<HostStatus>("/v1/self")).certificateNotAfter;
}

async function keepsLeader(
  hosts: readonly ClusterHost[],
  writers: readonly Writer[],
  action: () => Promise<void>,
): Promise<void> {
  await writeAll(writers);
  const before = await termOf(hosts);
  await action();
  assert.equal(await termOf(hosts), before, "the leader was not replaced");
}

async function writeAll(writers: readonly Writer[]): Promise<void> {
  await Promise.all(writers.map((writer) => writer.goesOn()));
}

async function termOf(hosts: readonly ClusterHost[]): Promise<number> {
  const leader = await leaderOf(hosts);
  return await waitFor("the leader's term", async () => (await managerOf(leader))?.term);
}

async function spread(lab: TestLab, hosts: readonly ClusterHost[]): Promise<void> {
  for (const host of hosts) {
    const where = ["dev", host.lab.port, "root"];
    await lab.underlay.exec("tc", "qdisc", "add", ...where, "netem", ...LINK.split(" "));
  }
}

/** Sets the clock of the whole kernel. Only the lab's guest may be changed like this. */
function setClock(bySeconds: number): void {
  assert.equal(Deno.env.get("AGENT_LAB"), "guest");
  const to = Math.round(Date.now() / 1000) + bySeconds;
  const { success } = new Deno.Command("date", { args: ["-s", `@${to}`], stdout: "null" })
    .outputSync();
  assert(success, "the guest's clock can be set");
}
