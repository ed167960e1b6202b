// needs: root vxlan all-cpus
// The load alone takes two thirds of a CPU. With less, an election and its backlog outlast the 10 s of a request.
import assert from "node:assert/strict";
import { Cluster, withHosts } from "../lab/cluster/cluster.ts";
import { leaderOf, voters } from "../lab/cluster/managers.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { Pinger } from "../lab/traffic/pinger.ts";
import {
  authorityOf,
  IDENTITY,
  movedFrom,
  onlyPending,
  readFile,
  ROOTS,
  statusWith,
} from "./authority.ts";
import { SteadyRequests } from "./steady_requests.ts";

Deno.test(
  "the root is replaced while a worker is off and the leader is killed: no request fails, no packet is lost",
  { sanitizeOps: true, sanitizeResources: true },
  () =>
    withHosts(5, async (_lab, hosts) => {
      const cluster = await Cluster.form(hosts, { managers: 3 });
      const [worker, sleeper] = [cluster.host(4), cluster.host(5)];
      await voters(hosts, 3);
      const leader = await leaderOf(hosts);
      const other = cluster.host(leader === cluster.host(2) ? 3 : 2);
      await leader.createNetwork("red");
      await leader.createNetwork("load", { subnet: "10.80.0.0/16" });
      const to = await sleeper.addWorkload("to", ["red"]);
      const from = await worker.addWorkload("from", ["red"]);
      await waitFor("the workloads to reach each other", () => from.reaches(to.ip));
      const pinger = await Pinger.start(from, to.ip);
      const [oldRoot, oldIdentity] = [readFile(other, ROOTS), readFile(other, IDENTITY)];
      await sleeper.killAgent();
      using requests = new SteadyRequests([worker, other]);

      await other.socket.post("/v1/ca/rotate", {});
      await waitFor("the first host to have both roots", () =>
        hosts.some((host) => readFile(host, ROOTS) !== oldRoot));
      await leader.killAgent();
      await onlyPending(other, leader, sleeper);
      await leader.restartAgent();
      await onlyPending(other, sleeper);
      assert.equal((await authorityOf(other)).roots.length, 2);
      assert.match(
        await other.must("ca", "status"),
        /4 of 5 hosts have moved.*agent ca give-up host5/,
      );

      await other.must("ca", "give-up", "host5");
      const root = await movedFrom(oldRoot, hosts.slice(0, 4));
      assert.equal(await statusWith(oldIdentity, await leaderOf(hosts), "/v1/nodes"), "403");
      await sleeper.restartAgent();
      assert.equal(await movedFrom(oldRoot, [sleeper]), root);

      const answered = await requests.stop();
      const pings = await pinger.stop();
      assert.deepEqual(pings.lost, []);
      console.log(`${answered} requests at 50 a second, 0 failed; ${pings.answered} pings, 0 lost`);
    }),
);
