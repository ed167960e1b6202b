import { startDocker } from "../../containers/runtimes.ts";
import { addPrograms } from "../../lab/cluster/programs.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { checkEachKind } from "./cases.ts";
import { serving } from "./scene.ts";

/** As {@linkcode checkEachKind}, where `web` and `db` are Docker containers. */
export async function checkEachKindWithDocker(scene) {
  scene.prepare = addPrograms;
  await Promise.all([scene.one, scene.two].map(async (host) => {
    await startDocker(host);
    await host.must("docker", "enable");
  }));
  await checkEachKind(scene, async (host, name, options, ports) => {
    const command = `busybox sh -c '${serving(...ports)}'`;
    await host.sh(`docker run -d --name ${name} --network shop ${options} ${command}`);
    const run = `docker exec ${name}`;
    await scene.listening(host, run, ports);
    const enter = `nsenter -n -t $(docker inspect -f {{.State.Pid}} ${name})`;
    return { host, run, enter, ip: await waitFor("its name", () => scene.ipOf(name)) };
  });
}
