import type { MemberId } from "../../../src/lib/raft/mod.ts";
import { forgeries } from "./forgeries.ts";
import { type Manager, TICK_MS, type World } from "./manager.ts";

/** Number of attacks, one in each tick. They go on for longer than a member waits for silent voters. */
const ATTACKS = 60;

/**
 * A voter is removed while the sleeper is off. From the sleeper's first moment on, the former member sends it
 * forged messages, faster than any honest member can. The sleeper's log still names that member.
 */
export function ambush(
  world: World,
  sleeper: Manager,
  steps: { readonly remove: () => void; readonly wake: () => void },
): boolean {
  const { checker, prng, timeline } = world;
  const voters = sleeper.status?.membership.voters ?? [];
  if (voters.length < 4 || world.managers().some(({ damage }) => damage !== null)) return false;
  sleeper.crash("it sleeps through a removal");
  timeline.after(prng.between(20, 500), steps.remove);
  timeline.after(prng.between(600, 900), () => {
    if (sleeper.runs) return;
    steps.wake();
    const former = world.managers().find(({ id, comesBack }) =>
      voters.includes(id) && id !== sleeper.id && !comesBack && checker.isMember(id) === false
    )?.id;
    if (former !== undefined) attack(world, sleeper, former, ATTACKS);
  });
  return true;
}

/** Goes on only while the promise holds: the sleeper hears the other voters, and they know of the removal. */
function attack(world: World, sleeper: Manager, former: MemberId, left: number): void {
  const { status } = sleeper;
  if (left === 0 || status === null || world.checker.isMember(sleeper.id) === false) return;
  const others = world.managers().filter(({ id }) =>
    status.membership.voters.includes(id) && id !== sleeper.id && id !== former
  );
  const isWitness = (other: Manager) =>
    other.isWell && (other.status?.commit ?? 0) >= world.checker.membershipIndex;
  if (
    !world.isNetworkWell() || !sleeper.isWell || others.length === 0 || !others.every(isWitness)
  ) return;
  for (const message of forgeries(world.prng, former, status)) sleeper.receive(message);
  world.timeline.after(TICK_MS, () => attack(world, sleeper, former, left - 1));
}
