/** What the tests of devices share. Their network is `pos`. */
import assert from "node:assert/strict";
import { waitFor } from "../../lab/cluster/wait.ts";

export const run = (host, line) => host.must(...line.trim().split(" "));

/** Adds a device with the laptop's name, and switches its tunnel on. */
export async function enrol(manager, laptop, flags = "") {
  await laptop.connect(await run(manager, `device add pos ${laptop.name} --output - ${flags}`));
}

/** Waits until a ping is answered. After losing its session, WireGuard takes 15 seconds to start a new one. */
export function reaches(from, ip) {
  return waitFor(`${from.name} to reach ${ip}`, () => from.sh(`ping -n -c 1 -W 1 ${ip}`));
}

/** Waits until the C library resolves a name to this address. */
export function resolves(laptop, name, ip) {
  return waitFor(`${name} to be ${ip}`, async () => {
    assert.equal((await laptop.sh(`getent ahostsv4 ${name}`)).split(" ")[0], ip);
    return true;
  });
}

/** Waits until the output of a command matches, whatever its exit status. */
export function prints(host, line, pattern) {
  return waitFor(`agent ${line}`, async () => {
    const { stdout, stderr } = await host.agent(...line.split(" "));
    assert.match((stdout + stderr).replace(/\s+/g, " "), pattern);
    return true;
  });
}

/** The names of a host's namespaces that have a WireGuard interface. */
export async function tunnelsOn(host) {
  const names = await host.sh(`for name in $(ls /run/netns); do
    if ip -n $name -o link show type wireguard | grep -q .; then echo $name; fi; done`);
  return names.match(/\S+/g) ?? [];
}

/** Runs steps that build on each other, and stops at the first failure so that the lab prints its logs. */
export async function inSteps(t, scene, steps) {
  for (const [name, step] of Object.entries(steps)) {
    assert(await t.step(name, () => step(scene)), `failed: ${name}`);
  }
}
