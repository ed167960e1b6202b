// needs: root vxlan esp nft rules by-name
/** Three boxes from one image, behind two NATs. They run the command of examples/shop/user-data.yaml. */
import assert from "node:assert/strict";
import { AGENT, STATE_DIR } from "../../lab/cluster/cluster.ts";
import { powerCycle } from "../../lab/cluster/power.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { MANAGER_NAME, withWorld } from "../../lab/sites/world.ts";
import { leadsTo } from "./fleet.ts";

const LAYOUT = {
  cloud: { nat: "one-to-one" },
  north: { nat: "masquerade", hosts: 2 },
  south: { nat: "masquerade" },
};
const USER_DATA = Deno.readTextFileSync(
  new URL("../../../examples/shop/user-data.yaml", import.meta.url),
);
const MACHINE_ID = "5b1c0e6f3a7d4c2e9f8a1b2c3d4e5f60";

/** Resolves with the fingerprint that the box shows. */
async function boot(box, token) {
  const [, options] = /ExecStart=agent (.*)/.exec(USER_DATA);
  await box.sh(
    `hostname box; echo ${MACHINE_ID} >/etc/machine-id; echo ${token} >/etc/agent-join-token`,
  );
  box.joining = box.start(["sh", "-c", `exec ${AGENT} ${options} >/run/console 2>&1`], {
    output: "null",
  });
  const shown = () => box.sh("cat /run/console").then((text) => /key is (\S+)/.exec(text)?.[1]);
  return box.fingerprint = await waitFor("a fingerprint", shown);
}

async function hasJoined(box) {
  assert.equal(await box.joining.status, 0, await box.sh("cat /run/console"));
  await box.ready();
}

Deno.test("boxes from one image wait, and become the shops that an operator names", (t) =>
  withWorld(LAYOUT, async (world) => {
    const [cloud, office, counter, far] = world.hosts;
    const boxes = [office, counter, far];
    const agent = (line) => cloud.must(...line.split(" "));
    const json = async (line) => JSON.parse(await agent(`${line} --json`));
    const waiting = async () => (await json("site ls --new")).items;
    const allWait = () =>
      waitFor("the boxes to be listed", async () => {
        const listed = (await waiting()).map(({ fingerprint }) => fingerprint);
        assert.deepEqual(listed.sort(), boxes.map(({ fingerprint }) => fingerprint).sort());
        return true;
      });
    await world.found();
    await agent(
      `network create takings --encrypted --default deny --allow-node ${cloud.name} --allow-label role=shop`,
    );
    await agent("rule add takings --from spoke:till --to api");
    const start = (host, name) => host.addWorkload(name, ["takings"], { name });
    const api = await start(cloud, "api");
    const { id, token } = await json("token create --spoke --uses 300 --approve");
    const usesLeft = async () => (await cloud.socket.get(`/v1/tokens/${id}`)).usesLeft;

    await t.step("a waiting box has nothing of the cluster, and takes nothing", async () => {
      for (const box of boxes) await boot(box, token);
      await allWait();
      for (const { hostname, machineId, equalClaims } of await waiting()) {
        assert.deepEqual([hostname, machineId, equalClaims.slice(0, 2)], ["box", MACHINE_ID, [
          "hostname",
          "machineId",
        ]]);
      }
      assert.deepEqual([(await cloud.list("nodes")).length, await usesLeft()], [1, 300]);
      const kept = await far.sh(
        `cd ${STATE_DIR}; find . /run/agent -type f ! -path './runtime*' 2>/dev/null | sort`,
      );
      assert.deepEqual(kept.split("\n").filter((name) => !/^$|lock|agent.log/.test(name)), [
        "./waiting.json",
      ]);
      assert.equal(
        await far.sh("ip netns; ip -br link show type vxlan; ip xfrm state; nft list tables"),
        "",
      );
      const { nodeId } = await cloud.ready();
      const paths = ["nodes", "networks", "sites", "waiting-hosts", "self/projection", "ca"];
      const answers = await far.sh(
        paths.map((path) =>
          `curl -sk -w ' %{http_code}\\n' https://${MANAGER_NAME}:7443/v1/${path}`
        ).join(";"),
      );
      assert.deepEqual(answers.match(/\d{3}$/gm), ["401", "401", "401", "401", "401", "200"]);
      const seen = answers + await far.sh(`cat /run/console ${STATE_DIR}/waiting.json`);
      for (const secret of ["takings", api.ip, nodeId, office.fingerprint]) {
        assert.ok(!seen.includes(secret), secret);
      }
    });

    await t.step(
      "it keeps its fingerprint through a boot, a new root and a new leader",
      async () => {
        assert.match((await cloud.agent("ca", "rotate", "--wait")).stderr, /stays valid/);
        const before = far.fingerprint;
        await powerCycle(world.lab, far);
        assert.equal(await boot(far, token), before);
        await cloud.killAgent();
        await cloud.restartAgent();
        await allWait();
      },
    );

    await t.step("an approval makes a new shop, or adds to one that reaches the box", async () => {
      const { site } = (await waiting()).find(({ fingerprint }) =>
        fingerprint === office.fingerprint
      );
      await agent(`site approve ${site} --name shop7 --label role=shop`);
      await agent(`site approve ${far.fingerprint} --name shop8 --label role=shop`);
      await Promise.all([office, far].map(hasJoined));
      const apart = await cloud.agent("site", "approve", counter.fingerprint, "--site", "shop8");
      assert.deepEqual([apart.status, await usesLeft()], [1, 298], apart.stderr);
      await agent(
        `site approve ${counter.fingerprint} --site shop7 --hostname counter --label role=shop`,
      );
      await hasJoined(counter);
      const nodes = (await cloud.list("nodes")).filter(({ isSpoke }) => isSpoke);
      assert.deepEqual(nodes.map(({ hostname, site }) => `${hostname} ${site}`).sort(), [
        "box shop7",
        "counter shop7",
        "shop8 shop8",
      ]);
      assert.match(
        await agent("events"),
        new RegExp(`approved node counter.*${counter.fingerprint}`),
      );
      assert.doesNotMatch(await far.sh(`ls ${STATE_DIR}`), /waiting/);
    });

    const stock = await start(office, "stock");
    const [till, farTill] = [await start(counter, "till"), await start(far, "till")];
    const reaches = (one, ip) => waitFor(`${one.name} to reach ${ip}`, () => one.reaches(ip));

    await t.step("one rule lets the cloud reach every box", async () => {
      const addresses = [];
      for (const box of [office, far]) {
        addresses.push(JSON.parse(await box.must("host", "attach", "takings", "--json")).ip);
      }
      await reaches(farTill, api.ip);
      assert.equal(await api.reaches(addresses[1]), false);
      await agent("rule add takings --from api --to spoke:host:any");
      for (const address of addresses) await reaches(api, address);
      assert.equal(await api.reaches(farTill.ip), false);
      const between = await cloud.agent(
        ..."rule add takings --from host:box --to host:shop8".split(" "),
      );
      assert.match(between.stderr, /Traffic cannot pass between two spokes/);
    });

    await t.step("a renamed shop keeps its rules and its packets", async () => {
      await agent("rule add takings --from spoke:till@shop7 --to spoke:stock@shop7");
      await reaches(till, stock.ip);
      await agent("site rename shop7 harbour");
      await leadsTo(api, "stock.harbour.takings", stock);
      await reaches(till, stock.ip);
      await reaches(till, api.ip);
      assert.match(
        await agent("site inspect harbour"),
        /spoke:till@harbour to spoke:stock@harbour/,
      );
    });

    await t.step("a box that moves gets new keys, and the old shop drops it", async () => {
      const epoch = async () =>
        (await cloud.socket.get("/v1/networks/takings")).encryption.epochs[0].epoch;
      const before = await epoch();
      await agent("rule add takings --from spoke:till --to spoke:stock");
      await agent("node update counter --new-site market");
      await waitFor("a new key", async () => await epoch() > before);
      await waitFor(
        "the SAs to go",
        async () => !(await office.sh("ip xfrm state")).includes(counter.address),
      );
      assert.equal(await till.reaches(stock.ip), false);
      await reaches(till, api.ip);
      await agent("node update counter --site harbour");
      await reaches(till, stock.ip);
    });

    await t.step("a removed box waits again, and its shop stays a spoke", async () => {
      await agent("node rm shop8 --revoke-tokens");
      await far.agent("leave", "--force");
      const before = far.fingerprint;
      assert.notEqual(await boot(far, token), before);
      const { isSpoke, nodeCount } = await json("site inspect shop8");
      assert.deepEqual([isSpoke, nodeCount, (await waiting()).length], [true, 0, 1]);
      await agent("site rm harbour --force");
      assert.deepEqual((await json("site ls")).items.map(({ name }) => name), [
        "default",
        "market",
        "shop8",
      ]);
      assert.doesNotMatch(await agent("rule ls takings"), /harbour/);
    });
  }));
