// needs: root vxlan nft
import assert from "node:assert/strict";
import type { HostStatus } from "../../src/model/mod.ts";
import { AGENT, Cluster, type ClusterHost, STATE_DIR, withHosts } from "../lab/cluster/cluster.ts";
import { allReach, arrives, cloneDisk, complains, setAddresses } from "../lab/cluster/moves.ts";
import { pause, waitFor } from "../lab/cluster/wait.ts";

/** Duration of several rounds of reports. In this time, an accepted copy would disturb the original. */
const ROUNDS_MS = 5_000;

Deno.test(
  "a copy of a host is refused, and hosts follow their new addresses",
  { sanitizeOps: true, sanitizeResources: true },
  () =>
    withHosts(3, async (_lab, hosts) => {
      const [one, two, copy] = hosts;
      assert(one !== undefined && two !== undefined && copy !== undefined);
      await Cluster.form([one, two]);
      await refuseCopy(one, two, copy);
      await renumber(one, two);
      await letPersonChoose(one, two);
    }),
);

/** The original keeps its workloads. The status, the node list and the log name the copy. */
async function refuseCopy(one: ClusterHost, two: ClusterHost, copy: ClusterHost): Promise<void> {
  await one.createNetwork("red");
  const a = await one.addWorkload("a", ["red"]);
  const web = [AGENT, "exec", "red", "--name", "web", "--ip", "10.64.0.50", "--", "sleep", "600"];
  two.start(web, { output: "null" });
  await waitFor("the original's workload to answer", () => a.reaches("10.64.0.50"));
  const before = two.log(1000).length;

  await cloneDisk(two, copy);
  copy.startAgent();
  const { ready, lastError } = await waitFor(
    "the copy to report that two machines run as one",
    async () => {
      const status = await copy.socket.get<HostStatus>("/v1/self");
      return /Two machines run as host2/.test(status.lastError ?? "") ? status : null;
    },
  );
  assert.equal(ready, false);
  assert.match(lastError ?? "", /192\.0\.2\.3 is refused.*agent leave --force/);
  assert.match(await one.must("node", "ls"), /\nhost2: Two machines run as host2/);
  const written = await one.sh(`stat -c %s ${STATE_DIR}/store/log.db*`);
  await pause(ROUNDS_MS);
  assert(await a.reaches("10.64.0.50"));
  assert.match(await one.must("endpoint", "ls"), /web/);
  assert.equal(await one.sh(`stat -c %s ${STATE_DIR}/store/log.db*`), written);
  assert.equal(one.log(1000).split("Two machines run as host2").length, 2, "it is logged once");
  assert.equal(two.log(1000).length, before, "the original logs nothing");
  assert(copy.log(1000).split("\n").length < 12, copy.log(1000));

  assert((await complains(two, /Two machines run as host2/)).ready);

  const left = await copy.agent("leave");
  assert.notEqual(left.status, 0);
  assert.match(left.stderr, /If the refused one is the copy, run `agent leave --force`/);
  await copy.must("leave", "--force");
  await two.ready();
  assert(await a.reaches("10.64.0.50"));
}

/** Both hosts get an address in a different subnet, so neither knows where the other is. */
async function renumber(one: ClusterHost, two: ClusterHost): Promise<void> {
  const publish = [{ mode: "ingress", hostPort: 8080, port: 80 }] as const;
  const near = await one.addWorkload("near", ["red"]);
  const far = await two.addWorkload("far", ["red"], { aliases: ["far"], publish });
  await Promise.all([setAddresses(one, "198.51.100.1"), setAddresses(two, "198.51.100.2")]);
  await Promise.all([arrives(one, "198.51.100.1"), arrives(two, "198.51.100.2")]);
  await allReach([near, far]);
  assert(await near.reaches("10.64.0.50"));
  assert.match(await one.must("token", "create"), /agent join 198\.51\.100\.1/);
  for (const host of [one, two]) {
    const kernel = await host.sh(`nft list ruleset; ip -all netns exec sh -c \\
      'nft list ruleset; ip -d link; ip route show table all; ip neighbour; bridge fdb'`);
    assert.match(kernel, /vxlan id 4095 local 198\.51\.100\./, "the gateways' tunnel");
    assert.doesNotMatch(kernel, /192\.0\.2\./);
  }
}

/** A worker has two new addresses, and a name that is taken. */
async function letPersonChoose(one: ClusterHost, two: ClusterHost): Promise<void> {
  await two.sh("hostname host1");
  await setAddresses(two, "198.51.100.22", "198.51.100.23");
  const said = /This host no longer has its address 198\.51\.100\.2,.*agent advertise ADDRESS/;
  const status = await two.agent("status");
  assert.equal(status.status, 5);
  assert.match(status.stdout, /Ready +no/);
  assert.match(status.stdout, said);
  await waitFor("the cluster to know it", async () => said.test(await one.must("node", "ls")));
  assert.match(two.log(100), said);
  assert.match(
    (await two.agent("advertise", "198.51.100.99")).stderr,
    /not an address of this host/,
  );
  await two.must("advertise", "198.51.100.23");
  assert.match(await one.must("node", "ls"), /host2 .* 198\.51\.100\.23:7443/);
  await complains(two, /keeps the name host2 .* already called "host1"/);
}
