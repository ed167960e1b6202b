// needs: root vxlan nft by-name
// uses: 75097bd5
/** DNS records, connection limits and fixed sources in a cluster with a worker of 0.7.0, which knows none of them. */
import assert from "node:assert/strict";
import { withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { releasedProgram } from "./rolling.ts";

const OLD = await releasedProgram("75097bd5");
const ROUTE = "route add acme 203.0.113.0/24";

Deno.test("a worker of 0.7.0 keeps a network with records, limits and a fixed source", (t) =>
  withHosts(2, async (_, [manager, old]) => {
    const run = (line) => manager.must(...line.split(" "));
    await manager.must("init");
    const { token } = await manager.createToken();
    await old.lab.exec(OLD, "join", manager.address, "--token", token);
    await run("network create acme");
    await run("netns add near acme --name near");
    await old.lab.exec(OLD, "netns", "add", "far", "acme", "--name", "far");

    /** A new workload shows that the worker has accepted the newest projection, and not merely kept its old one. */
    const keepsNetwork = async (name) => {
      await old.lab.exec(OLD, "netns", "add", name, "acme", "--name", name);
      const endpoints = await manager.list("networks/acme/endpoints");
      const { ip } = endpoints.find((one) => one.name === "near");
      for (const from of ["far", name]) {
        await waitFor(
          `${from} to reach the manager's workload`,
          () => old.sh(`ip netns exec ${from} ping -c1 -W1 ${ip}`),
        );
      }
    };
    const doctor = async () => (await manager.agent("doctor")).stdout.replace(/\s+/g, " ");

    await t.step("it is reported as unable to serve records", async () => {
      await run("record add acme erp.corp.example --to 192.168.7.20");
      assert.match(
        (await manager.agent("record", "add", "acme", "*.shop.example", "--to", "near")).stderr,
        /Workloads on host2 do not resolve DNS records/,
      );
      await keepsNetwork("named");
      assert.match(await doctor(), /The DNS records of acme do not work on host2/);
    });

    await t.step("it is reported as unable to enforce limits", async () => {
      await run("network update acme --max-connections 5000 --max-connection-rate 200");
      await keepsNetwork("limited");
      assert.match(await doctor(), /The connection limits of acme are not enforced on host2/);
    });

    await t.step("it is refused as a router with a source, and as a standby", async () => {
      const isRefused = async (options) => {
        const line = `${ROUTE} --node ${old.name} --source ${old.address} ${options}`;
        const { status, stderr } = await manager.agent(...line.split(" "));
        assert.equal(status, 1);
        assert.match(stderr, /level 14 on its router\. Upgrade host2/);
      };
      await isRefused("--force");
      assert.deepEqual(await manager.list("routes"), []);
      await run(`${ROUTE} --node ${manager.name} --source ${manager.address}`);
      await isRefused("--standby");
      await keepsNetwork("routed");
    });
  }));
