import type { ClusterHost } from "../lab/cluster/cluster.ts";
import { PODMAN_BACKEND, usePodman } from "./runtimes.ts";

/** Image and command of a container that serves `text` on port 80. */
export const serving = (text: string) =>
  `busybox sh -c 'echo ${text} >/www/index.html; exec httpd -f -h /www'`;

/** Does what docs/attach/podman.md says to make networks known to Podman. */
export async function preparePodman(
  host: ClusterHost,
  ...networks: readonly string[]
): Promise<void> {
  await usePodman(host);
  await host.must("cni", "install");
  for (const name of networks) await addPodmanNetwork(host, name);
}

/** Makes one more network known to Podman. */
export function addPodmanNetwork(
  host: ClusterHost,
  name: string,
  waitSeconds?: number,
): Promise<string> {
  const wait = (option: string) => waitSeconds === undefined ? [] : [`${option}=${waitSeconds}`];
  return PODMAN_BACKEND === "cni"
    ? host.must("cni", "network", name, ...wait("--wait-seconds"))
    : host.lab.exec(
      "podman",
      "network",
      "create",
      "--driver=agent",
      ...wait("--opt=wait_seconds"),
      name,
    );
}
