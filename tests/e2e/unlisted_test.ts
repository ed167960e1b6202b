// needs: root vxlan nft rules
/** Hosts that have joined after the backup that is restored. */
import assert from "node:assert/strict";
import { AGENT, STATE_DIR, withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { Capture } from "../lab/traffic/capture.ts";

const faultsOf = async (host) =>
  (await host.socket.get("/v1/self")).hostFaults.map(({ code }) => code);

Deno.test("hosts that a restore has lost keep working, stay apart from the members, and rejoin", (t) =>
  withHosts(3, async (_, [manager, web, db]) => {
    const run = (line) => manager.must(...line.split(" "));
    const newToken = async (flags) => JSON.parse(await run(`token create --json ${flags}`)).token;
    const join = (host, token) => host.agent("join", manager.address, "--token", token);
    await run("init");
    const oldToken = await newToken("--uses 9");
    const key = (await run("backup /run/backup")).trim();
    for (const host of [web, db]) assert.equal((await join(host, oldToken)).status, 0);
    await run("network create shop");
    const early = await manager.addWorkload("early", ["shop"]);
    const client = await web.addWorkload("client", ["shop"]);
    const server = await db.addWorkload("server", ["shop"]);
    await waitFor("a reply", () => client.reaches(early.ip));
    await manager.killAgent();
    await run("leave --force");
    await manager.sh(`AGENT_RECOVERY_KEY=${key} ${AGENT} init --restore /run/backup`);

    await t.step("both sides say so, and traffic continues", async () => {
      await waitFor(
        "the notice",
        async () => /no record of host2 and host3/.test((await manager.agent("doctor")).stdout),
      );
      assert((await faultsOf(web)).includes("unlisted"));
      assert(await client.reaches(server.ip));
    });

    await t.step(
      "a new network with the same VNI and subnet gets none of their packets",
      async () => {
        await run("network create bank");
        const vault = await manager.addWorkload("vault", ["bank"]);
        assert.equal(vault.ip, early.ip);
        const wire = await Capture.start({
          host: manager.lab,
          device: "eth0",
          filter: "udp port 19999",
        });
        assert(!await client.reaches(vault.ip));
        assert.notDeepEqual(await wire.stop("udp port 19999"), []);
        const snmp = await vault.sh("cat /proc/net/snmp");
        assert.match(snmp, /^Icmp: 0 /m);
      },
    );

    await t.step(
      "a join with the old token changes nothing, but starts a stopped agent",
      async () => {
        const refused = await join(web, oldToken);
        assert.equal(refused.status, 1);
        assert.match(refused.stderr, /keeps its networks.*No such join token/s);
        await web.killAgent();
        assert.equal((await join(web, oldToken)).status, 0);
        await waitFor("the fault", async () => (await faultsOf(web)).includes("unlisted"));
        assert(await client.reaches(server.ip));
      },
    );

    await t.step(
      "a new token makes a new node, which inherits the pins and the proxy",
      async () => {
        const inherited = {
          "proxy.json": '{"url":"http://192.0.2.99:3128","exceptions":"192.0.2.0/24"}',
          "encryption-pins.json": '{"v":1,"networks":["former"],"ports":[],"last":null}',
        };
        await web.killAgent();
        for (const [name, text] of Object.entries(inherited)) {
          Deno.writeTextFileSync(web.lab.path(`${STATE_DIR}/${name}`), text);
        }
        const { status, stderr } = await join(web, await newToken("--uses 1"));
        assert.equal(status, 0, stderr);
        assert.match(stderr, /does not inherit.*labels, --allow-node entries/s);
        assert(!await client.reaches(server.ip));
        assert.match(
          await web.sh(`cd ${STATE_DIR}; cat proxy.json encryption-pins.json`),
          /3128.*former/s,
        );
        assert.doesNotMatch(await run("node ls --unlisted"), /host2/);
        await web.must("leave");
        assert.doesNotMatch(await web.sh(`ls ${STATE_DIR}`), /proxy|pins|removed/);
      },
    );

    await t.step(
      "`agent node rm` takes an unlisted host's networks down, and keeps it out",
      async () => {
        // A restart spares the wait for the host's next call.
        await db.killAgent();
        await run("node rm host3");
        await db.startAgent().status;
        assert.doesNotMatch(await db.sh("ip netns"), /agent-shop/);
        assert.match(
          (await join(db, await newToken("--uses 1"))).stderr,
          /was removed from its cluster/,
        );
      },
    );
  }));
