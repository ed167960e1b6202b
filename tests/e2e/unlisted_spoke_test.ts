// needs: root vxlan esp nft rules by-name
import assert from "node:assert/strict";
import { AGENT, withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { Capture, CARRIED_ESP } from "../lab/traffic/capture.ts";

Deno.test("an unlisted spoke keeps working and rejoins, and its network is not sent in the clear again", () =>
  withHosts(3, async (lab, [manager, till, office]) => {
    const run = (line) => manager.must(...line.split(" "));
    const join = async (host) => {
      const flags = "--site shop7 --spoke --label fleet=pos";
      const { token } = JSON.parse(await run(`token create --json ${flags}`));
      await host.must("join", manager.address, "--token", token);
    };
    const meet = async (suffix) => {
      const client = await till.addWorkload(`client${suffix}`, ["pos"]);
      const server = await office.addWorkload(`server${suffix}`, ["pos"]);
      return () => client.reaches(server.ip);
    };
    await run("init");
    await run("network create pos --allow-label fleet=pos");
    const key = (await run("backup /run/backup")).trim();
    await run("network update pos --encrypted --wait");
    for (const host of [till, office]) await join(host);
    const wire = await Capture.start({ host: lab.underlay, device: "underlay", filter: "not tcp" });
    const before = await meet(1);
    await waitFor("a reply", before);

    await manager.killAgent();
    await run("leave --force");
    await manager.sh(`AGENT_RECOVERY_KEY=${key} ${AGENT} init --restore /run/backup`);
    await waitFor(
      "both hosts to call",
      async () => /host2[^]*host3|host3[^]*host2/.test(await run("node ls --unlisted")),
    );
    assert(await before());

    for (const host of [till, office]) await join(host);
    const after = await meet(2);
    assert(!await after());
    await waitFor(
      "the advice",
      async () =>
        /agent network update pos --encrypted/.test((await manager.agent("doctor")).stdout),
    );
    await run("network update pos --encrypted --wait");
    await waitFor("a reply", after);
    assert.notDeepEqual(await wire.stop(`esp or (${CARRIED_ESP})`), []);
    assert.deepEqual(await wire.packets("udp dst portrange 20000-28191"), []);
    // Port 19999 also carries the probes of the joins, which are not VXLAN frames with an IPv4 packet.
    assert.deepEqual(await wire.packets("udp dst port 19999 and udp[28:2] = 0x0800"), []);
  }));
