/**
 * Nomad keeps the namespace of Docker tasks in a container of its own, with the restart policy `unless-stopped`. After a
 * reboot or a restart of Docker, that container is back with an empty namespace, and Nomad runs the tasks in it.
 *
 * Nomad would notice by `CHECK`. But it calls that only when it starts, and only beside a plugin `bridge` that names a version
 * from 1.3.0 on (`Setup` in its `client/allocrunner/networking_cni.go`). So the container loses its restart policy. Nomad then
 * makes a new one and calls `ADD`, or replaces the allocation.
 *
 * @module
 */
import type { PluginCall } from "./ports.ts";

const DOCKER_SOCKET = "/run/docker.sock";
/** How long dockerd may take. */
const ANSWER_MS = 10_000;

/** The name of the Docker container that has the namespace of this call; null: it is not Nomad's, or not Docker's. */
export function nomadSandboxOf(env: PluginCall["env"]): string | null {
  const { CNI_ARGS = "", CNI_CONTAINERID = "", CNI_NETNS = "" } = env;
  const isDockers = /\/netns\/[0-9a-f]{12}$/.test(CNI_NETNS);
  return isDockers && /\bNOMAD_ALLOC_ID=/.test(CNI_ARGS) ? `nomad_init_${CNI_CONTAINERID}` : null;
}

/** Keeps dockerd from starting the container again. @throws when dockerd does not agree */
export async function clearRestartPolicy(container: string): Promise<void> {
  // Loaded late, because every other call of the plugin would wait for it.
  const { request } = await import("node:http");
  const options = {
    socketPath: DOCKER_SOCKET,
    agent: false,
    method: "POST",
    path: `/containers/${container}/update`,
    headers: { "content-type": "application/json" },
    signal: AbortSignal.timeout(ANSWER_MS),
  };
  const status = await new Promise((resolve, reject) => {
    request(options, (response) => resolve(response.resume().statusCode))
      .on("error", reject).end(JSON.stringify({ RestartPolicy: { Name: "no" } }));
  });
  if (status !== 200) throw new Error(`dockerd returned status ${status}`);
}
