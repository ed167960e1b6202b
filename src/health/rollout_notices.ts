import type { RolloutHost } from "../model/mod.ts";
import type { RolloutView } from "../protocol/schema/mod.ts";
import type { Notice } from "./notice.ts";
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

/** One sentence: `The rollout of 0.7.0 is in wave 2: 1 upgraded, 4 in a trial, 295 waiting.` */
export function progressOf(rollout: RolloutView): string {
  const { version, state, wave, hosts } = rollout;
  const byState: ReadonlyMap<string, readonly unknown[]> = Map.groupBy(hosts, ({ state }) => state);
  const counts = Object.entries(ROLLOUT_STATES).filter(([one]) => byState.has(one))
    .map(([one, words]) => `${byState.get(one)?.length} ${words}`);
  const rest = byState.has("held") || byState.has("unreachable")
    ? "waiting for hosts to come back"
    : "done";
  const now = state !== "running" ? state : isRolloutBusy(rollout) ? `in wave ${wave}` : rest;
  return `The rollout of ${version} is ${now}: ${counts.join(", ") || "no hosts"}.`;
}

/** What a rollout needs of a person. */
export function* rolloutNotices(rollout: RolloutView | undefined): Iterable<Notice> {
  if (rollout === undefined || rollout.state === "cancelled") return;
  const { version, state, hosts } = rollout;
  const common = { subject: "versions", tone: "warn", command: "agent upgrade status" } as const;
  for (
    const [kind, what] of [["failed", "went back from"], ["held", "must wait for"], [
      "unable",
      "cannot take",
    ]]
  ) {
    const some = hosts.filter((host) => host.state === kind);
    const [first] = some;
    if (first === undefined) continue;
    const title = `${listed(some.map(({ hostname }) => hostname))} ${what} version ${version}`;
    yield { ...common, title, text: `On ${first.hostname}: ${sentence(first.detail)}` };
  }
  if (state !== "running") {
    const text = "No further host is upgraded. Resume it, cancel it, or start a different release.";
    yield { ...common, title: `The rollout of ${version} is ${state}`, text };
  } else if (isRolloutBusy(rollout)) {
    yield { ...common, title: `The rollout of ${version} is under way`, text: progressOf(rollout) };
  }
}
