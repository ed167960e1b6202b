// needs: root netns vxlan
// uses: prometheus
import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { ruleFile } from "../../scripts/documents/alert_rules.ts";
import { formatMetrics } from "../../src/host/metrics/mod.ts";
import { OF_LEADER } from "../../src/host/metrics/testing/measurements.ts";
import { AGENT, agentCommand, type ClusterHost, withCluster } from "../lab/cluster/cluster.ts";
import { User } from "../lab/cluster/operator.ts";
import { waitFor } from "../lab/cluster/wait.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const RULES = `${ROOT}prometheus/agent.rules.yml`;

/** Runs a program of this machine, which must succeed. */
async function run([program = "", ...args]: readonly string[], input = ""): Promise<string> {
  const piped = { stdin: "piped", stdout: "piped", stderr: "piped" } as const;
  const child = new Deno.Command(program, { args, ...piped }).spawn();
  await new Blob([input]).stream().pipeTo(child.stdin);
  const { code, stdout, stderr } = await child.output();
  const text = await new Blob([stdout, stderr]).text();
  assert.equal(code, 0, text);
  return text.trim();
}

const program = (name: "prometheus" | "promtool") =>
  run([`${ROOT}scripts/setup`, "--program", "prometheus", `usr/bin/${name}`]);

const checkMetrics = async (text: string) =>
  await run([await program("promtool"), "check", "metrics"], text);

Deno.test("`promtool check metrics` accepts every family", async () => {
  await checkMetrics(formatMetrics(OF_LEADER));
});

Deno.test("`promtool test rules` passes, and the rules have the agent's words and metrics", async () => {
  assert.equal(Deno.readTextFileSync(RULES), `${ruleFile()}\n`, "see the first line of the file");
  for (const name of ruleFile().match(/\bagent_\w+/g) ?? []) {
    assert(formatMetrics(OF_LEADER).includes(`# TYPE ${name} `), name);
  }
  await run([await program("promtool"), "test", "rules", `${ROOT}prometheus/agent.rules_test.yml`]);
});

async function sentPackets(host: ClusterHost): Promise<number> {
  const series = /^agent_network_sent_packets_total\{network="shop"\} (\d+)$/m;
  return Number(series.exec(await host.must("metrics"))?.[1]);
}

Deno.test("metrics of a live cluster", (t) =>
  withCluster(2, async (cluster) => {
    const [manager, worker] = [cluster.host(1), cluster.host(2)];
    await manager.createNetwork("shop");
    const near = await worker.addWorkload("near", ["shop"]);
    const far = await manager.addWorkload("far", ["shop"]);

    await t.step(
      "`agent doctor` finds all well, and promtool accepts `agent metrics`",
      async () => {
        for (const host of [manager, worker]) {
          await host.ready();
          await waitFor("the first check of the pair", async () => {
            assert.match(await host.must("doctor"), /^(✓ .*\n)+\nAll is well\.\n$/);
            return true;
          });
          await checkMetrics(await host.must("metrics"));
        }
      },
    );

    await t.step("a plain network is counted, also while no agent runs", async () => {
      await waitFor("packets", () => near.reaches(far.ip));
      const before = await sentPackets(worker);
      await worker.killAgent();
      await near.sh(`ping -f -c 1000 ${far.ip}`);
      worker.start(agentCommand("run", "--metrics", `${worker.address}:7444`), { output: "null" });
      await worker.ready();
      // Checks send some frames, too.
      const more = await sentPackets(worker) - before;
      assert(more >= 1000 && more < 1500, `${more} packets`);
    });

    await t.step("the plain listener has nothing else of the API", async () => {
      const said = await manager.sh(`curl --silent http://${worker.address}:7444/v1/self`);
      assert.equal(said, "Only GET /metrics is supported\n");
    });

    await t.step(
      "idle connections of a stranger do not use up the agent's descriptors",
      async () => {
        const said = await manager.lab.exec(
          "bash",
          "-ec",
          `for _ in {1..500}; do exec {fd}<>/dev/tcp/${worker.address}/7444; done
        curl --silent http://${worker.address}:7444/metrics`,
        );
        const open = Number(/^agent_process_open_fds (\d+)$/m.exec(said)?.[1]);
        assert(open < 250, `${open} descriptors`);
      },
    );

    await t.step(
      "a real Prometheus scrapes the manager and the worker",
      () => scrapes(manager, worker),
    );

    await t.step(
      "the plain listener says that its address is missing, and waits for it",
      async () => {
        await worker.killAgent();
        worker.start(agentCommand("run", "--metrics", "198.51.100.7"), { output: "null" });
        await worker.ready();
        assert.match(await worker.must("status"), /cannot serve Prometheus metrics/);
        await worker.sh("ip address add 198.51.100.7/32 dev lo");
        await waitFor("the listener", async () => !/Prometheus/.test(await worker.must("status")));
        assert.match(await worker.sh("curl --silent http://198.51.100.7:7444/metrics"), /^# HELP/);
      },
    );

    await t.step("a login does not hide from root that the host's own agent is down", async () => {
      await worker.killAgent();
      const said = await worker.sh(`rm /run/agent/agent.sock
        XDG_CONFIG_HOME=/run/homes/prometheus/.config ${AGENT} doctor 2>&1 || true`);
      assert.match(said, /The agent is not running/);
    });
  }));

async function scrapes(manager: ClusterHost, worker: ClusterHost): Promise<void> {
  await User.prepare(worker);
  const { directory, serverName } = await new User(worker, "prometheus").logIn(manager, "viewer");
  const [documented = ""] =
    /^scrape_configs:[^`]+/m.exec(Deno.readTextFileSync(`${ROOT}docs/operate/monitoring.md`)) ?? [];
  const configuration = [
    documented.replace("SERVER_NAME", serverName).replaceAll("DIRECTORY", directory),
    `  - { job_name: plain, static_configs: [{ targets: ["${worker.address}:7444"] }] }`,
    "global: { scrape_interval: 2s }",
    `rule_files: [${RULES}]`,
  ];
  Deno.writeTextFileSync(worker.lab.path("/run/prometheus.yml"), configuration.join("\n"));
  const options = ["--config.file=/run/prometheus.yml", "--storage.tsdb.path=/run/series"];
  worker.start([await program("prometheus"), ...options], { output: "null" });
  const ask = [await program("promtool"), "query", "instant", "http://127.0.0.1:9090"];
  // Only the leader counts the nodes.
  const query = 'sum(agent_ready) == 2 and sum(agent_cluster_nodes{state="alive"}) == 2';
  await waitFor(
    query,
    async () => /=> 2 @/.test((await worker.lab.output([...ask, query])).stdout),
  );
}
