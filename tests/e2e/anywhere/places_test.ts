// needs: root vxlan esp nft by-name
import assert from "node:assert/strict";
import type { NodeView } from "../../../src/protocol/schema/mod.ts";
import { type ClusterHost, RUN_DIR, STATE_DIR } from "../../lab/cluster/cluster.ts";
import { allReach, arrives, cloneDisk, complains, populate } from "../../lab/cluster/moves.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { MANAGER_NAME, withWorld, withWorldCluster, type World } from "../../lab/sites/world.ts";

/** The place of each member. */
async function places({ manager }: World): Promise<Record<string, string>> {
  const nodes = await manager.list<NodeView>("nodes");
  return Object.fromEntries(
    nodes.map((
      { hostname, site, publicAddresses = [] },
    ) => [hostname, [site, ...publicAddresses].join(" ")]),
  );
}

async function refused(
  host: ClusterHost,
  words: RegExp,
  ...args: readonly string[]
): Promise<void> {
  const { status, stderr } = await host.agent(...args);
  assert.notEqual(status, 0, stderr);
  assert.match(stderr, words);
}

Deno.test("how hosts get their places", (t) =>
  withWorld({
    cloud: { nat: "one-to-one", hosts: 2 },
    home: { nat: "masquerade", hosts: 2 },
  }, async (world) => {
    const [cloud1, cloud2, home1, home2] = world.hosts;
    assert(cloud1 && cloud2 && home1 && home2);
    const join = async (
      ...flags: readonly string[]
    ) => ["join", MANAGER_NAME, "--token", (await cloud1.createToken()).token, ...flags];
    const first = { cloud1: `default ${MANAGER_NAME}:7443` };

    await t.step(
      "init refuses a public address that is not the host's, and founds nothing",
      async () => {
        await refused(
          cloud1,
          /cannot resolve no\.example\.com/,
          "init",
          "--public",
          "no.example.com",
        );
        await refused(
          cloud1,
          /another address in this host's own subnet/,
          "init",
          "--public",
          cloud2.address,
        );
        await refused(cloud1, /no other host can reach/, "init", "--public", "127.0.0.1");
        await refused(cloud1, /not an address or a name/, "init", "--public", "https://a.example");
        assert.equal(
          await cloud1.sh(`ls ${STATE_DIR} | grep -c -e node.json -e store || true`),
          "0\n",
        );
      },
    );

    await t.step(
      "init takes an address that a NAT does not lead back, and can be repeated",
      async () => {
        await world.found();
        assert.deepEqual(await places(world), first);
        await cloud1.must("init", "--public", MANAGER_NAME, "--site", "default");
        await refused(cloud1, /its site is default, not cloud/, "init", "--site", "cloud");
        assert.match(await cloud1.must("token", "create"), /^agent join manager\.example\.com/);
      },
    );

    await t.step("a join with a wrong place is refused, and changes nothing", async () => {
      await refused(home1, /a different server answers/, ...await join("--public", MANAGER_NAME));
      await refused(home1, /Did you mean default\?/, ...await join("--site", "defualt"));
      await refused(
        home1,
        /cloud1 cannot reach 192\.168\.1\.2/,
        ...await join("--site", "default"),
      );
      assert.deepEqual(await places(world), first);
    });

    await t.step(
      "a host behind a NAT gets a site of its own, even with the leader's address",
      async () => {
        const command = await join();
        const { stderr } = await home1.agent(...command);
        assert.match(stderr, /site of its own, home1\. .* sees the joining host at 192\.0\.2\./);
        await home1.must(...command);
        assert.match(await home1.must("status"), /^Site +home1$/m);
      },
    );

    await t.step("only a host that its members reach comes into a site", async () => {
      const { token } = await cloud1.createToken();
      const stranger = ["join", cloud1.address, "--token", token, "--site", "home1"];
      await refused(cloud2, /home1 of the site home1 cannot reach/, ...stranger);
      await home2.must(...await join("--site", "home1"));
    });

    await t.step("a host whose firewall drops the probe is told so", async () => {
      await cloud2.sh(
        `nft 'table ip own { chain input { type filter hook input priority 0; udp dport 19999 drop; }; }'`,
      );
      const { token } = await cloud1.createToken();
      const { stderr } = await cloud2.agent("join", cloud1.address, "--token", token);
      assert.match(stderr, /site of its own, cloud2\. .* by UDP on port 19999/);
      assert.match(stderr, /`agent node update cloud2 --site default`/);
    });

    const joined = { ...first, cloud2: "cloud2", home1: "home1", home2: "home1" };
    await t.step("an update with a wrong place is refused, and changes nothing", async () => {
      const update = (words: RegExp, ...flags: readonly string[]) =>
        refused(cloud1, words, "node", "update", "home2", ...flags);
      await update(/Did you mean home1\?/, "--site", "hmoe1");
      await update(/cloud2 has the underlay address 192\.168\.1\.3/, "--site", "cloud2");
      await update(/cannot resolve the name/, "--public", "no.example.com");
      await update(/is the address of cloud1/, "--public", `${cloud1.address}:1`);
      assert.deepEqual(await places(world), joined);
    });

    await t.step("workloads talk after each change of a site", async () => {
      const workloads = await populate(world.hosts);
      await allReach(workloads);
      await cloud2.sh("nft delete table ip own");
      await cloud1.must("node", "update", "cloud2", "--site", "default");
      await cloud1.must("node", "update", "home2", "--new-site", "garage");
      assert.deepEqual(await places(world), { ...joined, cloud2: "default", home2: "garage" });
      await waitFor("home2 to know its site", async () => (await home2.ready()).site === "garage");
      await Promise.all(world.hosts.map((host) => host.ready()));
      await allReach(workloads);
      await using wire = await world.watch();
      await allReach(workloads);
      await wire.assertSealed({ atLeast: 4 });
    });
  }));

Deno.test("a host that roams, and its copies behind the same router", (t) =>
  withWorldCluster({
    cloud: { nat: "public" },
    home: { nat: "masquerade" },
    mobile: { nat: "random", hosts: 0, lan: "10.9.0" },
  }, async (world) => {
    const [home, original] = [world.site("home"), world.host("home1")];
    const workloads = await populate(world.hosts);
    await allReach(workloads);
    const node = () => world.manager.socket.get<NodeView>("/v1/nodes/home1");
    const bootKey = () =>
      original.sh(`cat ${RUN_DIR}/boot.id; grep -c 'new boot key' ${STATE_DIR}/agent.log`);
    const keyAtFirst = await bootKey();
    const isAt = async (address: string) => {
      await arrives(original, address);
      await waitFor("the leader to have the address", async () =>
        (await node()).vtepAddress === address);
      await allReach(workloads);
    };

    await t.step("it follows its way out with no command, and keeps its boot key", async () => {
      const mobile = await world.site("mobile").addUplink(original);
      await home.setCable(original, "out");
      await isAt(mobile);
      await home.setCable(original, "in");
      await isAt(original.address);
      await isAt(await home.renumberHost());
      assert.equal(await bootKey(), keyAtFirst);
      assert.doesNotMatch(world.manager.log(1000), /machines run as|Another machine, at/);
    });

    const copy = await home.addHost();
    for (const kind of ["its disk", "its memory and MAC address"]) {
      await t.step(`a copy with ${kind} is refused`, async () => {
        const { vtepAddress } = await node();
        await original.sh(`kill -STOP ${original.agentPid()}`);
        await cloneDisk(original, copy).finally(() =>
          original.sh(`kill -CONT ${original.agentPid()}`)
        );
        if (kind !== "its disk") {
          Deno.mkdirSync(copy.lab.path(RUN_DIR), { recursive: true });
          for (const name of ["boot.id", "boot.key", "journal"]) {
            const path = `${RUN_DIR}/${name}`;
            Deno.copyFileSync(original.lab.path(path), copy.lab.path(path));
          }
          // One link cannot have a MAC address twice. So the record gets the one that the copy has.
          const mac = "/sys/class/net/eth0/address";
          await copy.sh(
            `sed -i s/${
              (await original.sh(`cat ${mac}`)).trim()
            }/$(cat ${mac})/ ${STATE_DIR}/node.json`,
          );
        }
        copy.startAgent();
        await complains(copy, /If it is a (copy|clone)|copy, run/);
        await waitFor("the leader to name it", async () =>
          /both connect from/.test((await node()).lastError ?? ""));
        assert.equal((await node()).vtepAddress, vtepAddress);
        await allReach(workloads);
        await copy.killAgent();
        await copy.must("leave", "--force");
        await waitFor("the leader to forget it", async () =>
          (await node()).lastError === null);
        assert.equal(await bootKey(), keyAtFirst);
      });
    }
  }));
