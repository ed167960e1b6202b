/** The layout in which the agent runs in a container. It uses the manual's commands as they stand. */
import assert from "node:assert/strict";
import { AGENT } from "../../lab/cluster/cluster.ts";
import { blocksOf, ROOT } from "../../lab/cluster/examples.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { Pinger } from "../../lab/traffic/pinger.ts";
import { startDocker } from "../runtimes.ts";
import { makeSmallRoot } from "./small_root.ts";

const [build, join, replace, leave] = blocksOf("docs/start/container.md").map((block) =>
  `set -e; cd /srv\n${block}`
);
const agent = "docker exec agent agent";
const appFindsWeb = (box) => waitFor("a name", () => box.sh("docker exec app ping -c 1 -W 2 web"));

export const container = {
  agent,
  state: "/var/lib/agent",
  join,
  leave: `docker rm -f app; ${leave}`,
  // Docker restarts the container.
  start: null,

  async boot(box) {
    // As systemd does.
    await box.sh("mount --make-rshared /");
    await startDocker(box);
  },

  async install(box) {
    // Hosts reach no registry.
    await makeSmallRoot(box, "/srv/base");
    await box.sh(`set -e; cd /srv; mkdir dist; cp ${AGENT} dist/agent
      cp ${ROOT}Containerfile ${ROOT}examples/container/compose.yaml .
      tar -c -C base . | docker import - "$(sed -n 's/^FROM //p' Containerfile)"
      ${build}`);
    const bare = await box.sh("! docker run --rm --network none localhost/agent init 2>&1");
    for (
      const option of ["NET_BROADCAST", "--pid host", "/run:rshared", "systempaths", "-v /var/lib"]
    ) {
      assert(bare.includes(option), `${option} is named in: ${bare}`);
    }
  },

  async afterJoin(box, web) {
    assert.match(await box.sh(`! ${agent} leave 2>&1`), /^agent: Cannot leave from inside/);
    await box.sh(`${agent} docker enable`);
    await waitFor("Docker's network", () => box.sh("docker network inspect shop"));
    await box.sh("docker run -d --name app --restart always --network shop busybox sleep 9999");
    await appFindsWeb(box);
    const ip = await box.sh("docker inspect -f '{{.NetworkSettings.Networks.shop.IPAddress}}' app");
    const mounts = () => box.sh("grep ' /run/netns' /proc/self/mountinfo");
    const before = await mounts();
    const pinger = await Pinger.start(web, ip.trim(), { perSecond: 20 });
    await box.sh(replace);
    await box.ready();
    await appFindsWeb(box);
    assert.deepEqual((await pinger.stop()).lost, []);
    assert.equal(await mounts(), before);
  },

  afterReboot: appFindsWeb,
};
