// needs: root vxlan nft by-name
// uses: jq node
import assert from "node:assert/strict";
import { Cluster, withHosts } from "../../lab/cluster/cluster.ts";
import { blocksOf, ROOT } from "../../lab/cluster/examples.ts";
import { leaderOf, voters } from "../../lab/cluster/managers.ts";
import { User } from "../../lab/cluster/operator.ts";
import { waitFor } from "../../lab/cluster/wait.ts";

const PAGE = "docs/start/http.md";
const CALLS = 500;

const here = (program: string, text: string) => `${program} <<'END'\n${text}\nEND\n`;
const client = (name: string) => Deno.readTextFileSync(`${ROOT}examples/retries/${name}`);
const node = (text: string) => here("node --input-type=module", client("api.mjs") + text);
const python = (text: string) => here("python3", client("api.py") + text);
const curl = (text: string) => `set -e\n${blocksOf(PAGE).slice(1, 3).join("")}${text}`;

/** Runs `call` for each number at once, and prints how often each result came. */
const burst = (call: string) => `
  const counts = {};
  const results = await Promise.all(Array.from({ length: ${CALLS} }, (_, n) => ${call}));
  for (const result of results) counts[result] = (counts[result] ?? 0) + 1;
  console.log(JSON.stringify(counts));`;

Deno.test("a pipeline with a limited login", (t) =>
  withHosts(4, async (_lab, hosts) => {
    const [managers, laptop] = [hosts.slice(0, 3), hosts[3]];
    const cluster = await Cluster.form(managers, {
      managers: 3,
      founded: () => hosts[0].must("settings", "set", "manager-timing=wide-area"),
    });
    await voters(managers, 3);
    await cluster.manager.createNetwork("shop");
    await User.prepare(laptop);
    const ci = new User(laptop, "ci");
    const limits = ["--networks", "pr-*", "--max-networks", `${2 * CALLS + 10}`];
    const { directory, serverName } = await ci.logIn(cluster.manager, "operator", ...limits);
    const names = async (host, prefix: string) =>
      JSON.parse(await host.must("network", "ls", "--json")).items.map(({ name }) => name)
        .filter((name) => name.startsWith(prefix));

    await t.step("a load balancer finds the leader without a credential", async () => {
      const leader = await leaderOf(managers);
      for (const host of managers) {
        const status = await laptop.sh(
          `curl -sS -o /dev/null -w '%{http_code}' --cacert ${directory}/roots.pem ` +
            `--connect-to ::${host.address} https://${serverName}:7443/readyz`,
        );
        assert.equal(status, host === leader ? "200" : "421");
      }
    });

    await t.step("the limit survives a new root CA and the renewal of the login", async () => {
      await cluster.manager.must("ca", "rotate", "--wait");
      assert.deepEqual(JSON.parse(await ci.sh(curl("api /networks"))).items, []);
      assert.match((await ci.agent("token", "create")).stderr, /limited to pr-\*/);
    });

    await t.step("the recipe for curl verifies the certificate", async () => {
      const wrong = curl(
        `SERVER_NAME=other.example; seq() { echo 1; }; api /networks 2>&1 || true`,
      );
      assert.match(await ci.sh(wrong), /no alternative certificate subject name matches/);
    });

    await t.step("parallel calls from Node's default client all get a status", async () => {
      const { address } = await leaderOf(managers);
      const call = `new Promise((resolve) => {
        const headers = { "Content-Type": "application/json" };
        const options = { method: "POST", headers, ca, cert, key, servername: serverName };
        request("https://${address}:7443/v1/networks", options, (answer) => resolve(answer.resume().statusCode))
          .on("error", ({ code }) => resolve(code)).end(JSON.stringify({ name: "pr-a" + n }));
      })`;
      assert.deepEqual(JSON.parse(await ci.sh(node(burst(call)))), { 201: CALLS });
    });

    await t.step("with retries across a killed leader, each network exists once", async () => {
      const leader = await leaderOf(managers);
      const survivor = managers.find((host) => host !== leader);
      const pid = leader.agentPid();
      const call = `api("POST", "/networks", { name: "pr-b" + n }).then(([status]) => status)`;
      const counts = ci.sh(node(burst(call)));
      const created = async (host) =>
        (await host.socket.get("/v1/events")).items.filter(({ object }) =>
          object.name.startsWith("pr-b")
        );
      await waitFor("the first networks", async () => {
        const [{ object }] = (await leader.socket.get("/v1/events?limit=1")).items;
        return object.name.startsWith("pr-b");
      });
      await leader.lab.exec("kill", "-KILL", `${pid}`);
      assert.deepEqual(JSON.parse(await counts), { 201: CALLS });
      assert.equal((await names(survivor, "pr-b")).length, CALLS);
      const events = await created(survivor);
      assert.equal(events.length, CALLS);
    });

    await t.step("curl and Python find the new leader", async () => {
      assert.match(await ci.sh(curl(`api /networks -d '{"name": "pr-curl"}'`)), /"pr-curl"/);
      // Python 3.13 makes this check by default.
      const said = await ci.sh(python(`tls.verify_flags |= ssl.VERIFY_X509_STRICT
print(api("DELETE", "/networks/pr-curl"), api("POST", "/networks", {"name": "pr-py"})[0], api("GET", "/networks/shop")[0])`));
      assert.equal(said, "(204, None) 201 404\n");
    });
  }));
