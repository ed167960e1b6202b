// needs: root vxlan nft rules by-name
// uses: d7d01ab6
/** A backup of 0.9.0 is restored with the present program, while workers that have joined since still run 0.9.0. */
import assert from "node:assert/strict";
import { AGENT, withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { releasedProgram } from "./rolling.ts";

const OLD = await releasedProgram("d7d01ab6");

Deno.test("unlisted workers of 0.9.0 keep their networks, and rejoin with the present program", () =>
  withHosts(3, async (_, [manager, web, db]) => {
    const join = async (host, program, token) =>
      await host.lab.exec(program, "join", manager.address, "--token", token);
    const tokenOf = async (program) =>
      JSON.parse(await manager.sh(`${program} token create --uses 9 --json`)).token;
    await manager.sh(`${OLD} init && ${OLD} network create shop`);
    const key = (await manager.sh(`${OLD} backup /run/backup`)).trim();
    for (const host of [web, db]) await join(host, OLD, await tokenOf(OLD));
    const client = await web.addWorkload("client", ["shop"]);
    const server = await db.addWorkload("server", ["shop"]);
    await manager.killAgent();
    await manager.must("leave", "--force");
    await manager.sh(`AGENT_RECOVERY_KEY=${key} ${AGENT} init --restore /run/backup`);

    const unlisted = await waitFor("both workers to call", async () => {
      const { items } = await manager.socket.get("/v1/unlisted-hosts");
      return items.length === 2 && items;
    });
    // A refusal would have been logged before this, the end of a whole search for a leader.
    await waitFor("a failed search", () => /has no quorum, or is busy/.test(web.log(100)));
    assert(await client.reaches(server.ip));

    await join(web, AGENT, await tokenOf(AGENT));
    await web.ready();
    const pid = db.agentPid();
    await manager.must("node", "rm", unlisted.find(({ address }) => address === db.address).nodeId);
    await waitFor("the removed worker to exit", () => !db.processRuns(pid));
  }));
