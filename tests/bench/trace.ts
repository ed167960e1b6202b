// needs: root netns vxlan nft rules
/**
 * How long `agent trace` takes between two hosts, from the start of the command to its end. The leader is on neither.
 *
 * Usage: scripts/bench trace [--runs N]
 *
 * @module
 */
import { parseArgs } from "node:util";
import type { TraceCause } from "../../src/model/mod.ts";
import { listen, nftRule, planted, trace } from "../e2e/trace/traces.ts";
import { Cluster, withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { type Spread, spread } from "./statistics.ts";

const { values } = parseArgs({ options: { runs: { type: "string", default: "7" } } });

await withHosts(3, async (lab, hosts) => {
  const [manager, one, two] = hosts;
  await Cluster.form(hosts);
  await manager.createNetwork("shop");
  const web = await one.addWorkload("web", ["shop"], { name: "web" });
  const db = await two.addWorkload("db", ["shop"], { name: "db" });
  await listen(db, 5432);
  await waitFor("web to reach db", () => web.reaches(db.ip));

  const figures: Record<string, Spread> = {};
  const measure = async (name: string, cause: TraceCause | null, caller = manager, port = 5432) => {
    const timesMs: number[] = [];
    for (let run = 0; run < Number(values.runs); run++) {
      const beganMs = performance.now();
      const found = await trace(caller, `web db ${port}`);
      timesMs.push(Math.round(performance.now() - beganMs));
      if (found.cause !== cause) throw new Error(`${name}: ${found.text}`);
    }
    const { median, max } = figures[name] = spread(timesMs);
    console.log(`${name.padEnd(32)} median ${median} ms, longest ${max} ms`);
  };
  const underlay = { sh: (script: string) => lab.underlay.exec("sh", "-c", script) };
  const between = (rule: string) => nftRule("forward", `udp dport 19999 ${rule}`, "bridge");

  await measure("healthy", null);
  await measure("healthy, on a worker", null, one);
  await measure("nothing listens", "listener", manager, 5433);
  await planted(
    two,
    nftRule("input", "udp dport 19999 drop"),
    () => measure("a host's firewall", "host-firewall"),
  );
  await planted(
    underlay,
    between("meta length > 1400 drop"),
    () => measure("a narrow path", "mtu"),
  );
  await planted(
    underlay,
    between("numgen random mod 100 < 25 drop"),
    () => measure("partial loss", "underlay"),
  );
  await planted(underlay, between("drop"), () => measure("silence between the hosts", "underlay"));
  console.log(JSON.stringify({ benchmark: "trace", runs: Number(values.runs), timesMs: figures }));
});
