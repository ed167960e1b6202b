// needs: root netns vxlan nft rules
/**
 * Whether anything grows while workloads start and stop on one worker of a cluster with three managers.
 * The run has equal rounds. Each figure is given as its median in the third quarter of the rounds, and in the last.
 *
 * Usage: scripts/bench soak [--starts N] [--rounds N]
 *
 * A host remembers up to 1,024 kept endpoints and 4,096 former names. With the default of 10,000 starts, both lists
 * are full after the first half. A shorter run shows them growing.
 *
 * @module
 */
import { parseArgs } from "node:util";
import { type ClusterHost, RUN_DIR, STATE_DIR, withHosts } from "../lab/cluster/cluster.ts";
import { withCpuMs } from "./agent_process.ts";
import { useAllCpus } from "./load/load.ts";
import { AT_ONCE, Churn } from "./soak/churn.ts";
import { median } from "./statistics.ts";

type Figures = Record<string, number>;

const KERNEL_OBJECTS =
  "ip -br link; ip route show table all; ip rule; ip neigh show nud permanent; bridge fdb; nft -s list ruleset";

/** Each command prints one number. It runs in the agent's directory of /proc. */
const HOLDINGS: Readonly<Record<string, string>> = {
  rss_mb: "awk '/^VmRSS/ { print $2 * 1024 / 1e6 }' status",
  open_files: "ls fd | wc -l",
  threads: "ls task | wc -l",
  mounts: "wc -l <mountinfo",
  files: `find ${STATE_DIR} ${RUN_DIR} -name 'runtime*' -prune -o -print | wc -l`,
  // This run is too short to fill agent.log. tests/e2e/log_test.ts checks its rotation.
  state_kb: `du -sk --exclude='runtime*' --exclude='agent.log*' ${STATE_DIR} | cut -f1`,
  run_kb: `du -sk ${RUN_DIR} | cut -f1`,
  kernel_words: `{ ${KERNEL_OBJECTS}; ip -all netns exec sh -c '${KERNEL_OBJECTS}'; } | wc -w`,
};

/** The greatest value among the hosts, because the leader is a different manager in each round. */
async function readHoldings(role: string, hosts: readonly ClusterHost[]): Promise<Figures> {
  const script = Object.values(HOLDINGS).join("\n");
  const outputs = await Promise.all(
    hosts.map((host) => host.sh(`cd /proc/${host.agentPid()} || exit\n${script}`)),
  );
  return Object.fromEntries(
    Object.keys(HOLDINGS).map((name, line) => [
      `${role}_${name}`,
      Math.max(...outputs.map((output) => Number(output.split("\n")[line]))),
    ]),
  );
}

async function runRound(churn: Churn, batches: number): Promise<Figures> {
  const { managers, worker } = churn;
  const [timesMs, cpuMs] = await withCpuMs([worker, ...managers], () => churn.run(batches));
  const figures = {
    start_ms: median(timesMs),
    start_and_stop_cpu_ms: cpuMs / timesMs.length,
    ...await readHoldings("worker", [worker]),
    ...await readHoldings("manager", managers),
  };
  await churn.loseLeader();
  return figures;
}

function compareQuarters(rounds: readonly Figures[]): Record<string, Figures> {
  const quarter = rounds.length / 4;
  return Object.fromEntries(
    Object.keys(rounds[0]).map((name) => {
      const values = rounds.map((round) => round[name]);
      const [third, last] = [values.slice(-2 * quarter, -quarter), values.slice(-quarter)].map(
        median,
      );
      const ratio = Number((last / third).toFixed(2));
      return [name, { third_quarter: Math.round(third), last_quarter: Math.round(last), ratio }];
    }),
  );
}

const { values } = parseArgs({
  options: {
    starts: { type: "string", default: "10000" },
    rounds: { type: "string", default: "20" },
  },
});
const rounds = Number(values.rounds);
if (!(rounds > 0 && rounds % 4 === 0)) {
  throw new RangeError(`--rounds ${values.rounds} is not one of 4, 8, 12 and so on`);
}
const batches = Math.ceil(Number(values.starts) / rounds / AT_ONCE);
if (!(batches > 0)) throw new RangeError(`--starts ${values.starts} is not a number above 0`);

await useAllCpus();
await withHosts(5, async (_lab, hosts) => {
  const churn = await Churn.open(hosts);
  const measured: Figures[] = [];
  while (measured.length < rounds) {
    const round = await runRound(churn, batches);
    measured.push(round);
    const texts = Object.entries(round).map(([name, value]) => `${name} ${Math.round(value)}`);
    console.log(`after ${churn.starts} starts: ${texts.join(", ")}`);
  }
  const figures = compareQuarters(measured);
  console.table(figures);
  const run = { kernel: Deno.osRelease(), starts: churn.starts, lost_leaders: rounds };
  console.log(JSON.stringify({ bench: "soak", ...run, ...figures }));
});
