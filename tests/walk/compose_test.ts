// needs: root vxlan nft
import "../containers/new_runtimes.ts";
import { startDocker, withRuntimeCluster } from "../containers/runtimes.ts";
import { Prng } from "../sim/raft/prng.ts";
import { OUTSIDE, Project } from "./compose/project.ts";
import { STEPS } from "./compose/steps.ts";
import { parseSeeds } from "./run.ts";

const COUNT = Number(Deno.env.get("WALK_STEPS") || 5);

for (const seed of parseSeeds(Deno.env.get("WALK_SEEDS") || "1-3")) {
  Deno.test(`all that a Compose file declares works, or the doctor names the container (seed ${seed})`, () =>
    withRuntimeCluster(2, async ({ hosts: [manager, host] }, lab) => {
      const [project, random, journal] = [new Project(lab, manager, host), new Prng(seed), []];
      await manager.sh(`ip address add ${OUTSIDE}/32 dev lo`);
      await host.sh(`ip route replace default via ${manager.address}`);
      await startDocker(host);
      await host.must("docker", "enable");
      project.save();
      await manager.must("apply", "/opt/compose.yaml");
      await manager.must(
        "netns",
        "add",
        "far",
        "app_default",
        "--network",
        "app_back",
      );
      await project.compose("up -d");
      await project.check();
      try {
        for (let step = 0; step < COUNT; step++) {
          const name = random.pick(
            Object.keys(STEPS).filter((one) =>
              !journal.filter((line) => line in STEPS).slice(-3).includes(one)
            ),
          );
          journal.push(name);
          let said = await project.check(await STEPS[name](project, random));
          // A new container leaves its sidecar behind, which takes a second command.
          for (const mayLack of [["side"], []]) {
            if (said.length === 0) break;
            journal.push(...said);
            await project.follow(said);
            said = await project.check(mayLack);
          }
        }
      } catch (cause) {
        throw new Error(`The walk has failed after these steps:\n${journal.join("\n")}`, { cause });
      }
    }));
}
