// needs: root vxlan nft rules esp
import { check } from "./checks.ts";
import { leave } from "./machines.ts";
import { testWalks } from "./run.ts";
import { backUp, restore } from "./steps/backups.ts";
import { commands } from "./steps/commands.ts";
import { expectUnlisted, join, rejoin, removeRunning, removeUnnoticed } from "./steps/members.ts";
import { createNetwork, removeNetwork } from "./steps/networks.ts";
import { encryptWithFault } from "./steps/switchover.ts";
import { STREAM_PORT, Streams } from "./streams.ts";
import { newRequest, remove, start } from "./workloads.ts";

/** Each host has one resident: a workload that stays for the whole round, and has streams. */
const isResident = ({ name }) => name.startsWith("resident-");

/** Commands that could take a resident away, or need more than `agent init --restore` to undo. */
const EXCLUDED = ["move", "evict", "rename", "removeNetwork", "allowNodes", "rotateRoot"];
const changes = {
  ...Object.fromEntries(Object.entries(commands).filter(([name]) => !EXCLUDED.includes(name))),
  remove: {
    ...commands.remove,
    run: (walk) =>
      remove(walk, walk.pick(walk.model.workloads().filter(({ request }) => !isResident(request)))),
  },
};

/** They take turns. Each names the host that is removed just before the restore: host2 is in every backup. */
const REMOVALS = [
  { host: "host2", run: removeRunning },
  { host: "host2", run: removeUnnoticed },
  { host: "host4", run: removeRunning },
];

async function round(walk) {
  const { model } = walk;
  for (const network of model.networks) await removeNetwork(walk, network);
  await createNetwork(walk, { name: "red", isInternal: false, isEncrypted: false, denies: false });
  await walk.manage(`rule add red --from any --to any --port ${STREAM_PORT}`);
  const [red] = model.networks;
  const streams = new Streams(walk);
  const addResident = (host) =>
    start(walk, { ...newRequest(walk, host, [red]), name: `resident-${host.name}` });
  const connectResidents = () =>
    streams.connect(model.hosts.flatMap(({ name }) => model.named(red, `resident-${name}`)));
  const change = async () => {
    for (let left = 2; left > 0; left--) await walk.take(changes);
  };

  const [early, late] = [model.hosts.slice(0, 2), model.hosts.slice(2)];
  for (const host of early) await addResident(host);
  await change();
  for (const host of late) {
    await leave(walk, host);
    model.forgetMember(host);
  }
  await backUp(walk);
  for (const host of late) {
    await join(walk, host);
    await addResident(host);
  }
  await change();
  await connectResidents();

  await encryptWithFault(walk, red, async () => {
    await streams.check();
    if (model.online.length > 0 && walk.chance(0.3)) await backUp(walk);
  });
  await streams.check();
  await change();
  // A check is the most expensive step in the guest.
  if (walk.chance(0.5)) await check(walk);
  await connectResidents();

  const removal = REMOVALS[(walk.seed + walk.counts.rounds) % REMOVALS.length];
  const removed = model.hosts.find(({ name }) => name === removal.host);
  const aftermath = await removal.run(walk, removed);
  await restore(walk, async () => {
    const unlisted = [...walk.backup.laterHosts.keys()];
    await expectUnlisted(walk, unlisted);
    if (unlisted.length > 1) await streams.check(unlisted);
    await aftermath();
    for (const host of unlisted) await rejoin(walk, host);
    const newNodes = removal.run === removeRunning ? [removed, ...unlisted] : unlisted;
    for (const host of newNodes) await addResident(host);
    return newNodes;
  });
  await addResident(model.managers[0]);
  await check(walk);
  await connectResidents();
}

testWalks("a switchover survives a fault, and a restore neither undoes it nor stops later hosts", {
  file: "restore",
  story: { managers: () => 1, begin() {}, round, end() {} },
  hosts: 4,
  runtimes: ["netns", "exec"],
  encrypts: true,
  seeds: "1-5",
  steps: 6,
});
