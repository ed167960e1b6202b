import assert from "node:assert/strict";
import type { Guest, Scene } from "./scene.ts";

/** Starts a container on the first host, and names its namespace. */
export async function runContainer(
  { host }: Scene,
  runtime: "docker" | "podman",
  name: string,
  options: string,
): Promise<Guest> {
  await host.sh(
    `${runtime} run -d --stop-signal KILL --name ${name} ${options} busybox sleep 3600`,
  );
  const pid = (await host.sh(`${runtime} inspect -f '{{.State.Pid}}' ${name}`)).trim();
  await host.sh(`ip netns attach ${name} ${pid}`);
  const server = runtime === "docker" ? "127.0.0.11" : "10.64.0.1";
  return { name, netns: host.lab.path(`/proc/${pid}/ns/net`), server };
}

/** A container's program sends at once. Its alias has a rule for a name. */
export async function judgesFirstPackets(
  scene: Scene,
  runtime: "docker" | "podman",
): Promise<void> {
  await scene.change("rule add shop --from early --to outside:203-0-113-90.example.org");
  const capture = await scene.capture();
  await scene.host.sh(
    `${runtime} run --rm --network shop --network-alias early --cap-add NET_RAW busybox sh -c '
      ping -c1 -W1 203.0.113.91 & ping -c1 -W5 203-0-113-90.example.org'`,
  );
  assert.deepEqual(await scene.arrived(capture, "host 203.0.113.91"), []);
}
