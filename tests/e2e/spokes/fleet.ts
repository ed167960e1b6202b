/** What the tests of spokes have in common. */
import { waitFor } from "../../lab/cluster/wait.ts";
import { MANAGER_NAME } from "../../lab/sites/world.ts";

/** Lets boxes join a spoke, with the label `role=shop`. */
export async function joinSpoke(cloud, site, ...boxes) {
  const grants = ["--site", site, "--spoke", "--label", "role=shop", "--uses", `${boxes.length}`];
  const { token } = JSON.parse(await cloud.must("token", "create", ...grants, "--json"));
  for (const box of boxes) await box.must("join", MANAGER_NAME, "--token", token);
}

/** The addresses that a workload's C library gets for a name, on the first network of the pool. */
export async function resolve(workload, name) {
  const found = await workload.sh(`set -e; echo nameserver 10.64.0.1 >/run/resolv.pos
    mount --bind /run/resolv.pos /etc/resolv.conf; getent ahostsv4 ${name} || true`);
  return [...new Set(found.match(/^[\d.]+/gm))].sort();
}

export function leadsTo(client, name, server) {
  return waitFor(
    `${name} to be ${server.ip}`,
    async () => `${await resolve(client, name)}` === server.ip,
  );
}
