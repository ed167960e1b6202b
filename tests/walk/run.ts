/**
 * Declares the tests of a random walk over the real program, one for each seed. README.md describes it.
 *
 * @module
 */
import assert from "node:assert/strict";
import { withRuntimeHosts } from "../containers/runtimes.ts";
import { Cluster, type ClusterHost } from "../lab/cluster/cluster.ts";
import { KeyLedger } from "../lab/esp/key_ledger.ts";
import { Capture, CARRIED_ESP } from "../lab/traffic/capture.ts";
import { checkLog, checkWire } from "./checks.ts";
import { hasDocker, joinSpoke, setUpDocker, setUpMachines } from "./machines.ts";
import { Model } from "./model.ts";
import { type Equipment, Walk } from "./walk.ts";

/** The course of a walk. Rounds follow each other until the steps are used up. */
export interface Story {
  managers(seed: number): number;
  /** The site of each of the last hosts, which are in spokes. */
  spokes?(seed: number): readonly string[];
  begin(walk: Walk): Promise<void>;
  round(walk: Walk): Promise<void>;
  end(walk: Walk): Promise<void>;
}

export interface WalkOptions extends Equipment {
  /** The word by which `./scripts/test walk` finds the file. */
  readonly file: string;
  readonly story: Story;
  readonly hosts: number;
  /** The default of `WALK_SEEDS`. */
  readonly seeds: string;
  /** The default of `WALK_STEPS`. */
  readonly steps: number;
}

export function testWalks(claim: string, options: WalkOptions): void {
  const steps = Number(Deno.env.get("WALK_STEPS") || options.steps);
  assert(Number.isInteger(steps) && steps > 0, "WALK_STEPS must be a number above 0");
  for (const seed of parseSeeds(Deno.env.get("WALK_SEEDS") || options.seeds)) {
    Deno.test(`${claim} (seed ${seed})`, () => runWalk({ ...options, steps }, seed));
  }
}

/** Reads `7`, `1-10` or `2,5`. */
export function parseSeeds(text: string): number[] {
  return text.split(",").flatMap((part) => {
    const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(part) ?? [];
    const length = Number(last) - Number(first) + 1;
    assert(length > 0, `WALK_SEEDS must be like 7, 1-10 or 2,5, and is ${text}`);
    return Array.from({ length }, (_, index) => Number(first) + index);
  });
}

async function runWalk(options: WalkOptions, seed: number): Promise<void> {
  const { story, steps, file } = options;
  let outsiders: readonly ClusterHost[] = [];
  await withRuntimeHosts(options.hosts, async (lab, hosts) => {
    const managers = story.managers(seed);
    const walk = new Walk(lab, new Model(hosts, managers), options, seed);
    const play = async (): Promise<void> => {
      await story.begin(walk);
      const last = walk.counts.steps + steps;
      for (; walk.counts.steps < last; walk.counts.rounds++) await story.round(walk);
      await story.end(walk);
    };
    try {
      outsiders = await setUpMachines(walk);
      const sites = story.spokes?.(seed) ?? [];
      await Cluster.form(hosts.slice(0, hosts.length - sites.length), { managers });
      walk.note(`# a cluster of ${hosts.length} hosts, with managers up to host${managers}`);
      for (const [at, site] of sites.entries()) {
        await joinSpoke(walk, hosts[hosts.length - sites.length + at], site);
      }
      if (hasDocker(walk)) await Promise.all(hosts.map((host) => setUpDocker(walk, host)));
      await (options.encrypts ? watchEncryption(walk, play) : play());
      for (const host of hosts) checkLog(host);
    } catch (cause) {
      const again = `WALK_SEEDS=${seed} WALK_STEPS=${steps} ./scripts/test walk ${file}`;
      const lines = [...walk.journal, "", ...await diagnoses(walk), `To repeat it: ${again}`];
      throw new Error(`The walk has failed after these steps:\n${lines.join("\n")}`, { cause });
    }
    const { counts } = walk;
    console.log(
      `seed ${seed}: ${counts.steps} steps, ${counts.checks} checks, ${counts.probes} probes`,
    );
  }).finally(() => Promise.all(outsiders.map((machine) => machine.ended())));
}

/** Asserts that no key is installed twice during `play`, and that no secret crosses the switch in the clear. */
async function watchEncryption(walk: Walk, play: () => Promise<void>): Promise<void> {
  const wire = walk.wire = await Capture.start({
    host: walk.lab.underlay,
    device: "underlay",
    filter: "not tcp",
  });
  const keys = walk.keys = new KeyLedger();
  try {
    for (const host of walk.model.hosts) await keys.watch(host.lab);
    await play();
  } finally {
    await keys.close();
  }
  const esp = await wire.stop(walk.model.spokes.size > 0 ? CARRIED_ESP : "esp");
  assert(esp.length > 0, "the capture has no ESP, so it proves nothing");
  await checkWire(walk);
}

function diagnoses({ model }: Walk): Promise<string[]> {
  const line = "agent doctor | grep -v ✓; agent plan";
  return Promise.all(model.present.map(async (host) => {
    const { stdout, stderr } = await host.lab.output(["timeout", "30", "sh", "-c", line]);
    return `${host.name}# ${line}\n${stdout}${stderr}`;
  }));
}
