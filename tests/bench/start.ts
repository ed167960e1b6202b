// needs: root netns vxlan
/**
 * How long short commands take on a host with a running agent, beside an empty program that is packed the same
 * way. The commands run in turn, so load on the machine affects all of them alike.
 *
 * Usage: scripts/bench start [--runs N]
 *
 * @module
 */
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { AGENT, Cluster, withHosts } from "../lab/cluster/cluster.ts";
import { median } from "./statistics.ts";

const EMPTY = fileURLToPath(new URL("../../dist/empty/agent", import.meta.url));
/** Calls the plugin as a runtime does. */
const cni = (command: string) => [
  "sh",
  "-c",
  `export CNI_COMMAND=${command} CNI_CONTAINERID=web CNI_IFNAME=eth0 CNI_NETNS=/run/netns/web
  exec /run/cni/agent </run/cni/shop.json`,
];
const COMMANDS: Readonly<Record<string, readonly string[]>> = {
  "empty program": [EMPTY],
  "--version": [AGENT, "--version"],
  "status": [AGENT, "status"],
  "network ls": [AGENT, "network", "ls"],
  "exec shop -- true": [AGENT, "exec", "shop", "--", "true"],
  "CNI VERSION": cni("VERSION"),
  "CNI ADD": cni("ADD"),
  "CNI DEL": cni("DEL"),
};
/** Prints wall, user and system time in seconds, and fails if the command fails. */
const TIMED = 'TIMEFORMAT="%R %U %S"; time "$@" >/dev/null';

const { values } = parseArgs({ options: { runs: { type: "string", default: "30" } } });
const runs = Number(values.runs);
if (!(runs >= 1)) throw new RangeError(`--runs ${values.runs} is not a number above 0`);

const build = new Deno.Command("scripts/build", {
  args: [
    "--entry",
    fileURLToPath(new URL("peers/empty_program.ts", import.meta.url)),
    "--output",
    "dist/empty",
  ],
});
if (!(await build.output()).success) throw new Error("The empty program could not be built");

await withHosts(1, async (_lab, hosts) => {
  const host = (await Cluster.form(hosts)).manager;
  await host.createNetwork("shop");
  await host.must("cni", "install", "--directory", "/run/cni");
  await host.sh(`ip netns add web
    echo '{"cniVersion":"1.1.0","name":"shop","type":"agent"}' >/run/cni/shop.json`);
  const times = Object.entries(COMMANDS).map(([name, command]) => ({
    name,
    command,
    wallMs: [] as number[],
    cpuMs: [] as number[],
  }));
  // The first run of each unpacks the program and fills the runtime's caches.
  for (let run = 0; run <= runs; run++) {
    for (const { name, command, wallMs, cpuMs } of times) {
      const { status, stderr } = await host.lab.output(["bash", "-c", TIMED, "bash", ...command]);
      if (status !== 0) throw new Error(`${name} ended with ${status}: ${stderr}`);
      const [wall = NaN, user = NaN, system = NaN] = stderr.trim().split(" ").map(Number);
      if (run === 0) continue;
      wallMs.push(wall * 1000);
      cpuMs.push((user + system) * 1000);
    }
  }
  const emptyMs = median(times[0]?.cpuMs ?? []);
  const result: Record<string, number> = {};
  console.log(`median of ${runs} runs     wall ms   CPU ms   CPU ÷ empty program`);
  for (const { name, wallMs, cpuMs } of times) {
    const [wall, cpu] = [median(wallMs), median(cpuMs)];
    const cells = [wall.toFixed(0).padStart(7), cpu.toFixed(0).padStart(8)];
    console.log(`${name.padEnd(22)} ${cells.join(" ")} ${(cpu / emptyMs).toFixed(1).padStart(22)}`);
    const key = name.replaceAll(/\W+/g, "_").replace(/^_/, "");
    result[`${key}_wall_ms`] = Math.round(wall);
    result[`${key}_cpu_ms`] = Math.round(cpu);
  }
  console.log(JSON.stringify({ bench: "start", kernel: Deno.osRelease(), runs, ...result }));
});
