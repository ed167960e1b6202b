// needs: root vxlan
import assert from "node:assert/strict";
import type { HostStatus } from "../../src/model/mod.ts";
import { type ClusterHost, withCluster } from "../lab/cluster/cluster.ts";
import { newPairChecked } from "../lab/cluster/network_checks.ts";
import { waitFor } from "../lab/cluster/wait.ts";

const NOT_AS_WANTED = 5;
const FIREWALL = "INPUT -p udp --dport 19999 -j DROP";
/** The text in the status of both hosts, in `network inspect` and in the log. */
const REASON = /packets leave host1 but do not reach host2: the firewall of host2.* UDP port 19999/;

const faultsOf = async ({ socket }: ClusterHost) =>
  (await socket.get<HostStatus>("/v1/self")).faults;

Deno.test(
  "a firewall that is closed later is reported with hosts, direction and reason, until it is open again",
  { sanitizeOps: true, sanitizeResources: true },
  () =>
    withCluster(2, async (cluster) => {
      const [one, two] = [cluster.host(1), cluster.host(2)];
      await one.createNetwork("shop");
      const near = await one.addWorkload("near", ["shop"]);
      const far = await two.addWorkload("far", ["shop"]);
      await newPairChecked(one);
      await two.sh(`iptables-legacy -w -I ${FIREWALL}`);
      assert(!await near.reaches(far.ip));
      // A busy host may begin too late to take part.
      const stdout = await waitFor("both hosts to try at the same time", async () => {
        const { status, stdout } = await one.agent("network", "check", "shop");
        assert.equal(status, NOT_AS_WANTED);
        return !stdout.includes("not-checked") && stdout;
      });
      assert.match(stdout, /^host1 +host2 +firewall +firewall\nhost2 +host1 +ok +ok\n1 of 2 /m);
      assert.match(stdout, REASON);
      for (const host of [one, two]) {
        await waitFor(
          `${host.name} to report it`,
          async () => (await faultsOf(host)).length === 1,
        );
        for (const command of ["status", "doctor"]) {
          const said = await host.agent(command);
          assert.equal(said.status, NOT_AS_WANTED);
          assert.match(said.stdout, REASON);
        }
      }
      assert.match(await one.must("network", "inspect", "shop"), REASON);
      assert.match(one.log(100), REASON);
      await two.sh(`iptables-legacy -w -D ${FIREWALL}`);
      for (const host of [one, two]) {
        await waitFor(`${host.name} to forget it`, async () => (await faultsOf(host)).length === 0);
      }
      assert.match(one.log(100), /Packets reach the other host again/);
      assert(await near.reaches(far.ip));
    }),
);
