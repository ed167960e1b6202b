import type { RolloutHost } from "../model/mod.ts";
import type { RolloutView, WithdrawalView } from "../protocol/schema/mod.ts";
import type { Notice, Observation } from "./notice.ts";
import { listed, sentence } from "./wording.ts";

/** Each state of a host, as it follows a number. */
export const ROLLOUT_STATES: Readonly<Record<RolloutHost["state"], string>> = {
  upgraded: "upgraded",
  trial: "in a trial",
  downloading: "downloading",
  waiting: "waiting",
  unreachable: "unreachable",
  held: "held back",
  failed: "gone back",
  unable: "unable",
};

/** Whether a rollout has work on hosts that answer. */
export function isRolloutBusy({ state, hosts }: RolloutView): boolean {
  return state === "running" &&
    hosts.some(({ state }) => ["waiting", "downloading", "trial"].includes(state));
}

/** Whether most of the hosts that this rollout upgraded no longer answer. */
export function isMostlySilent({ hosts }: RolloutView): boolean {
  const upgraded = hosts.filter(({ state, wave }) => state === "upgraded" && wave !== null);
  return 2 * upgraded.filter(({ isSilent }) => isSilent).length > upgraded.length;
}

/** One sentence: `The rollout of 0.7.0 is in wave 2: 1 upgraded, 4 in a trial, 295 waiting.` */
export function progressOf(rollout: RolloutView): string {
  const { version, state, wave, hosts } = rollout;
  if (hosts.length === 0) {
    return state === "running"
      ? `The rollout of ${version} currently has no hosts to upgrade.`
      : `The rollout of ${version} is ${state}.`;
  }
  const byState: ReadonlyMap<string, readonly unknown[]> = Map.groupBy(hosts, ({ state }) => state);
  const silent = hosts.filter(({ isSilent }) => isSilent).length;
  const counts = Object.entries(ROLLOUT_STATES).filter(([one]) => byState.has(one))
    .map(([one, words]) =>
      `${byState.get(one)?.length} ${words}${
        one === "upgraded" && silent > 0 ? ` (${silent} silent)` : ""
      }`
    );
  const rest = byState.has("held") || byState.has("unreachable") || isMostlySilent(rollout)
    ? "waiting for hosts to come back"
    : "done";
  const now = state !== "running" ? state : isRolloutBusy(rollout) ? `in wave ${wave}` : rest;
  return `The rollout of ${version} is ${now}: ${counts.join(", ")}.`;
}

const COMMON = { subject: "versions", tone: "warn", command: "agent upgrade status" } as const;

/** What the rollouts and withdrawals need of a person. */
export function* rolloutNotices(
  { rollout, earlierRollouts = [], withdrawals = [] }: Observation,
): Iterable<Notice> {
  for (const one of withdrawals) yield* noticesOfWithdrawal(one);
  yield* noticesOfRollout(
    rollout,
    "No more hosts will be upgraded. Run `agent upgrade resume`, cancel the rollout, or start a different release.",
  );
  // An earlier rollout has no hosts once newer ones have taken them all over.
  for (const one of earlierRollouts.filter(({ hosts }) => hosts.length > 0)) {
    yield* noticesOfRollout(
      one,
      "Hosts that reconnect or join later will not get this version. " +
        `Run \`agent upgrade resume ${one.version}\` or \`agent upgrade cancel ${one.version}\`.`,
    );
  }
}

function* noticesOfWithdrawal({ version, hosts }: WithdrawalView): Iterable<Notice> {
  if (hosts.length === 0) return;
  const stuck = hosts.find(({ state }) => state === "unable");
  yield {
    ...COMMON,
    title: `Withdrawn version ${version} is still on ${
      listed(hosts.map(({ hostname }) => hostname))
    }`,
    text: stuck === undefined
      ? "Workers revert to their previous version once they reach the leader."
      : `On ${stuck.hostname}: ${sentence(stuck.detail)} Roll out a newer release.`,
  };
}

function* noticesOfRollout(rollout: RolloutView | undefined, haltedText: string): Iterable<Notice> {
  if (rollout === undefined || rollout.state === "cancelled") return;
  const { version, state, hosts } = rollout;
  for (
    const [kind, what] of [["failed", "went back from"], ["held", "must wait for"], [
      "unable",
      "cannot install",
    ]]
  ) {
    const some = hosts.filter((host) => host.state === kind);
    const [first] = some;
    if (first === undefined) continue;
    const title = `${listed(some.map(({ hostname }) => hostname))} ${what} version ${version}`;
    yield { ...COMMON, title, text: `On ${first.hostname}: ${sentence(first.detail)}` };
  }
  if (state !== "running") {
    yield { ...COMMON, title: `The rollout of ${version} is ${state}`, text: haltedText };
  } else if (isRolloutBusy(rollout)) {
    yield { ...COMMON, title: `The rollout of ${version} is under way`, text: progressOf(rollout) };
  }
}
