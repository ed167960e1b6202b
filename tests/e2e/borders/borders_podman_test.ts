// needs: root vxlan nft by-name
import { preparePodman } from "../../containers/podman.ts";
import { withRuntimeHosts } from "../../containers/runtimes.ts";
import { judgesFirstPackets, runContainer } from "./containers.ts";
import { keepsPromises } from "./promises.ts";
import { Scene } from "./scene.ts";

Deno.test("the border of a network holds for Podman's containers", (t) =>
  withRuntimeHosts(3, async (_, hosts) => {
    const scene = await Scene.make(hosts);
    await preparePodman(scene.host, "shop");
    await t.step("it holds from the first packet", () => judgesFirstPackets(scene, "podman"));
    await keepsPromises(
      t,
      scene,
      (name, port) => runContainer(scene, "podman", name, `--network shop -p ${port}:80`),
    );
    await t.step("doctor names a container that is also on Podman's bridge", async () => {
      await runContainer(scene, "podman", "twice", "--network podman,shop");
      await scene.prints("doctor", /twice on host1 can bypass its network's border/);
    });
  }));
