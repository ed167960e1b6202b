/** A switchover that a fault interrupts. The cluster has one manager. */
import { isBefore, SWITCHOVER_STEPS } from "../../../src/protocol/mod.ts";
import type { NetworkView } from "../../../src/protocol/schema/mod.ts";
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { checkWire } from "../checks.ts";
import { killAgent, powerOff, powerOn, runAgent } from "../machines.ts";
import { type Model, type Network, without } from "../model.ts";
import type { Walk } from "../walk.ts";
import { revive } from "../workloads.ts";
import { cutControlPlane, type Repair } from "./events.ts";

interface Fault {
  victims(model: Model): readonly ClusterHost[];
  inject(walk: Walk, host: ClusterHost): Promise<Repair>;
}

const workers = ({ hosts, managers }: Model) => without(hosts, ...managers);

const endAgent = (signal: "KILL" | "TERM"): Fault["inject"] => async (walk, host) => {
  await killAgent(walk, host, signal);
  return () => runAgent(walk, host);
};

async function cutPowerNow(walk: Walk, host: ClusterHost): Promise<Repair> {
  const { model } = walk;
  // A step must be on the disk before it takes effect, so the disk gets no time to catch up.
  const ran = await powerOff(walk, host, 0);
  model.stopped.push(...ran);
  return async () => {
    await powerOn(walk, host);
    model.stopped = without(model.stopped, ...ran);
    for (const one of ran) await revive(walk, one);
  };
}

/** They take turns, so that any five consecutive seeds or rounds cover them all. */
const FAULTS: readonly Fault[] = [
  { victims: workers, inject: cutControlPlane },
  { victims: ({ managers }) => managers, inject: endAgent("KILL") },
  { victims: workers, inject: endAgent("KILL") },
  { victims: workers, inject: endAgent("TERM") },
  { victims: ({ hosts }) => hosts, inject: cutPowerNow },
];

/** A fault takes a moment to inject. One that aimed at the last step would often miss the switchover. */
const TARGET_STEPS = SWITCHOVER_STEPS.filter((step) => isBefore(step, "return"));

function viewOf({ model }: Walk, { name }: Network): Promise<NetworkView> {
  return model.managers[0].socket.get(`/v1/networks/${name}`);
}

/** Encrypts a network, and injects a fault before or at a random step. `meanwhile` runs until the repair. */
export async function encryptWithFault(
  walk: Walk,
  network: Network,
  meanwhile: () => Promise<void>,
): Promise<void> {
  const { model } = walk;
  const { victims, inject } = FAULTS[(walk.seed + walk.counts.rounds) % FAULTS.length];
  const [host, step] = [walk.pick(victims(model)), walk.pick(TARGET_STEPS)];
  const isWorker = !model.managers.includes(host);
  let repair = isWorker && walk.chance(0.3) ? await inject(walk, host) : undefined;
  await walk.manage(`network update ${network.name} --encrypted`);
  if (repair === undefined) {
    await follow(walk, network, ({ switchover }) => !isBefore(switchover?.step, step));
    repair = await inject(walk, host);
  }
  model.away = [host];
  if (isWorker) {
    // Once only the victim holds up the switchover, the other hosts are a step ahead of it.
    await follow(
      walk,
      network,
      ({ encrypted, switchover }) =>
        encrypted || switchover?.waitsFor.join() === host.name || switchover?.step === "test",
    );
  } else model.offline = model.present;
  await meanwhile();
  model.away = model.offline = [];
  await repair();
  await untilEncrypted(walk, network);
  network.isEncrypted = true;
}

/** Follows a switchover until `isReached`, and records its step in the journal. Each step has its own timeout. */
async function follow(
  walk: Walk,
  network: Network,
  isReached: (view: NetworkView) => boolean,
): Promise<void> {
  const seen = new Set<string>();
  for (;;) {
    const view = await waitFor(`the switchover of ${network.name} to advance`, async () => {
      const view = await viewOf(walk, network);
      if (isReached(view) || !seen.has(stepOf(view))) return view;
      throw new Error(JSON.stringify(view.switchover ?? "no switchover"));
    });
    if (isReached(view)) return walk.note(`# ${network.name} is at the step ${stepOf(view)}`);
    seen.add(stepOf(view));
  }
}

function stepOf({ switchover, encrypted }: NetworkView): string {
  return switchover?.step ?? (encrypted ? "done" : "none");
}

/** Waits until the leader reports a network as encrypted. A leak takes precedence over a timeout. */
export function untilEncrypted(walk: Walk, network: Network): Promise<void> {
  return follow(walk, network, ({ encrypted }) => encrypted).finally(() => checkWire(walk));
}
