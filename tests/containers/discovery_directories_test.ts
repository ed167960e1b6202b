// needs: root vxlan nft by-name
/** The directories of the discovery sockets are there when a runtime mounts them, and go when nothing does. */
import "./new_runtimes.ts";
import assert from "node:assert/strict";
import { waitFor } from "../lab/cluster/wait.ts";
import { serve } from "./docker_scene.ts";
import { preparePodman } from "./podman.ts";
import { DISCOVERY, siteOptions } from "./proxy_scene.ts";
import { reboot, startDocker, withRuntimeCluster } from "./runtimes.ts";

const MERGED = "/run/agent/proxies/edge";
const lists = (host, directory, name, prefix = "") =>
  waitFor(
    `${name} in ${directory}`,
    () =>
      host.sh(
        `${prefix} curl -fsS --unix-socket ${directory}/docker.sock http://docker/containers/json | grep '"/${name}"'`,
      ),
  );

Deno.test("the directories of the discovery sockets", (t) =>
  withRuntimeCluster(2, async ({ hosts: [manager, edge] }, lab) => {
    await manager.must("network", "create", "proxy", "--share-labels", "traefik");
    await startDocker(manager);
    await manager.must("docker", "enable");
    await serve(manager, "web", siteOptions("web"));
    await preparePodman(edge, "proxy");

    await t.step(
      "Podman starts a proxy as its host's first workload, with either socket",
      async () => {
        await edge.sh(
          `mkdir -p ${MERGED}; podman run -d --name edge --network proxy -l traefik.enable=true \
        -v ${DISCOVERY}:/one:ro -v ${MERGED}:/all:ro --stop-signal KILL busybox sleep 9999`,
        );
        const root = `/proc/${
          (await edge.sh("podman inspect -f '{{.State.Pid}}' edge")).trim()
        }/root`;
        for (const directory of ["one", "all"]) await lists(edge, `${root}/${directory}`, "web");
      },
    );

    await t.step("doctor names the labels of Podman and of the host's network", async () => {
      await manager.sh(
        "docker run -d --name hostmode --network host -l traefik.enable=true --stop-signal KILL busybox sleep 9999",
      );
      await waitFor("both notices", async () => {
        const text = (await manager.agent("doctor")).stdout.replace(/\s+/g, " ");
        for (const name of ["edge on host2", "hostmode on host1"]) {
          assert.match(text, new RegExp(`traefik labels of the container ${name}`));
        }
        return true;
      });
      await edge.sh("podman rm -f edge");
    });

    await t.step("a boot without a leader brings both directories back", async () => {
      await manager.killAgent("TERM");
      await reboot(lab, edge);
      edge.startAgent();
      await waitFor("the directories", () => edge.sh(`test -d ${DISCOVERY} -a -d ${MERGED}`));
      await manager.restartAgent();
      await edge.ready();
    });

    await t.step(
      "a user without root reads the socket through a bind mount, which outlasts its network",
      async () => {
        await manager.sh(`mkdir /run/discovery; mount --bind -o ro ${DISCOVERY} /run/discovery`);
        await lists(
          manager,
          "/run/discovery",
          "web",
          "setpriv --reuid 65534 --regid 65534 --clear-groups",
        );
        await manager.sh("docker rm -f web");
        await waitFor("the removal", () => manager.must("network", "rm", "proxy"));
        await waitFor("the unused directory to go", () => edge.sh(`test ! -e ${DISCOVERY}`));
        await waitFor("the socket to go", () => manager.sh(`test ! -e ${DISCOVERY}/docker.sock`));
        await manager.sh(`test -d ${DISCOVERY} && umount /run/discovery`);
        await waitFor(
          "the other directory to go",
          () => manager.sh(`test ! -e ${DISCOVERY}`),
          90_000,
        );
      },
    );
  }));
