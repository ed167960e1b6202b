/** Runs one seed of the Compose walk. ../README.md describes it. */
import assert from "node:assert/strict";
import { RELEASE, withRuntimeHosts } from "../../containers/runtimes.ts";
import { noticesOn } from "../../lab/sites/doctor.ts";
import { namesOf } from "./docker.ts";
import { checkLog, Judge } from "./judge.ts";
import { setUp } from "./machines.ts";
import { Prober } from "./prober.ts";
import { containerSteps, start } from "./steps/containers.ts";
import { endOutage, hostSteps } from "./steps/hosts.ts";
import { networkSteps } from "./steps/networks.ts";
import { projectSteps } from "./steps/project.ts";
import { ComposeWalk, Unfit } from "./walk.ts";

const STEPS = { ...containerSteps, ...projectSteps, ...networkSteps, ...hostSteps };
/** Maximum number of steps that are drawn until one fits. */
const DRAWS = 1000;

export interface Course {
  readonly seed: number;
  /** The number of random steps, or the names of the steps to take. The seed still makes their choices. */
  readonly steps: number | readonly string[];
  /** Matches the names of the steps and variants to leave out. */
  readonly skip?: RegExp;
  /** The command that replays it. */
  readonly command: string;
}

export async function runComposeWalk({ seed, steps, skip, command }: Course): Promise<void> {
  await using prober = new Prober();
  let walk: ComposeWalk | undefined;
  await withRuntimeHosts(2, async (lab, hosts) => {
    walk = new ComposeWalk(lab, hosts, seed, skip);
    walk.judge = new Judge(walk, prober);
    try {
      await setUp(walk);
      await walk.judge.check();
      const beganMs = performance.now();
      for (const name of typeof steps === "number" ? Array(steps) : steps) await take(walk, name);
      const seconds = (performance.now() - beganMs) / 1000 / walk.counts.steps;
      await finish(walk);
      const { counts } = walk;
      console.log(
        `seed ${seed}: ${counts.steps} steps of ${
          seconds.toFixed(1)
        } s, ${counts.probes} probes, ` +
          `${counts.advice} pieces of advice followed`,
      );
    } catch (cause) {
      const report = [
        await diagnosis(walk),
        cause.message,
        `To replay it: ${command} --release ${RELEASE}`,
      ].join("\n");
      // Deno prints errors only after the last seed.
      console.log(report);
      const lines = [`Seed ${seed} has failed after these steps:`, ...walk.journal, report];
      throw new Error(lines.join("\n"), { cause });
    }
  }).finally(() => walk?.outside?.ended());
}

/** Takes the step of this name, or a random one, and checks the result. */
async function take(walk: ComposeWalk, wanted?: string): Promise<void> {
  const lots = Object.entries(STEPS)
    .filter(([name, { offline }]) => (offline || walk.model.hasLeader) && !walk.isSkipped(name))
    .flatMap(([name, { weight }]) => Array(weight).fill(name));
  for (let draw = 0; draw < DRAWS; draw++) {
    const name = wanted ?? walk.random.pick(lots);
    assert(name in STEPS, `There is no step "${name}"`);
    walk.heading = `# step ${walk.counts.steps + 1}: ${name}`;
    try {
      await walk.judge.check(await STEPS[name].run(walk));
      walk.counts.steps++;
      return;
    } catch (error) {
      if (!(error instanceof Unfit)) throw error;
    }
  }
  assert.fail(`No step fits: ${wanted ?? "any"}`);
}

/** A stopped container shows what it has only when it starts. Afterwards, nothing is left for the doctor to report. */
async function finish(walk: ComposeWalk): Promise<void> {
  const { model, host, manager } = walk;
  walk.heading = "# the end: all containers start";
  if (!model.hasLeader) await endOutage(walk);
  await walk.judge.check();
  const orphans = model.jobs.filter((job) => model.isOrphan(job));
  if (orphans.length > 0) await walk.sh(`docker rm ${namesOf(orphans)}`);
  model.markRemoved(orphans);
  for (const container of model.containers) {
    if (container.state !== "running") await start(walk, container);
  }
  await walk.judge.check();
  await walk.until("the doctor to report nothing of Docker", async () => {
    const notices = (await noticesOn(host)).map(({ title, text }) => `${title}: ${text}`);
    assert.deepEqual(notices.filter((words) => /docker/i.test(words)), []);
    return true;
  });
  for (const machine of [manager, host]) checkLog(machine);
}

async function diagnosis({ host }: ComposeWalk): Promise<string> {
  const line = "agent doctor | grep -v ✓; docker network ls; " +
    "docker ps -a --format '{{.Names}} {{.State}} {{.Networks}}'";
  const { stdout, stderr } = await host.lab.output(["timeout", "30", "sh", "-c", line]);
  return `\n${host.name}# ${line}\n${stdout}${stderr}`;
}
