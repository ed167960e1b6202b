// needs: root vxlan nft rules
/** Unlisted hosts meet the rest of a cluster's life. */
import assert from "node:assert/strict";
import { AGENT, STATE_DIR, withHosts } from "../lab/cluster/cluster.ts";
import { leaderOf, voters } from "../lab/cluster/managers.ts";
import { powerCycle } from "../lab/cluster/power.ts";
import { waitFor } from "../lab/cluster/wait.ts";

const run = (host, line) => host.must(...line.split(" "));

async function join(host, manager, flags = "--uses 1") {
  const { token } = JSON.parse(await run(manager, `token create --json ${flags}`));
  return await host.agent("join", manager.address, "--token", token);
}

async function mustJoin(...args) {
  const { status, stderr } = await join(...args);
  assert.equal(status, 0, stderr);
}

/** Makes a backup. The result restores it on a host, after it has wiped the manager. */
async function backUp(manager) {
  const key = (await run(manager, "backup /run/backup")).trim();
  const bytes = Deno.readFileSync(manager.lab.path("/run/backup"));
  return async (host = manager) => {
    await manager.killAgent();
    await run(manager, "leave --force");
    Deno.writeFileSync(host.lab.path("/run/backup"), bytes);
    await host.sh(`AGENT_RECOVERY_KEY=${key} ${AGENT} init --restore /run/backup`);
  };
}

const untilListed = (manager, host) =>
  waitFor(
    `${host.name} to call`,
    async () => (await run(manager, "node ls --unlisted")).includes(host.name),
  );

Deno.test("an unlisted host boots offline, and outlasts a CA rotation and a new leader", () =>
  withHosts(4, async (lab, [first, second, third, web]) => {
    await run(first, "init");
    await run(first, "network create shop");
    const restore = await backUp(first);
    await mustJoin(web, first);
    await run(web, "netns add web shop --name web");
    await restore();
    await untilListed(first, web);

    await powerCycle(lab, web);
    web.socket.close();
    web.startAgent();
    await waitFor("the workload to start", () => run(web, "netns add web shop --name web"));
    const managers = [first, second, third];
    for (const host of [second, third]) await mustJoin(host, first, "--role manager");
    await voters(managers, 3);
    await run(first, "ca rotate --wait");
    await first.killAgent();
    await leaderOf([second, third]);
    await first.restartAgent();
    // The host knows only the address of the first manager, which is a follower now.
    await untilListed(second, web);
    assert.match(await web.sh("ip -n web address"), /10\.64\./);
    await mustJoin(web, first);
  }));

Deno.test("a host rejoins a manager at a new address, although the backup has an earlier root CA and its former node", () =>
  withHosts(3, async (_, [old, restored, web]) => {
    await run(old, "init");
    await mustJoin(web, old);
    await run(old, "network create bank --allow-node host3");
    const restore = await backUp(old);
    await run(web, "leave");
    await run(old, "ca rotate --wait");
    await mustJoin(web, old);
    await run(old, "network update bank --allow-node host3");
    await web.addWorkload("app", ["bank"]);
    await restore(restored);

    const { status, stderr } = await join(web, restored);
    assert.equal(status, 1);
    const [, advice] = /keeps its networks.*member host3.*`agent (node rm \w+)`/s.exec(stderr) ??
      assert.fail(stderr);
    assert.match(await web.sh("ip netns"), /agent-bank/);
    await run(restored, advice);
    await mustJoin(web, restored);
  }));

Deno.test("a rejoin that is killed at any step is finished by the same command", () =>
  withHosts(2, async (_, [manager, web]) => {
    await run(manager, "init");
    await run(manager, "network create shop");
    const steps = {
      "the agent has stopped": `[ ! -e /proc/$agent/exe ]`,
      "the networks are down": `[ ! -e /run/netns/agent-shop ]`,
      "the removal is on disk": `[ -e ${STATE_DIR}/removed ]`,
      "the record is gone": `[ ! -e ${STATE_DIR}/node.json ]`,
      "the token may be used": `[ -e ${STATE_DIR}/waiting.json ]`,
    };
    const restore = await backUp(manager);
    await mustJoin(web, manager);
    for (const [number, [step, isReached]] of Object.entries(steps).entries()) {
      await web.addWorkload(`app${number}`, ["shop"]);
      await restore();
      const { token } = JSON.parse(await run(manager, "token create --json"));
      const line = `${AGENT} join ${manager.address} --token ${token}`;
      await web.sh(`agent=${web.agentPid()}; ${line} 2>/dev/null & join=$!
        until ${isReached} || ! kill -0 $join; do :; done; kill -KILL $join; wait; ${line}`);
      await web.ready();
      assert.equal((await manager.list("nodes")).length, 2, step);
    }
  }));
