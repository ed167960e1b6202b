import assert from "node:assert/strict";
import { flushExceptDockerNat } from "../../containers/docker_firewall.ts";
import { Talks } from "../../lab/traffic/talks.ts";
import type { Pair } from "./promises.ts";
import { type Guest, partyOf, type Scene, UDP } from "./scene.ts";

/** The first bystander is on `docker_gwbridge`, too. Datagrams show a leak in one direction. */
export async function outlastsFlush(
  scene: Scene,
  { pay, job }: Pair,
  bystanders: readonly Guest[],
): Promise<void> {
  const { host, world } = scene;
  const [neighbour] = bystanders;
  const [own, other] = await Promise.all([job, neighbour].map(async ({ name }) => {
    const [route] = JSON.parse(await host.sh(`ip -n ${name} -j route get 203.0.113.10`));
    const [{ address }] = JSON.parse(await host.sh(`ip -n ${name} -j link show ${route.dev}`));
    return { ...route, mac: address };
  }));
  const [bridge] = JSON.parse(await host.sh("ip -j link show docker_gwbridge"));
  // No datagram may fail only for want of ARP.
  const sendAs = (mac: string) =>
    host.sh(`set -e
      ip -n job link set ${own.dev} address ${mac}
      ip -n job neigh replace ${own.gateway} lladdr ${bridge.address} dev ${own.dev}
      ip -n job neigh replace ${other.prefsrc} lladdr ${other.mac} dev ${own.dev}
      ip neigh replace ${own.prefsrc} lladdr ${own.mac} dev docker_gwbridge nud reachable`);
  using talks = new Talks();
  const out = (one: Guest, ip = "203.0.113.10") => talks.open(one, world, ip, 443, UDP);

  const capture = await scene.capture();
  await host.killAgent();
  // As after a restart of dockerd, its NAT is back. Its filters stay away, so they hide no leak.
  const restore = await flushExceptDockerNat(host);
  try {
    for (const mac of ["02:00:00:00:00:00", own.mac]) {
      await sendAs(mac);
      await talks.expect({
        pass: bystanders.map((one) => out(one)),
        stop: [
          out(job, "203.0.113.11"),
          talks.open(job, partyOf(host), host.address, 2222, UDP),
          talks.open(job, neighbour, other.prefsrc, 2222, UDP),
          talks.open(partyOf(host), job, own.prefsrc, 2222, UDP),
        ],
      });
    }
    assert.deepEqual(await scene.arrived(capture, "host 203.0.113.11"), []);
  } finally {
    await sendAs(own.mac);
    await restore();
    await host.restartAgent();
  }
  await scene.settled();
  await talks.expect({ pass: [out(pay)], stop: [out(job)] });
}
