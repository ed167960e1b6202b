// needs: root vxlan nft by-name
import assert from "node:assert/strict";
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { ask } from "../../lab/cluster/greetings.ts";
import { powerCycle } from "../../lab/cluster/power.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { answers, attachHost, closed, type Scene, serveAt, useRouter, withScene } from "./scene.ts";

const IP = "10.64.0.77";

/** What the host's kernel has of its interfaces. */
const traces = (host: ClusterHost) =>
  host.sh("{ ip -o link; nft list tables; } | grep -E ' ag-|agent_host' || true");

async function refused(host: ClusterHost, line: string, status: number, reason: RegExp) {
  const output = await host.agent("host", ...line.split(" "));
  assert.match(output.stderr, reason);
  assert.equal(output.status, status, line);
}

/** In this order. */
const STEPS: Readonly<Record<string, (scene: Scene) => Promise<void>>> = {
  async "bad input is refused with its cause, and leaves nothing"({ two }) {
    await refused(two, "attach nowhere", 1, /no network "nowhere"/);
    await refused(two, "attach shop --name near", 1, /near.*--name/);
    await refused(two, "attach shop --name Db.1", 1, /A name must be 1 to 63/);
    await refused(two, "attach shop --ip 192.0.2.9", 1, /192\.0\.2\.9/);
    await refused(two, "attach shop --open 8080:80", 2, /without an address or a target port/);
    await refused(two, "detach shop", 1, /no interface on "shop"/);
    assert.equal(await traces(two), "");
  },
  async "no link comes up while its table cannot be made"({ two }) {
    // Only its owner can change such a table, and it ends with the owner.
    await two.sh("mkfifo /run/orders");
    const owner = two.start(["sh", "-c", "exec nft -i 0<>/run/orders"], { output: "null" });
    await two.sh("echo 'add table ip agent_host { flags owner; }' >/run/orders");
    await waitFor("the foreign table", () => two.sh("nft list table ip agent_host"));
    const monitor = two.start(["sh", "-c", "exec ip -o monitor link >/run/links"], {
      output: "null",
    });
    const seen = (mark: string) =>
      waitFor(
        `the link ${mark}`,
        () =>
          two.sh(`ip link add ${mark} type bridge && ip link del ${mark}
          grep -q ${mark} /run/links && cat /run/links`),
      );
    await seen("before");
    await refused(two, "attach shop", 1, /agent_host/);
    assert.doesNotMatch(await seen("after"), /ag-shop.*[<,]UP\b/);
    await Promise.all([owner, monitor].map((one) => one.kill("SIGTERM").then(() => one.status)));
  },
  async "a different program's link of the same name is left alone"({ two }) {
    await two.sh("ip link add ag-shop type bridge");
    await refused(two, "attach shop", 1, /ag-shop/);
    assert.match(await two.sh("ip -d link show ag-shop && ip link del ag-shop"), /bridge/);
  },
  async "a repeated command keeps the address, and opens exactly its ports"({ two, near }) {
    await Promise.all([serveAt(two, "a", 5432), serveAt(two, "b", 8001)]);
    await attachHost(two, "shop", "--ip", IP, "--open", "5432", "--open", "8001/udp");
    await answers(near, IP, 5432, `a sees ${near.ip}`);
    assert.equal(await ask(near, IP, 8001, "udp"), `b sees ${near.ip}`);
    await closed(near, IP, 8001);
    assert.equal((await attachHost(two, "shop", "--open", "8000-8010", "--open", "8005")).ip, IP);
    await closed(near, IP, 5432);
    await answers(near, IP, 8001, `b sees ${near.ip}`);
    await refused(two, "attach shop --ip 10.64.0.78", 1, /agent host detach shop/);
    const row = /^shop +host2 +10\.64\.0\.77\/24 +ag-shop +up +8000-8010$/m;
    assert.match(await two.must("host", "ls"), row);
    assert.match(await two.must("status"), row);
  },
  async "after a reboot it has the same address and ports"({ lab, two, outside, near }) {
    await powerCycle(lab, two);
    await useRouter(two, outside);
    await Promise.all([serveAt(two, "a", 5432), serveAt(two, "b", 8001), two.restartAgent()]);
    await answers(two, near.ip, 80, `near sees ${IP}`);
    await answers(near, IP, 8001, `b sees ${near.ip}`);
    await closed(near, IP, 5432);
  },
  async "without a leader its ports change, and it can be detached"({ one, two, near }) {
    await one.killAgent();
    await attachHost(two, "shop", "--open", "5432");
    await answers(near, IP, 5432, `a sees ${near.ip}`);
    await two.must("host", "detach", "shop");
    assert.equal(await traces(two), "");
    await one.restartAgent();
    await waitFor(
      "its endpoint to go",
      async () => !(await one.must("endpoint", "ls", "shop")).includes(IP),
    );
  },
  async "it ends with its endpoint"({ one, two }) {
    const { endpointId } = await attachHost(two, "shop");
    await one.socket.delete(`/v1/endpoints/${endpointId}`);
    await waitFor("link and table to go", async () => await traces(two) === "");
    assert.deepEqual(await two.socket.get("/v1/self/interfaces"), { items: [] });
  },
  async "it ends with its node"({ one, two }) {
    await attachHost(two, "shop");
    await one.must("node", "rm", "host2");
    await waitFor("link and table to go", async () => await traces(two) === "");
  },
  async "it ends when the host leaves, also while no agent runs"({ one }) {
    await attachHost(one, "shop");
    await one.killAgent();
    await one.must("leave", "--force");
    assert.equal(await traces(one), "");
  },
};

Deno.test(
  "a host's interface lasts until it is ended, and leaves nothing behind",
  { sanitizeOps: true, sanitizeResources: true },
  (t) =>
    withScene({}, async (scene) => {
      for (const [name, step] of Object.entries(STEPS)) await t.step(name, () => step(scene));
    }),
);
