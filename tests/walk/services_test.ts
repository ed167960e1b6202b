// needs: root vxlan nft rules
import { check } from "./checks.ts";
import { clusterLife } from "./cluster_life.ts";
import { ALIASES, LISTENERS, ROLES, without } from "./model.ts";
import { testWalks } from "./run.ts";
import { createNetwork } from "./steps/networks.ts";
import { words } from "./walk.ts";
import { newRequest, start } from "./workloads.ts";

/** Gives the network `data` a service for each role, and each host a replica of both. Other steps change all of that. */
async function addDatabase(walk) {
  const { model } = walk;
  const find = () => model.networks.find(({ name }) => name === "data");
  if (!find()) {
    await createNetwork(walk, {
      name: "data",
      isInternal: false,
      isEncrypted: false,
      denies: false,
    });
  }
  const network = find();
  for (const host of model.hosts.filter((one) => model.networksFor(one).includes(network))) {
    if (model.named(network, ALIASES[0]).some(({ party }) => party.host === host)) continue;
    const run = () =>
      start(walk, { ...newRequest(walk, host, [network]), aliases: ALIASES, ports: [] });
    await walk.attempt({ weight: 1, run }, host);
  }
  for (const [at, name] of ALIASES.entries()) {
    const before = network.services.find((one) => one.name === name);
    if (before?.role !== undefined) continue;
    const { ip } = JSON.parse(
      await walk.manage(words(
        `service add data ${name} --json --check tcp:${ROLES[at]} --fail-closed`,
        LISTENERS.map((port) => `--port ${port}`),
      )),
    );
    const terms = { ports: LISTENERS, isPublished: false, prefersHost: false, role: ROLES[at] };
    network.services = [...without(network.services, before), { name, network, ip, ...terms }];
  }
  await check(walk);
}

testWalks("two services with different checks on the same replicas follow the manual", {
  file: "services",
  story: {
    ...clusterLife,
    begin: addDatabase,
    async round(walk) {
      await clusterLife.round(walk);
      await addDatabase(walk);
    },
  },
  hosts: 3,
  runtimes: ["netns", "exec"],
  encrypts: false,
  seeds: "1",
  steps: 12,
});
