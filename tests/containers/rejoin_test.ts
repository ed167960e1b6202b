// needs: root vxlan nft by-name
/** An ephemeral Docker host is cut off for longer than its timeout, while its containers keep running, as in hibernation. */
import assert from "node:assert/strict";
import { blocksOf } from "../lab/cluster/examples.ts";
import { pause, waitFor } from "../lab/cluster/wait.ts";
import { reboot, startDocker, withRuntimeHosts } from "./runtimes.ts";

const HTTPD = "busybox sh -c 'hostname >/www/index.html; exec httpd -f -h /www'";
const STATE = "/var/lib/agent";

Deno.test("a removed host returns only if the removal was automatic", (t) =>
  withRuntimeHosts(2, async (lab, [manager, host]) => {
    await manager.must("init");
    await manager.createNetwork("shop", { subnet: "10.64.0.0/24" });
    await manager.must("netns", "add", "client", "shop", "--name", "client");
    const newToken = () =>
      manager.createToken({ uses: 9, isEphemeral: true, removeAfterMs: 60_000 });
    const join = ({ token }) => host.agent("join", manager.address, "--token", token);
    const node = async () => (await manager.list("nodes")).find(({ role }) => role === "worker");
    const isRemoved = () =>
      waitFor("the removal", () => pause(2000).then(async () => !await node()), 240_000);
    const serves = (address, name) =>
      waitFor(
        `${name} to answer at ${address}`,
        () => manager.sh(`ip netns exec client curl -sS -m 2 http://${address}/ | grep -x ${name}`),
      );
    async function assertExplained(pattern) {
      for (const command of ["status", "doctor"]) {
        const { status, stderr } = await host.agent(command);
        assert.equal(status, 3, stderr);
        assert.match(stderr, pattern);
      }
    }

    const first = await newToken();
    assert.equal((await join(first)).status, 0);
    await startDocker(host);
    await host.must("docker", "enable");
    const run = (name, flags) =>
      host.sh(`docker run -d --name ${name} -h ${name} --network shop ${flags} ${HTTPD}`);
    await run("web", "--network-alias front -p 8080:80");
    await run("fixed", "--ip 10.64.0.77");
    await serves("front", "web");
    const processes = () => host.sh("docker inspect -f '{{.State.Pid}}' web fixed");
    const [before, pids] = [await node(), await processes()];
    let second;

    await t.step("status and doctor explain an automatic removal", async () => {
      const pid = host.agentPid();
      await host.sh(`nft 'table inet cut { chain in { type filter hook prerouting priority -400;
        ip saddr ${manager.address} drop; }; }'`);
      await isRemoved();
      await host.sh("nft delete table inet cut");
      await waitFor("the agent to exit", () => !host.processRuns(pid), 120_000);
      await assertExplained(/was removed from its cluster.*The removal was automatic/);
    });

    await t.step("a revoked token keeps the host out", async () => {
      await manager.must("token", "rm", first.id);
      const { status, stderr } = await join(first);
      assert.equal(status, 1);
      assert.match(stderr, /No such join token/);
      await assertExplained(/The removal was automatic/);
    });

    await t.step("it joins as a new node, and its containers work without a restart", async () => {
      // What a rejoin leaves if it is killed while it deletes the old membership.
      await host.sh(`mkdir ${STATE}/tls && touch ${STATE}/tls/roots.pem ${STATE}/attachments.db`);
      second = await newToken();
      const { status, stderr } = await join(second);
      assert.equal(status, 0, stderr);
      const after = await node();
      assert.notEqual(after.id, before.id);
      assert.notEqual(after.certificates[0].serial, before.certificates[0].serial);
      await serves("front", "web");
      await serves("10.64.0.77", "fixed");
      assert.match(await manager.sh(`curl -sS -m 9 http://${host.address}:8080/`), /web/);
      await waitFor("a name in the container", () => host.sh("docker exec web ping -c 1 client"));
      assert.equal(await processes(), pids);
      await run("late", "--restart always");
      await serves("late", "late");
      await waitFor("a clean report", () => host.must("doctor"));
      await host.sh(`test ! -e ${STATE}/removed`);
    });

    await t.step(
      "the manual's rule keeps containers from a stand-in for the metadata service",
      async () => {
        const rule = blocksOf("docs/operate/scaling-groups.md").find((block) =>
          block.includes("hook forward")
        );
        const standIn = rule.replace("169.254.169.254", manager.address);
        assert.doesNotMatch(standIn, /169\.254/);
        await manager.sh("mkdir /run/www && echo token >/run/www/index.html");
        manager.start(["busybox", "httpd", "-f", "-h", "/run/www"], { output: "null" });
        const fetch = `busybox wget -qO- http://${manager.address}/`;
        const containers = ["docker exec web", "docker run --rm busybox"];
        for (const one of containers) await waitFor("the token", () => host.sh(`${one} ${fetch}`));
        await host.sh(standIn);
        for (const one of containers) await assert.rejects(host.sh(`${one} ${fetch}`), /refused/);
        assert.match(await host.sh(fetch), /token/);
      },
    );

    await t.step("after a boot, as from a warm pool, a restart policy works", async () => {
      await host.killAgent("TERM");
      await reboot(lab, host);
      await isRemoved();
      const agent = host.startAgent();
      await startDocker(host);
      assert.equal(await agent.status, 0);
      assert.equal((await join(second)).status, 0);
      await serves("late", "late");
    });

    await t.step("after `node rm`, it stays out until someone runs `leave --force`", async () => {
      const pid = host.agentPid();
      const removal = await manager.agent("node", "rm", host.name);
      assert.match(removal.stderr, /agent token rm \w+\s+That also stops the scaling group/);
      await waitFor("the agent to exit", () => !host.processRuns(pid));
      await assertExplained(/no record of an automatic removal/);
      const { status, stderr } = await join(second);
      assert.deepEqual([status, await node()], [1, undefined]);
      assert.match(stderr, /no record of an automatic removal/);
      await host.must("leave", "--force");
      assert.doesNotMatch((await host.agent("status")).stderr, /removed/);
      assert.equal((await join(second)).status, 0);
    });
  }));
