// needs: root vxlan
import assert from "node:assert/strict";
import { Cluster, withHosts } from "../lab/cluster/cluster.ts";
import { voters } from "../lab/cluster/managers.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { authorityOf, movedFrom, readFile, ROOTS } from "./authority.ts";

Deno.test(
  "removing a manager replaces the root and kills the tokens; a root from outside follows",
  { sanitizeOps: true, sanitizeResources: true },
  () =>
    withHosts(3, async (_lab, [one, two, late]) => {
      assert(one && two && late);
      await Cluster.form([one, two], { managers: 2 });
      await voters([one, two], 2);
      const first = readFile(one, ROOTS);
      const old = await one.createToken();
      assert.match(
        (await one.agent("node", "rm", "host2")).stderr,
        /The root CA is being replaced/,
      );
      const { token, id } = await one.createToken({ uses: 2 });
      await late.must("join", one.address, "--token", token);
      const second = await movedFrom(first, [one, late]);
      await waitFor("the removed manager to learn it", () => /was removed/.test(two.log(100)));
      await two.agent("leave", "--force");
      assert.match(await one.must("token", "ls"), new RegExp(`${old.id} .* dead`));
      assert.match(
        (await two.agent("join", one.address, "--token", old.token)).stderr,
        /token is revoked/,
      );

      const rotate = [
        "ca",
        "rotate",
        "--wait",
        "--external-cert",
        "/run/root.pem",
        "--external-key",
        "/run/root.key",
      ];
      await one.sh("cd /run; echo no | tee root.pem root.key");
      const [, advice] = /`(openssl .*)`/.exec((await one.agent(...rotate)).stderr) ?? [];
      assert.equal((await authorityOf(one)).rootNumber, 1);
      await one.sh(`cd /run; ${advice}`);
      const said = await one.must(...rotate);
      const [, join = ""] =
        new RegExp(`${id} for workers is revoked.*\n +agent (join .*)`).exec(said) ?? [];
      await two.must(...join.split(" "));
      assert.equal(await movedFrom(second, [one, two, late]), readFile(one, "/run/root.pem"));
      const [, secret = ""] = readFile(one, "/run/root.key").split("\n");
      assert(!one.log(10_000).includes(secret));
    }),
);

Deno.test("a worker drops the old root when the leader of two managers leaves", () =>
  withHosts(3, async (_lab, [one, two, worker]) => {
    assert(one && two && worker);
    await Cluster.form([one, two, worker], { managers: 2 });
    await voters([one, two], 2);
    const first = readFile(one, ROOTS);
    // The worker is a little late in finding the next leader.
    const pid = worker.agentPid();
    await Promise.all([
      worker.sh(`kill -STOP ${pid}; sleep 1.5; kill -CONT ${pid}`),
      one.must("leave"),
    ]);
    await movedFrom(first, [two, worker]);
  }));
